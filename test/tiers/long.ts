// Runs the long tests, one part at a time and the stalest first.
//
//   npm run test:long [-- NAME|FOLDER …] [--minutes N] [--seed N] [--list]     needs root, and .ci/install --long
//
// With `--minutes` it stops before the first part that would not end in time, and the next run begins there.
import { randomInt } from 'node:crypto'
import { isAbsolute, relative } from 'node:path'
import { parseArgs } from 'node:util'
import { exitOnSignals, ROOT } from '../verify/lib/verify.ts'
import { DURATIONS_MS } from './files.ts'
import { readHistory, remember } from './history.ts'
import { LONG_PARTS, type LongPart } from './long-parts.ts'
import { LOGS, runPart } from './part.ts'
import { hasPassed, lineOf, type Result, summaryOf, timeOf } from './results.ts'
import { chosenBy, stalestFirst } from './schedule.ts'

/** The simulations count on from a seed, and keep it within 32 bits. */
const SEED_MAX = 1e9

const USAGE = 'npm run test:long -- [NAME|FOLDER …] [--minutes N] [--seed N] [--list]'

const history = readHistory()
const { parts, budgetMs, seed, isList } = readArguments()

exitOnSignals()
if (isList) list()
else await runAll()

/** Exits with 2 if they are wrong. */
function readArguments() {
  try {
    const { values, positionals } = parseArgs({
      allowPositionals: true,
      options: { minutes: { type: 'string' }, seed: { type: 'string' }, list: { type: 'boolean' } },
    })
    const minutes = Number(values.minutes ?? 'Infinity')
    const seed = Number(values.seed ?? randomInt(1, SEED_MAX))
    if (!(minutes > 0)) throw new Error(`--minutes takes a number above 0, and not ${values.minutes}`)
    if (!Number.isInteger(seed) || seed < 1 || seed > SEED_MAX)
      throw new Error(`--seed takes a whole number from 1 to ${SEED_MAX}, and not ${values.seed}`)
    const words = positionals.map((word) => (isAbsolute(word) ? relative(ROOT, word) : word))
    const parts = stalestFirst(chosenBy(words, LONG_PARTS), history)
    return { parts, budgetMs: minutes * 60_000, seed, isList: values.list === true }
  } catch (error) {
    console.error(`${(error as Error).message}\nusage: ${USAGE}`)
    process.exit(2)
  }
}

function expectedMs({ name }: LongPart): number {
  return history[name]?.ms ?? DURATIONS_MS[name] ?? 0
}

function list(): void {
  for (const part of parts) {
    const endedMs = history[part.name]?.endedMs
    const passed = endedMs === undefined ? 'has not passed' : new Date(endedMs).toISOString().slice(0, 16)
    console.log(`${timeOf(expectedMs(part))}  ${passed.padEnd(16)}  ${part.name}`)
  }
  console.log(`${timeOf(parts.reduce((sum, part) => sum + expectedMs(part), 0))}  in all`)
}

async function runAll(): Promise<void> {
  console.log(`seed ${seed}; the output of each part is in ${LOGS}`)
  const startedMs = performance.now()
  const results: Result[] = []
  for (const part of parts) {
    // The first part always runs, or one that is longer than the time would block all others for ever.
    if (results.length > 0 && performance.now() - startedMs + expectedMs(part) > budgetMs) break
    results.push(await play(part))
  }
  console.log(`${timeOf(performance.now() - startedMs)}  for ${results.length} of ${parts.length} parts`)
  const failed = results.filter((result) => !hasPassed([result])).map(({ name }) => name)
  if (failed.length > 0)
    console.log(`to repeat what has failed: npm run test:long -- --seed ${seed} ${failed.join(' ')}`)
  console.log(summaryOf(results))
  process.exitCode = failed.length === 0 ? 0 : 1
}

async function play(part: LongPart): Promise<Result> {
  const result = await runPart({ ...part, env: { ...part.env, FIRST_SEED: `${seed}` } })
  remember([result])
  console.log(lineOf(result))
  return result
}
