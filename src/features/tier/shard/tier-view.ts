// Keeps what one replica knows about its partition's tier: the last manifest that it has read, and the offset up to
// which that manifest is confirmed to have this log's own records. The manifest is the object in the store that lists
// the partition's runs (ranges of uploaded batches) and their leader epochs.
//
// A manifest cannot be trusted just because it is there. The broker may point at the wrong bucket, or the node may have
// been restored from a backup and have written other records at the same offsets. `confirmAndAdopt` checks for that.
//
// Owner: the shard. tiered-replica.ts creates one for its replica, and shares it with tier-leader.ts and evictions.ts.
// The log must be tiered at each call, which the callers' guards ensure.
//
// Invariant: `log.tier.endOffset` never passes the offset at which the leader epochs of log and tier begin to differ.
// Eviction stops at that offset, so it never removes records of which the tier has only another version.

import type { ImageView } from '../../../cluster/metadata/image.ts'
import type { DescribeTravelling } from '../../../cluster/metadata/travelling.ts'
import type { PartitionLog } from '../../../storage/log/partition-log.ts'
import type { LogManager } from '../../../storage/shard-storage/log-manager.ts'
import { describeTopic, type Place, placeOf } from '../service/contract.ts'
import { confirmedEnd, type LocalRange, type Manifest, type Run, SEE_CONFLICTS } from '../service/format/manifest.ts'
import type { Leader } from '../service/partition/tier-writer.ts'
import { type ComparisonOptions, compareBatchAt } from './comparison.ts'
import type { ReplicaGuard } from './guard.ts'
import { findCopiedRuns } from './local-records.ts'

export interface TierViewOptions extends ComparisonOptions {
  image: ImageView
  manager: LogManager
  describeTravelling: DescribeTravelling
  /**
   * The names of the runs that are marked as damaged in the store, of all partitions. tiering.ts replaces the set from
   * time to time, so it must be read from the options at each use.
   */
  markedRunNames: ReadonlySet<string>
}

export class TierView {
  /** It says where in the store the partition's objects are. */
  readonly place: Place
  /** The manifest may have changed, so the next round must read it even if nothing else is due. */
  isStale = true
  readonly #log: PartitionLog
  readonly #options: TierViewOptions
  #manifest: Manifest | null = null
  #copiedRunNames: ReadonlySet<string> = new Set()

  constructor(log: PartitionLog, options: TierViewOptions) {
    this.#log = log
    this.#options = options
    this.place = placeOf(log)
  }

  /** The manifest that was adopted last. It is null before the first, and if the store has none. */
  get manifest(): Manifest | null {
    return this.#manifest
  }

  /** Returns the manifest's runs that are marked as damaged. */
  markedRuns(): Run[] {
    const { markedRunNames } = this.#options
    if (markedRunNames.size === 0 || this.#manifest === null) return []

    return this.#manifest.runs.filter(({ name }) => markedRunNames.has(name))
  }

  /** Whether a repair has given up records of the run that this log may have. */
  mayComplete(run: Run): boolean {
    return run.isPartial === true && !this.#copiedRunNames.has(run.name)
  }

  /** Returns the offsets and leader epochs that the log has on this disk now, for a comparison with a manifest. */
  localRange(): LocalRange {
    const { localStartOffset, endOffset, leaderEpochs } = this.#log
    return { localStartOffset, endOffset, epochs: leaderEpochs.pairs() }
  }

  /**
   * Returns what the tier thread needs to change the manifest in this leader's name. That includes the topic's configs,
   * which the manifest keeps so that a restore can create the topic again.
   */
  describeLeader(): Leader {
    const { image, manager, describeTravelling } = this.#options
    const { topicId } = this.place
    const { partition, logStartOffset } = this.#log
    const topic = describeTopic(image, topicId, describeTravelling, manager.server)
    // The image counts new partitions only after their last slice. A later round then corrects the manifest.
    const partitions = Math.max(topic.partitions, this.place.partition + 1)
    return {
      ...this.localRange(),
      topicId,
      leaderEpoch: partition.leaderEpoch,
      startOffset: logStartOffset,
      topic: { ...topic, partitions },
    }
  }

  /** Adopts a manifest that was just read. Rejects, and keeps the old one, if it cannot be the manifest of this log. */
  async confirmAndAdopt(manifest: Manifest | null, guard: ReplicaGuard): Promise<void> {
    const log = this.#log
    const hasEvictedRecords = log.logStartOffset < log.localStartOffset
    const tierEndOffset = manifest?.endOffset ?? 0
    if (hasEvictedRecords && tierEndOffset < log.localStartOffset) {
      throw new Error(
        `the store lacks records before offset ${log.localStartOffset}, which this replica has evicted: check millrace.tier.url`,
      )
    }

    // The leader epochs agree up to this offset. If that is further than before, the last batch must agree too.
    const commonEndOffset = this.#commonEndOffset(manifest)
    if (manifest !== null && commonEndOffset > log.tier!.endOffset) {
      const lastOffset = commonEndOffset - 1
      const comparison = await compareBatchAt(log, manifest, lastOffset, this.#options)
      guard.throwIfOutdated()
      if (comparison === 'different') throw conflictError(`has another record than this log at offset ${lastOffset}`)
    }

    const copiedRunNames = manifest === null ? undefined : await findCopiedRuns(log, manifest, this.#options)
    guard.throwIfOutdated()
    this.adopt(manifest, copiedRunNames)
  }

  /** Adopts a manifest without comparing a batch. That is for one which the log has just been made to match. */
  adopt(manifest: Manifest | null, copiedRunNames: ReadonlySet<string> = new Set()): void {
    this.#manifest = manifest
    this.#copiedRunNames = copiedRunNames

    const tier = this.#log.tier!
    const runs = manifest?.runs ?? []
    // To this log a run that it has only copied is as complete as any, and holds back no eviction.
    const asSeenHere = ({ isPartial, ...run }: Run) =>
      isPartial && !copiedRunNames.has(run.name) ? { ...run, isPartial } : run
    tier.runs = copiedRunNames.size === 0 ? runs : runs.map(asSeenHere)
    tier.endOffset = this.#commonEndOffset(manifest)
  }

  #commonEndOffset(manifest: Manifest | null): number {
    return manifest === null ? 0 : confirmedEnd(manifest, this.localRange())
  }
}

/** Returns the error for a log and a tier with different records. Only an operator can decide which of them to keep. */
export function conflictError(finding: string): Error {
  return new Error(`the tier ${finding}. Both are kept: ${SEE_CONFLICTS}`)
}
