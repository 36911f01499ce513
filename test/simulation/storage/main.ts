// Crashes by the hundred thousand, on every core. Its own command, because it takes minutes:
//
//   npm run simulate:storage -- --points 200000            at least this many crashes, from seed 1 on
//   npm run simulate:storage -- --stride 10                 one in ten crashes of each history, and so more histories
//   npm run simulate:storage -- --two-disks                with two log directories, between which partitions move
//   npm run simulate:storage -- --seed 4711                 that seed again, exactly
//   npm run simulate:storage -- --canary acknowledged-before-fsync   with a bug: how soon is it found?
//
// After Ctrl-C it finishes the seeds in flight, and reports how far it came. Exits with 1 if it found a violation; with
// a canary, if it found none of the invariant that the canary names.
import { availableParallelism } from 'node:os'
import { parseArgs } from 'node:util'
import { isFoundBy } from '../canary.ts'
import { playOnEveryCore, serveSeeds } from '../every-core.ts'
import { Campaign, emptyOutcome, type Outcome } from './campaign.ts'
import { CANARIES as ONE_DISK_CANARIES } from './canaries.ts'
import { DISK_CANARIES } from './disk-canaries.ts'

const VIOLATIONS_SHOWN = 10

interface Report {
  readonly seed: number
  readonly outcome: Outcome
  readonly violation: string | null
}

const { values } = parseArgs({
  options: {
    points: { type: 'string' },
    seed: { type: 'string' },
    canary: { type: 'string' },
    'two-disks': { type: 'boolean', default: false },
    workers: { type: 'string' },
    stride: { type: 'string', default: '1' },
  },
})

const CANARIES = values['two-disks'] ? DISK_CANARIES : ONE_DISK_CANARIES
/** Whether a single seed is replayed, to debug it. */
const isAgain = values.seed !== undefined && values.points === undefined && values.canary === undefined

if (process.send === undefined) await lead()
else {
  if (values.canary !== undefined) CANARIES[values.canary]!.install?.()
  serveSeeds(play)
}

async function play(seed: number): Promise<Report> {
  const campaign = new Campaign(seed, Number(values.stride), values['two-disks'] ? 'two-disks' : 'plain')
  const violation = await campaign.run().then(
    () => null,
    (error: Error) => {
      if (values.canary !== undefined && !isFoundBy(CANARIES[values.canary]!, error)) {
        process.stdout.write(`not the canary's invariant: ${error.message}\n`)
        // The crash counts, so that the search ends even if every history fails at once.
        campaign.outcome.points++
        return null
      }
      return isAgain ? `${error.message}\n${(error.cause as Error).stack}` : error.message
    },
  )
  return { seed, outcome: campaign.outcome, violation }
}

async function lead(): Promise<void> {
  const { canary } = values
  if (canary !== undefined && !(canary in CANARIES)) {
    throw new Error(`--canary is one of ${Object.keys(CANARIES).join(', ')}`)
  }
  const first = Number(values.seed ?? 1)
  const pointsMin = Number(values.points ?? 10_000)
  const workers = isAgain ? 1 : Number(values.workers ?? availableParallelism())
  const sum = emptyOutcome()
  const violations: string[] = []
  const startedAt = performance.now()
  const isDone = (next: number) => {
    if (isAgain) return next > first
    return sum.points >= pointsMin || (canary !== undefined && violations.length > 0)
  }
  const next = await playOnEveryCore<Report>({ program: import.meta.url, workers, first, isDone }, (report) => {
    const { outcome, violation } = report
    for (const key of Object.keys(sum) as (keyof Outcome)[]) sum[key] += outcome[key]
    if (violation === null) return
    violations.push(violation)
    if (violations.length <= VIOLATIONS_SHOWN) process.stdout.write(`${violation}\n`)
  })
  const seconds = (performance.now() - startedAt) / 1000
  const aHundred = (count: number) => ((100 * count) / sum.points).toFixed(1)
  const lines = [
    `seeds ${first} to ${next - 1}: ${sum.points} crashes, ${sum.repeated} of them after another`,
    `${sum.faults} nodes ended by a disk, ${sum.cachedRestarts} restarts with their page cache, ${sum.full} without room for a while, ${sum.stops} stopped`,
    `${sum.reported} of ${sum.rotten} corruptions reported`,
    `${sum.carriedBatches} batches carried forward, ${sum.batchesAhead} ahead of others at a replay, ${sum.cleanedLogs} logs compacted`,
    `${sum.streamSyncs} times a log was written once, ${sum.uncachedBytes} bytes past the page cache`,
    `${sum.grown} crashes with a journal that had grown, ${sum.shrunk} journals shrank, ${sum.moves} partitions changed shards`,
    `${sum.relocations} partitions changed disks, ${sum.abandonedRelocations} did not, starts undid ${sum.undoneRelocations} such moves and finished ${sum.finishedRelocations}, ${sum.displacedPartitions} partitions were moved by hand`,
    `${Math.round(sum.points / seconds)} crashes a second`,
    `followers of a compacted topic in ${sum.compactedFollowers} crashes, of an os topic in ${sum.osFollowers}, of a transactional one in ${sum.transactionalFollowers}`,
    `${sum.truncations} truncations, ${sum.gaps} crashes with gaps, ${sum.emptyBatches} with empty batches`,
    `in a hundred crashes: ${aHundred(sum.truncations)} truncations, ${aHundred(sum.gaps)} with gaps, ${aHundred(sum.emptyBatches)} with empty batches`,
    `${violations.length} seeds found something`,
  ]
  process.stdout.write(`${lines.join('\n')}\n`)
  process.exitCode = violations.length > 0 === (canary === undefined) ? 1 : 0
}
