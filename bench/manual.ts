// Measures every figure that the manual cites, on one build, and writes the manual's tables.
//
//   npm run bench:manual [-- --only idle,kill]
//
// A run that was interrupted, or in which a measurement failed, can be started again. It then skips what it has already
// measured for this commit. `--only` repeats the measurements that it names, and leaves the tables as they are.
import { spawnSync } from 'node:child_process'
import { existsSync, mkdirSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { parseArgs } from 'node:util'
import { describeMachine } from './compare/machine.ts'
import { MEASUREMENTS, type Measurement } from './measurements.ts'

const ROOT = join(import.meta.dirname, '..')

const { values: given } = parseArgs({ options: { only: { type: 'string' } } })

const { commit } = describeMachine(tmpdir())
if (!/^[\da-f]+$/.test(commit)) throw new Error('commit your changes first: the manual names the commit of its figures')

/** An empty file in this folder marks each measurement that has ended well. Git ignores the folder. */
const marks = join(ROOT, '.cache/bench/measured', commit)
mkdirSync(marks, { recursive: true })

const failed = chosenMeasurements().filter((measurement) => !measure(measurement))
if (failed.length > 0) {
  console.error(`these measurements failed, and the tables were not written: ${failed.map(({ name }) => name).join()}`)
  process.exitCode = 1
} else if (given.only === undefined && !runProgram('scripts/pages/write.ts', [])) {
  process.exitCode = 1
}

function chosenMeasurements(): Measurement[] {
  if (given.only === undefined) return MEASUREMENTS.filter(({ name }) => !existsSync(join(marks, name)))

  return given.only.split(',').map((name) => {
    const measurement = MEASUREMENTS.find((each) => each.name === name)
    if (measurement !== undefined) return measurement
    throw new Error(`there is no measurement ${name}; there are ${MEASUREMENTS.map((each) => each.name).join()}`)
  })
}

/** Returns whether the measurement has ended well. */
function measure({ name, command: [program, ...options] }: Measurement): boolean {
  console.log(`\n# measuring ${name}`)
  const startedAt = performance.now()

  rmSync(join(marks, name), { force: true })
  const hasSucceeded = runProgram(`bench/${program}`, options)
  if (hasSucceeded) writeFileSync(join(marks, name), '')

  const seconds = Math.round((performance.now() - startedAt) / 1000)
  console.log(`# ${name} ${hasSucceeded ? 'was measured' : 'has failed'} after ${seconds} s`)
  return hasSucceeded
}

function runProgram(path: string, options: readonly string[]): boolean {
  const words = [path, ...options]
  return spawnSync(process.execPath, words, { cwd: ROOT, stdio: 'inherit' }).status === 0
}
