// Evicts the segments of one replica: it removes them from this disk once the tier has their records and the topic's
// local retention has passed. It evicts sooner if the disk is nearly full, or has lost records that the tier can serve.
// Clients can still read those records, through tier-reads.ts.
//
// Each replica evicts by itself, whether it leads or follows, and takes nobody's word for what the tier has. So a
// broker that points at a wrong or empty bucket loses nothing.
// A *run* is an uploaded range of batches, and a *round* is one turn of the replica's background work. To *adopt* a
// manifest is to take it as the replica's view of the tier. The *tier file* keeps the log start offset on this disk.
//
// Owner: the shard. The replica's rounds call it (tiered-replica.ts, tier-leader.ts).
//
// Invariant: a segment is evicted only after a manifest that was read in the same round has shown its offsets and
// epochs, the last common batch has not been found to differ, and the store has shown the objects that hold its
// records. After the eviction they may be the only copy.
//
// Invariant: a replica keeps an incomplete run that it could upload again, whatever its role and however full its disk.
// A log has no gaps, so all later segments stay too. A follower that may not upload it reports that to the operator.

import type { PartitionLog } from '../../../storage/log/partition-log.ts'
import { runsWithin } from '../../../storage/log/tier-state.ts'
import type { Storage } from '../../../storage/shard-storage/storage.ts'
import type { LogStarts } from '../../../storage/upkeep/log-starts.ts'
import type { CallTier } from '../service/contract.ts'
import type { Manifest, Run } from '../service/format/manifest.ts'
import type { ReplicaGuard } from './guard.ts'
import { evictionEndOffset, replaceableRuns } from './plans.ts'
import type { TierFiles } from './tier-files.ts'
import type { TierView } from './tier-view.ts'

/**
 * The runs are checked and evicted in groups of this size. With smaller groups the disk gets its space back sooner, but
 * each group costs a write of the tier file and of the journal. The size was chosen, not measured.
 */
const RUNS_PER_CHECK_MAX = 8

export interface EvictionsOptions {
  call: CallTier
  storage: Storage
  starts: LogStarts
  tierFiles: TierFiles
  /** Returns the wall-clock time, but does not follow a jump of the clock, which would expire everything at once. */
  trustedMs: () => number
}

export class Evictions {
  readonly #log: PartitionLog
  readonly #view: TierView
  readonly #options: EvictionsOptions

  constructor(log: PartitionLog, view: TierView, options: EvictionsOptions) {
    this.#log = log
    this.#view = view
    this.#options = options
  }

  /** A problem for the operator that does not make the rounds fail, or null. A leader mends it by itself. */
  get problem(): string | null {
    const run = this.#log.partition.isLeader ? undefined : this.#blockingRun()
    if (run === undefined) return null

    const offsets = `offsets ${run.baseOffset} to ${run.endOffset - 1}, of which the tier has lost some`
    return `this follower has ${offsets}, and evicts no more: let it lead to upload them`
  }

  /**
   * Returns whether the last adopted manifest would let the log evict something now. It does not call the store. An
   * eviction that waits for an incomplete run is due too, because only a new manifest shows that the wait is over.
   */
  isDue(): boolean {
    return this.#evictionEndOffsetIgnoringPartialRuns(Number.POSITIVE_INFINITY) > this.#log.localStartOffset
  }

  /** Adopts a manifest that this round has read or written, and evicts what it and the local retention allow. */
  async adoptAndEvict(manifest: Manifest | null, guard: ReplicaGuard): Promise<void> {
    const log = this.#log
    const { call, starts, tierFiles } = this.#options
    await this.#view.confirmAndAdopt(manifest, guard)

    const wantedOffset = this.#evictionEndOffset(Number.POSITIVE_INFINITY)
    if (manifest === null || wantedOffset <= log.localStartOffset) return
    // The tier has deleted records that this replica still offers to clients, and so could not serve all of them.
    if (manifest.startOffset > log.logStartOffset) return

    const wantedRuns = runsWithin(manifest.runs, log.localStartOffset, wantedOffset)
    for (let i = 0; i < wantedRuns.length; i += RUNS_PER_CHECK_MAX) {
      const runs = wantedRuns.slice(i, i + RUNS_PER_CHECK_MAX)
      const damageByRunName = await call('check', this.#view.place, runs)
      guard.throwIfOutdated()

      const firstDamagedRun = runs.find(({ name }) => damageByRunName.has(name))
      const intactEndOffset = firstDamagedRun?.baseOffset ?? runs.at(-1)!.endOffset
      const offset = this.#evictionEndOffset(intactEndOffset)
      if (offset > log.localStartOffset) {
        await tierFiles.prepareEviction(log, offset)
        guard.throwIfOutdated()
        await starts.advanceLocal([{ log, offset }])
        guard.throwIfOutdated()
      }

      // The check has marked the damaged runs in the store, so that the leader uploads them again.
      if (damageByRunName.size > 0) return
    }
  }

  /** Returns the offset up to which the log should evict, at most `offsetMax`. */
  #evictionEndOffset(offsetMax: number): number {
    const partialOffset = this.#firstRunToComplete()?.baseOffset ?? offsetMax
    return this.#evictionEndOffsetIgnoringPartialRuns(Math.min(offsetMax, partialOffset))
  }

  #evictionEndOffsetIgnoringPartialRuns(offsetMax: number): number {
    const log = this.#log
    const { trustedMs, storage } = this.#options

    // The disk keeps the records of a run that is marked as damaged in the tier, since it may have the only copy.
    const firstMarkedRun = this.#view.markedRuns().find(({ endOffset }) => endOffset > log.localStartOffset)
    const markedOffset = firstMarkedRun?.baseOffset ?? offsetMax

    return evictionEndOffset(log, Math.min(offsetMax, markedOffset), trustedMs(), storage.isNearlyFull)
  }

  /** Returns the incomplete run for whose sake the disk keeps segments that it would otherwise evict now. */
  #blockingRun(): Run | undefined {
    const run = this.#firstRunToComplete()
    if (run === undefined) return undefined

    const wantedOffset = this.#evictionEndOffsetIgnoringPartialRuns(Number.POSITIVE_INFINITY)
    return wantedOffset > this.#evictionEndOffset(Number.POSITIVE_INFINITY) ? run : undefined
  }

  /**
   * Returns the first run of which a repair has given up some records, if this replica could upload it again as the
   * leader. A run whose beginning is evicted does not count: no upload could replace it, so the wait would never end.
   */
  #firstRunToComplete(): Run | undefined {
    const { manifest } = this.#view
    if (manifest === null) return undefined

    return replaceableRuns(this.#log, manifest, (run) => this.#view.mayComplete(run))[0]
  }
}
