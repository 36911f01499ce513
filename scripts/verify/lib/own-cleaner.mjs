// Has this project's cleaner clean a partition's directory, without a broker around it.
import { fromDist } from './log-tools.mjs'

const NEVER = Number.POSITIVE_INFINITY

/** What is clean after each pass, and where the last one would have ended by the broker's own judgement. */
export async function cleanedBySelf({ crc32c, batch }, job, deleteRetentionMs) {
  const { realEnv } = await fromDist('lib/real-env.js')
  const { topicSettings } = await fromDist('config/topic-configs.js')
  const { recoverLog } = await fromDist('storage/recovery/log-recovery.js')
  const { PartitionLog } = await fromDist('log/partition-log.js')
  const { cleanable } = await fromDist('cleaner/cleanable.js')
  const { cleaningJob } = await fromDist('cleaner/cleaning-job.js')
  const { cleanLog } = await fromDist('cleaner/clean-log.js')
  const { KeyHash } = await fromDist('cleaner/key-hash.js')
  const { commitSwap, finishSwap, replacementOf } = await fromDist('cleaner/segment-swap.js')
  const { disk, random } = realEnv()
  const identity = { topic: 'log', topicId: 'AAAAAAAAAAAAAAAAAAAAEQ', partition: 0, directory: job.ours }
  const config = {
    ...topicSettings(new Map([['cleanup.policy', 'compact']]), () => undefined),
    segmentBytes: job.segmentBytes,
    deleteRetentionMs,
    minCleanableDirtyRatio: 0,
  }
  const isBatchIntact = (bytes) => {
    const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength)
    return crc32c(bytes, batch.BATCH_CRC_FROM, bytes.length - batch.BATCH_CRC_FROM, 0) === batch.batchCrc(view, 0)
  }
  const state = await recoverLog({
    ...{ disk, identity, config, crc32c, isBatchIntact, leaderEpoch: 0, row: undefined, logStartOffset: 0 },
    ...{ truncationOffset: NEVER, fullTruncationOffset: null, mayHaveGaps: false, syncedOffset: 0, nowMs: Date.now() },
  })
  const log = new PartitionLog(identity, new Int32Array(4), config, state, { wallMs: 0, chance: () => 0 })
  // Another replica has no more than that, so no more is committed.
  log.partition.makeLeader(job.lastStableOffset, { all: [1], inSync: [1], partitionEpoch: 0 })
  const world = {
    disk,
    crc32c,
    hash: new KeyHash(random),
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
  const reports = []
  let judgedEndOffset = 0
  const startedMs = performance.now()
  const startedCpu = process.cpuUsage()
  for (const { timeMs, endOffset } of job.passes) {
    judgedEndOffset = cleanable(log, timeMs)?.endOffset ?? log.cleanOffset
    if (endOffset > log.cleanOffset) {
      const pass = { log, dirtyOffset: log.cleanOffset, endOffset }
      const report = await cleanLog(cleaningJob(pass, timeMs), world)
      reports.push(report)
      log.markClean(report.cleanOffset)
    }
    cleanOffsets.push(log.cleanOffset)
  }
  const { user, system } = process.cpuUsage(startedCpu)
  return {
    cleanOffsets,
    judgedEndOffset,
    reports,
    takenMs: performance.now() - startedMs,
    cpuMs: (user + system) / 1000,
  }
}
