// Runs a program of bench/ briefly. The tests check that it still works, not what it measures.
import { fileURLToPath } from 'node:url'
import { runToEnd } from '../kit/run.ts'

/** Resolves to its stdout. The time limit leaves room to build the load generator. */
export function runSmall(program: string, ...flags: string[]): Promise<string> {
  const path = fileURLToPath(new URL(`../../bench/${program}`, import.meta.url))
  return runToEnd([process.execPath, path, '--small', ...flags], { timeoutSeconds: 290 })
}
