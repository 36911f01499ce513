// Assembles a shard's parts for tiered storage, and defines what the rest of the shard may call of them. README.md in
// this folder shows how they work together.
//
// Owner: the shard. local-logs.ts calls `assembleTier` when the shard first needs its tier, so that a shard without a
// tiered log spends nothing on it in its ticks.

import { cleanerSettings } from '../../../cluster/metadata/cleaner-settings.ts'
import type { ShardCore } from '../../../server/shard/shard-core.ts'
import type { ShardOptions } from '../../../server/shard/shard-options.ts'
import type { ShardPart } from '../../../server/shard/shard-part.ts'
import { AbortedSearch, type RebuildAborted } from '../../../storage/log/read/aborted-search.ts'
import { type TierReport, totalOf } from '../service/contract.ts'
import { TierCalls } from './tier-calls.ts'
import { TierFiles } from './tier-files.ts'
import { TierOffsets } from './tier-offsets.ts'
import { TierReads } from './tier-reads.ts'
import { Tiering, type TieringOptions } from './tiering.ts'

export { TierTimeout } from './tier-calls.ts'
export type { ChunkLease } from './tier-reads.ts'

export interface ShardTier {
  /**
   * Uploads and evicts in the background. `claim` brings a new leader that is behind its tier up to date, and `catchUp`
   * a follower. `discard` removes the tier's records from an offset on, before a mirror truncates its log there.
   */
  readonly replicas: Pick<Tiering, 'open' | 'close' | 'claim' | 'catchUp' | 'discard' | 'keptPathOf'>
  /** Stores the log start offset of a tiered log. */
  readonly files: Pick<TierFiles, 'advanceStart'>
  /** Serves fetches of offsets that this disk has evicted. */
  readonly reads: Pick<TierReads, 'read' | 'hasFailed' | 'lease' | 'copy'>
  /** Answers ListOffsets from the tier. */
  readonly offsets: TierOffsets
  /** The shard drives these in its ticks, and closes them at a shutdown. */
  readonly parts: readonly ShardPart[]
  /** Sums up the shard's tiered partitions, for the metrics and for `millrace status`. */
  report(): TierReport
}

/** Tiered storage needs these parts of the code that keeps the shard's logs. */
interface ShardLogs
  extends Pick<TieringOptions, 'storage' | 'manager' | 'starts' | 'areAllInSync' | 'trustedMs' | 'inspect'> {
  readonly rebuildAborted: RebuildAborted
}

export function assembleTier(core: ShardCore, logs: ShardLogs, relayToTierThread: ShardOptions['tier']): ShardTier {
  const { settings, clock, disk, log: logger, wakeAgain } = core
  const calls = new TierCalls(relayToTierThread, clock, wakeAgain)
  const files = new TierFiles(disk, logs.storage)
  const offsets = new TierOffsets(calls)

  const replicas = new Tiering({
    ...core,
    ...logs,
    logger,
    calls,
    tierFiles: files,
    abortedSearch: new AbortedSearch(disk, logs.storage.indexes, logs.rebuildAborted),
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

  return { replicas, files, reads, offsets, parts: [replicas, calls, reads], report }
}
