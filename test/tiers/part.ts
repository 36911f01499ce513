// A part is one process that a runner starts: a script, or vitest with some files.

import { appendFileSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { removeDirectory, temporaryDirectory } from '../kit/directories.ts'
import { type Environment, run, TIMED_OUT } from '../kit/run.ts'
import { SCRIPTS } from '../verify/lib/scripts.ts'
import { ROOT, typescriptCommand } from '../verify/lib/verify.ts'
import { hasPassed, type Result, readResults } from './results.ts'

/** A part may take any time while it prints. A single test or step must print within this time. */
const SILENCE_SECONDS_MAX = 600
const OUTPUT_CHARACTERS_SHOWN = 3000
/** This folder of the clone has the last output of each part. */
export const LOGS = '.cache/test-logs'

export interface Part {
  readonly name: string
  readonly command: readonly string[]
  readonly env?: Environment
}

export interface PartResult extends Result {
  /** A result for each of its test files. A script has one, and so has a failure outside of any file. */
  readonly details: readonly Result[]
}

/** `line` has the name of a script of `verify`, and its flags. */
export function verifyCommand(line: string): string[] {
  const [script, ...flags] = line.split(' ')
  return typescriptCommand(SCRIPTS.get(script!)!, ...flags)
}

export function vitestCommand(...words: readonly string[]): string[] {
  return [process.execPath, 'node_modules/vitest/vitest.mjs', 'run', ...words]
}

export async function runPart({ name, command, env }: Part, silenceSeconds = SILENCE_SECONDS_MAX): Promise<PartResult> {
  const log = join(ROOT, LOGS, `${name}.log`)
  mkdirSync(dirname(log), { recursive: true })
  writeFileSync(log, '')
  const append = (bytes: Buffer) => appendFileSync(log, bytes)
  const reports = temporaryDirectory('reports')
  const startedMs = performance.now()
  const { code } = await run(command, {
    cwd: ROOT,
    env: { NO_COLOR: '1', TEST_REPORTS: reports, ...env },
    timeoutSeconds: 0,
    silenceSeconds,
    onOutput: append,
    onError: append,
  })
  const ms = Math.round(performance.now() - startedMs)
  const details = readResults(reports)
  await removeDirectory(reports)

  if (code !== 0 && hasPassed(details)) {
    const end = code === TIMED_OUT ? `it has printed nothing for ${silenceSeconds} s` : `exit ${code}`
    details.push({ name, ms, passed: 0, failures: [`${end}\n${excerptOf(readFileSync(log, 'utf8'))}`], skips: [] })
  }
  if (details.length === 0) details.push({ name, ms, passed: 1, failures: [], skips: [] })
  if (hasPassed(details) && details.every(({ passed }) => passed === 0))
    details.push({ name, ms, passed: 0, failures: ['no test has run'], skips: [] })
  const named = (each: Result, line: string) => (each.name === name ? line : `${each.name}: ${line}`)
  return {
    name,
    ms,
    passed: details.reduce((sum, each) => sum + each.passed, 0),
    failures: details.flatMap((each) => each.failures.map((failure) => named(each, failure))),
    skips: details.flatMap((each) => each.skips.map((skip) => named(each, skip))),
    details,
  }
}

/** A script goes on after a claim that does not hold, so the first such line may be far from the end. */
function excerptOf(output: string): string {
  const first = /^ *FAIL .*/m.exec(output)?.[0] ?? ''
  return `${first}\n…${output.slice(-OUTPUT_CHARACTERS_SHOWN)}`
}
