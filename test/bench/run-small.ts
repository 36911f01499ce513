// Runs a program of bench/ briefly. The tests check that it still works, not what it measures.
import { fileURLToPath } from 'node:url'
import { runToEnd } from '../kit/run.ts'

const LOADER = new URL('../../scripts/typescript.mjs', import.meta.url).href

/** Resolves to its stdout. The time limit leaves room to build the load generator. */
export function runSmall(program: string, ...flags: string[]): Promise<string> {
  const path = fileURLToPath(new URL(`../../bench/${program}`, import.meta.url))
  const loader = program.endsWith('.ts') ? ['--import', LOADER] : []
  return runToEnd([process.execPath, ...loader, path, '--small', ...flags], { timeoutSeconds: 290 })
}
