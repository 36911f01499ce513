// What became of each test file and each script. vitest's reporter writes these, and the runners add and print them.
import { readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'

const SLOWEST_SHOWN = 10

export interface Result {
  /** The path of a test file below `test/`, or the name of a part. */
  readonly name: string
  /** For a file, this includes the time that it takes to load. */
  readonly ms: number
  readonly passed: number
  readonly failures: readonly string[]
  /** The tests that this machine cannot run, each with its reason. */
  readonly skips: readonly string[]
}

export function writeResults(folder: string, results: readonly Result[]): void {
  writeFileSync(join(folder, `${process.pid}.json`), JSON.stringify(results))
}

export function readResults(folder: string): Result[] {
  return readdirSync(folder).flatMap((name) => JSON.parse(readFileSync(join(folder, name), 'utf8')))
}

export function hasPassed(results: readonly Result[]): boolean {
  return results.every(({ failures }) => failures.length === 0)
}

export function timeOf(ms: number): string {
  const seconds = Math.round(ms / 1000)
  return `${Math.floor(seconds / 60)}:${`${seconds % 60}`.padStart(2, '0')}`.padStart(6)
}

export function lineOf(result: Result): string {
  return `${timeOf(result.ms)}  ${hasPassed([result]) ? 'passed' : 'FAILED'}  ${result.name}`
}

/** The last line is `N passed, N failed`. */
export function summaryOf(results: readonly Result[]): string {
  const slowest = results.toSorted((a, b) => b.ms - a.ms).slice(0, SLOWEST_SHOWN)
  const passed = results.reduce((sum, result) => sum + result.passed, 0)
  const failures = results.flatMap(({ name, failures }) => failures.map((failure) => `FAILED ${name}: ${failure}`))
  return [
    'The slowest:',
    ...slowest.map(({ name, ms }) => `${timeOf(ms)}  ${name}`),
    ...results.flatMap(({ name, skips }) => skips.map((skip) => `skipped ${name}: ${skip}`)),
    ...failures,
    `${passed} passed, ${failures.length} failed`,
  ].join('\n')
}
