// Checks that compaction retains what Apache Kafka's cleaner retains. Both clean the same random logs, in several
// passes at increasing times, some with a small offset map. The remaining segments, batches and records must be equal.
// Then both clean one large log, and the times are printed.
//
//   npm run verify -- compaction [--seed N] [--logs 400]     needs a JDK, and Maven once
//
// A batch's base timestamp is compared only if it is a delete horizon (KIP-534). Compressed sizes are not compared.

import { cpSync } from 'node:fs'
import { join } from 'node:path'
import { seededFractions } from '../kit/random.ts'
import type { Cleaned, Job } from './compaction/cleaners.ts'
import { cleanWithKafka, cleanWithMillrace, DAY_MS } from './compaction/cleaners.ts'
import type { WrittenLog } from './compaction/random-log.ts'
import { writeLargeLog, writeRandomLog } from './compaction/random-log.ts'
import { segmentsOf } from './compaction/segments.ts'
import { megabytes, SEED_OPTION, verify } from './lib/verify.ts'

/** The size of an entry in the offset map. */
const KEY_BYTES = 24

const options = { seed: SEED_OPTION, logs: { type: 'string' } } as const
await verify('compaction', options, async ({ small, seed, logs }, { directory, check, say }) => {
  const count = Number(logs ?? (small ? 30 : 400))
  const startMs = Date.now() - 20 * DAY_MS
  const copiesOf = (name: string) => ({
    ours: join(directory, 'millrace', name),
    theirs: join(directory, 'kafka', name),
  })
  const jobs = Array.from({ length: count }, (_, i): Job => {
    const random = seededFractions(Number(seed) * 100_000 + i)
    const { ours, theirs } = copiesOf(`log-${i}`)
    const written = writeRandomLog(theirs, random, startMs)
    cpSync(theirs, ours, { recursive: true })
    return { ours, theirs, ...written, ...passesOf(random, written) }
  })
  const batchesOf = (job: Job) => segmentsOf(job.theirs).flatMap(({ batches }) => batches)
  const before = jobs.flatMap(batchesOf).flatMap(({ records }) => records).length
  const byKafka = await cleanWithKafka(jobs)
  check(byKafka.length === count, `Apache Kafka cleaned ${byKafka.length} of ${count} logs`)
  const differences = []
  for (const [i, job] of jobs.entries()) differences.push(differenceOf(job, await cleanWithMillrace(job), byKafka[i]!))
  const different = differences.filter((difference) => difference !== null)

  const left = jobs.flatMap(batchesOf)
  const emptied = left.filter(({ records }) => records.length === 0).length
  const horizons = left.filter(({ deleteHorizonMs }) => deleteHorizonMs !== null).length
  const partial = jobs.filter(({ passes }, i) =>
    passes.some(({ endOffset }, pass) => byKafka[i]!.offsets[pass]! < endOffset),
  )
  say(`${left.flatMap(({ records }) => records).length} of ${before} records are left, in ${left.length} batches`)
  say(
    `${emptied} batches are empty, ${horizons} have a delete horizon, ${left.filter((each) => each.isControl).length} are markers`,
  )
  say(`${partial.length} logs have more keys than their offset map holds`)
  for (const each of different.slice(0, 3)) say(each)
  check(different.length === 0, `${count - different.length} of ${count} logs are equal (seed ${seed})`)

  const bytes = small ? 3_000_000 : 300_000_000
  const { ours, theirs } = copiesOf('large-0')
  const written = writeLargeLog(theirs, seededFractions(Number(seed)), startMs, bytes)
  cpSync(theirs, ours, { recursive: true })
  const passes = [{ timeMs: written.lastMs + DAY_MS, endOffset: written.bases.at(-1)! }]
  const job = { ours, theirs, ...written, passes, segmentBytes: 1 << 30, mapBytes: 128 << 20, bufferBytes: 512 << 10 }
  const cleaned = { millrace: await cleanWithMillrace(job), 'Apache Kafka': (await cleanWithKafka([job]))[0]! }
  const difference = differenceOf(job, cleaned.millrace, cleaned['Apache Kafka'])
  check(difference === null, `a log of ${megabytes(bytes)}: ${difference ?? 'both retain the same'}`)
  for (const [name, { elapsedMs, cpuMs }] of Object.entries(cleaned))
    say(`${name}: ${(bytes / 1e3 / elapsedMs).toFixed(0)} MB/s, ${(cpuMs / 1000).toFixed(2)} s of CPU`)
})

/** Chooses one to four passes. The last one ends at the first uncleanable offset. */
function passesOf(random: () => number, { bases, lastStableOffset, lastMs }: WrittenLog) {
  const undecided = bases.findLast((base) => base <= lastStableOffset)
  const end = Math.min(undecided!, bases.at(-1)!)
  const passes = []
  let timeMs = lastMs + DAY_MS
  let endOffset = 0
  for (let left = Math.floor(random() * 4); left > 0; left--) {
    const reached = bases.filter((base) => base >= endOffset && base <= end)
    endOffset = reached[Math.floor(random() * reached.length)] ?? end
    if (endOffset > 0) passes.push({ timeMs, endOffset })
    timeMs += Math.floor(random() * 4 * DAY_MS)
  }
  passes.push({ timeMs, endOffset: end })
  const segmentBytes = [500, 2000, 10_000, 1 << 20][Math.floor(random() * 4)]!
  const mapBytes = KEY_BYTES * (random() < 0.2 ? 3 + Math.floor(random() * 10) : 1000)
  return { passes, segmentBytes, mapBytes }
}

/** Describes the first difference between the cleaned logs. Returns null if there is none. */
function differenceOf(job: Job, millrace: Cleaned, kafka: Cleaned): string | null {
  const linesOf = (log: string, { offsets }: Cleaned) => [
    ...segmentsOf(log).flatMap(({ name, batches }) => [name, ...batches.map((batch) => JSON.stringify(batch))]),
    `offsets ${offsets}`,
  ]
  const ours = linesOf(job.ours, millrace)
  const theirs = linesOf(job.theirs, kafka)
  const at = ours.findIndex((line, i) => line !== theirs[i])
  return at < 0 ? null : `${JSON.stringify(job)}\n    millrace:     ${ours[at]}\n    Apache Kafka: ${theirs[at]}`
}
