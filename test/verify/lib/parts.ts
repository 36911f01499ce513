// Runs the parts of a script, each in a directory of its own.
import { mkdirSync } from 'node:fs'
import { join } from 'node:path'
import { killNodes } from '../../kit/node-process.ts'
import type { Report } from './verify.ts'

type Parts = Readonly<Record<string, (report: Report) => Promise<void>>>

/**
 * `only` has names of parts, separated by commas. A part that throws has failed, and the others still run. Parts that
 * assert no times may run concurrently: each must then stop its own nodes.
 */
export async function runParts(parts: Parts, only: string | undefined, report: Report, isConcurrent = false) {
  const names = only?.split(',') ?? Object.keys(parts)
  if (!names.every((name) => name in parts)) throw new Error(`the parts are ${Object.keys(parts).join(', ')}`)
  const run = async (name: string) => {
    const directory = join(report.directory, name)
    mkdirSync(directory)
    const say = (line: string) => report.say(`     ${name}: ${line}`)
    const check = (holds: boolean, claim: string) => report.check(holds, `${name}: ${claim}`)
    const startedMs = performance.now()
    await parts[name]!({ directory, say, check }).catch((error) => check(false, error.stack))
    say(`done in ${secondsSince(startedMs)}`)
    if (!isConcurrent) await killNodes()
  }
  if (isConcurrent) await Promise.all(names.map(run))
  else for (const name of names) await run(name)
}

export function secondsSince(startedMs: number): string {
  return `${((performance.now() - startedMs) / 1000).toFixed(1)} s`
}

/** Formats the first few problems as indented lines, for the end of a claim. */
export function listed(problems: readonly string[]): string {
  return ['', ...problems.slice(0, 5)].join('\n         ')
}
