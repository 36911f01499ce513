// Assembles a shard's parts for tiered storage. README.md in this folder shows how they work together.
//
// Owner: the shard. They are built with its first tiered log, so that any other shard spends nothing on them.

import { cleanerSettings } from '../../../cluster/metadata/cleaner-settings.ts'
import type { FeatureHost } from '../../../server/shard/shard-feature.ts'
import type { ShardPart } from '../../../server/shard/shard-part.ts'
import type { PartitionLog } from '../../../storage/log/partition-log.ts'
import { AbortedSearch } from '../../../storage/log/read/aborted-search.ts'
import type { Segment } from '../../../storage/log/segment/segment.ts'
import type { Tier } from '../../../storage/log/tier.ts'
import type { RelayToTier } from '../service/contract.ts'
import { type TierReport, totalOf } from '../service/contract.ts'
import { hasLastingStore, warnOfLacks } from './final-uploads.ts'
import { evictableBytesOf } from './plans.ts'
import { TierCalls } from './tier-calls.ts'
import { TierFiles } from './tier-files.ts'
import { TierOffsets } from './tier-offsets.ts'
import { TierReads } from './tier-reads.ts'
import { Tiering } from './tiering.ts'

/** The node has uploaded the bulk while it still served, so this is for what has arrived since. */
const CLOSING_UPLOAD_MS_MAX = 5000

export type ShardTier = ReturnType<typeof assembleTier>

export function assembleTier(host: FeatureHost, relayToTierThread: RelayToTier | undefined) {
  const { core, logs: localLogs, describeTravelling } = host
  const { settings, clock, disk, log: logger, wakeAgain } = core
  const { storage, manager, starts, upkeep, areAllInSync } = localLogs
  const logs = {
    storage,
    manager,
    starts,
    areAllInSync,
    trustedMs: () => core.time.expiryMs(),
    doubtMs: () => core.time.doubtMs(),
    stampOlderThan: (ageMs: number) => core.time.stampOlderThan(ageMs),
    inspect: (log: PartitionLog, segment: Segment) => upkeep.inspector.inspect(log, segment),
  }
  const calls = new TierCalls(relayToTierThread, clock, wakeAgain)
  const files = new TierFiles(disk, logs.storage)
  const offsets = new TierOffsets(calls)

  const replicas = new Tiering({
    ...core,
    ...logs,
    logger,
    calls,
    describeTravelling,
    tierFiles: files,
    abortedSearch: new AbortedSearch(disk, logs.storage.indexes, upkeep.abortedIndexes.rebuild),
    intervalMs: settings['remote.log.manager.task.interval.ms'],
    rollMs: settings['millrace.tier.roll.ms'],
    cleanerSettings: () => cleanerSettings(core.image.configs, settings),
    wake: wakeAgain,
  })

  const reads = new TierReads({
    ...core,
    // A download outlives the fetch that began it. With a timeout, a slow store might never deliver anything.
    call: calls.withTimeout(Number.POSITIVE_INFINITY),
    onReadFailure: (error) => logger.error(`a read from the tier failed: ${error.message}`),
  })

  const report = (): TierReport => {
    const replicasReport = replicas.report
    const readReports = reads.problems.map((problem) => ({ problem, failures: 1 }))
    return totalOf([replicasReport, ...readReports])
  }

  const tier: Tier = {
    claim: (log, lead) => replicas.claim(log, lead),
    catchUp: (log, highWatermark) => replicas.catchUp(log, highWatermark),
    discard: (log, offset) => replicas.discard(log, offset),
    advanceStart: (log, offset) => files.advanceStart(log, offset),
    keptPathOf: (log) => replicas.keptPathOf(log),
    evictableBytesOf,
    read: reads.read.bind(reads),
    hasFailed: (log) => reads.hasFailed(log),
    lease: (log, offset) => reads.lease(log, offset),
    copy: (chunk, position, length) => reads.copy(chunk, position, length),
    findTierEnd: (...question) => offsets.findTierEnd(...question),
    findByTimestamp: (...search) => offsets.findByTimestamp(...search),
    fingerprintAt: (log, offset) => offsets.fingerprintAt(log, offset),
  }

  /** The shard takes no more records, so what a single node uploads now is all that it has acknowledged. */
  const close = async () => {
    const uploads = hasLastingStore(settings) ? await replicas.uploadRest(() => true, CLOSING_UPLOAD_MS_MAX) : []
    warnOfLacks(uploads, logger)
    await replicas.close()
  }
  const rounds: ShardPart = {
    run(nowMs) {
      replicas.run(nowMs)
      calls.run(nowMs)
    },
    nextDeadlineMs: () => Math.min(replicas.nextDeadlineMs(), calls.nextDeadlineMs()),
    close,
  }
  return { tier, replicas, parts: [rounds, reads], report }
}
