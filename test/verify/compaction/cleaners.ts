// Runs millrace's and Apache Kafka's log cleaners on partition directories, without brokers.

import { compiled } from '../../../scripts/clients/lib/java.ts'
import { topicSettings } from '../../../src/base/config/topic-configs.ts'
import { realEnv } from '../../../src/base/lib/real-env.ts'
import { loadNative } from '../../../src/base/native/load.ts'
import type { CleaningWorld } from '../../../src/storage/cleaner/clean-log.ts'
import { cleanLog } from '../../../src/storage/cleaner/clean-log.ts'
import { cleanable } from '../../../src/storage/cleaner/cleanable.ts'
import { cleaningJob } from '../../../src/storage/cleaner/cleaning-job.ts'
import { KeyHash } from '../../../src/storage/cleaner/key-hash.ts'
import { commitSwap, finishSwap, replacementOf } from '../../../src/storage/cleaner/segment-swap.ts'
import { PartitionLog } from '../../../src/storage/log/partition-log.ts'
import { recoverLog } from '../../../src/storage/shard-storage/recovery/log-recovery.ts'
import { kafkaClassPath, kafkaCommand, PREVIOUS_KAFKA_VERSION } from '../../kit/kafka.ts'
import { runToEnd } from '../../kit/run.ts'
import { crc32c } from '../lib/records.ts'

export const DAY_MS = 86_400_000
const DELETE_RETENTION_MS = 3 * DAY_MS
const JAVA_TIMEOUT_SECONDS = 400

export interface Job {
  /** The directories of two copies of a log, for millrace and for Apache Kafka. */
  readonly ours: string
  readonly theirs: string
  readonly lastStableOffset: number
  readonly segmentBytes: number
  /** The size of the offset map. */
  readonly mapBytes: number
  readonly bufferBytes?: number
  readonly passes: readonly { timeMs: number; endOffset: number }[]
}

export interface Cleaned {
  /**
   * The clean offset after each pass, and then the end offset that the cleaner itself would have chosen for the last
   * pass.
   */
  readonly offsets: number[]
  readonly elapsedMs: number
  readonly cpuMs: number
}

/**
 * Like millrace, Kafka up to 4.3 retains the last batch of each pass even if it is empty. Later ones retain only the
 * batch before the high watermark (KAFKA-20452), and may then expire a marker one pass sooner.
 */
export async function cleanWithKafka(jobs: readonly Job[]): Promise<Cleaned[]> {
  const input = jobs.map(({ theirs, segmentBytes, mapBytes, passes }) => {
    const ends = passes.map(({ timeMs, endOffset }) => `${timeMs}:${endOffset}`)
    return `${theirs} ${segmentBytes} ${DELETE_RETENTION_MS} ${mapBytes} 0 ${ends.join(' ')}\n`
  })
  const version = PREVIOUS_KAFKA_VERSION
  const classes = compiled(new URL('./KafkaCleaner.java', import.meta.url), kafkaClassPath(version))
  const options = { classes, version, jvm: ['-Xmx1g'] }
  const command = kafkaCommand('org.apache.kafka.storage.internals.log.KafkaCleaner', [], options)
  const output = await runToEnd(command, { input: input.join(''), timeoutSeconds: JAVA_TIMEOUT_SECONDS })
  return Array.from(output.matchAll(/^[\d -]+$/gm), ([line]) => {
    const numbers = line.trim().split(' ').map(Number)
    return { offsets: numbers.slice(0, -2), elapsedMs: numbers.at(-2)! / 1000, cpuMs: numbers.at(-1)! / 1000 }
  })
}

export async function cleanWithMillrace(job: Job): Promise<Cleaned> {
  const { disk, random } = realEnv()
  const identity = { topic: 'log', topicId: 'AAAAAAAAAAAAAAAAAAAAEQ', partition: 0, directory: job.ours }
  const config = {
    ...topicSettings(new Map([['cleanup.policy', 'compact']]), () => undefined),
    segmentBytes: job.segmentBytes,
    deleteRetentionMs: DELETE_RETENTION_MS,
    minCleanableDirtyRatio: 0,
  }
  const state = await recoverLog({
    disk,
    identity,
    config,
    crc32c,
    evictFile: () => undefined,
    leaderEpoch: 0,
    checkpointRow: undefined,
    logStartOffset: 0,
    truncationOffset: Infinity,
    fullTruncationOffset: null,
    mayHaveGaps: false,
    syncedOffset: 0,
    intendedOffset: 0,
    lastStop: 'power cut',
    nowMs: Date.now(),
  })
  const log = new PartitionLog(identity, new Int32Array(4), config, state, { wallMs: 0, chance: () => 0 })
  // The high watermark stays at the last stable offset.
  log.partition.makeLeader(job.lastStableOffset, { all: [1], inSync: [1], partitionEpoch: 0 })
  const world: CleaningWorld = {
    disk,
    crc32c,
    hash: new KeyHash(random),
    sieve: loadNative().createRecordSieve(),
    memory: { mapBytes: job.mapBytes, mapLoadFactor: 0.9, bufferBytes: job.bufferBytes ?? 1 << 14 },
    throttle: async () => undefined,
    signal: new AbortController().signal,
    swapIn: async (change) => {
      const replaced = log.segments.filter(({ baseOffset }) => change.replaced.includes(baseOffset))
      await commitSwap(disk, identity.directory, change)
      log.replaceSegments(replaced, replacementOf(identity, change))
      await finishSwap(disk, identity.directory, change, change.replaced)
      return true
    },
  }
  const cleanOffsets = []
  let chosenEndOffset = 0
  const startedMs = performance.now()
  const startedCpu = process.cpuUsage()
  for (const { timeMs, endOffset } of job.passes) {
    chosenEndOffset = cleanable(log, timeMs)?.endOffset ?? log.cleanOffset
    if (endOffset > log.cleanOffset) {
      const pass = { log, dirtyOffset: log.cleanOffset, endOffset, dirtyBytes: 0, dirtyRatio: 1, isDue: true }
      const report = await cleanLog(cleaningJob(pass, timeMs, false), world)
      log.markClean(report!.cleanOffset)
    }
    cleanOffsets.push(log.cleanOffset)
  }
  const { user, system } = process.cpuUsage(startedCpu)
  return {
    offsets: [...cleanOffsets, chosenEndOffset],
    elapsedMs: performance.now() - startedMs,
    cpuMs: (user + system) / 1000,
  }
}
