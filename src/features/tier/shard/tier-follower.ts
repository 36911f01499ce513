// Does the round of a tiered replica that follows: it reads the manifest, gives the tier back what that has lost, and
// evicts. The leader may have evicted those records, and a move may remove this replica at any time.
//
// A follower uploads a run only if it has every record of it, and only without compaction: it could bring back values
// whose tombstones the leader is just removing. Otherwise it keeps the run, and reports it: see evictions.ts.
//
// Owner: the shard. tiered-replica.ts calls it, one round at a time.
import type { Disk } from '../../../base/lib/env.ts'
import type { Log } from '../../../base/observe/log.ts'
import type { PartitionLog } from '../../../storage/log/partition-log.ts'
import type { CallTier } from '../service/contract.ts'
import type { Manifest, Run } from '../service/format/manifest.ts'
import type { Evictions } from './evictions.ts'
import type { ReplicaGuard } from './guard.ts'
import { hasAllRecordsIn } from './local-records.ts'
import { restorableRun, sealedRangesWithin } from './plans.ts'
import type { TierView } from './tier-view.ts'
import { prepareUploads, type UploadsOptions } from './uploads.ts'

export interface TierFollowerOptions extends UploadsOptions {
  call: CallTier
  disk: Disk
  logger: Log
}

export class TierFollower {
  readonly #log: PartitionLog
  readonly #view: TierView
  readonly #evictions: Evictions
  readonly #options: TierFollowerOptions
  /** The log has gaps within these runs. Finding that out reads their segments, so it is done once. */
  readonly #gappedRunNames = new Set<string>()

  constructor(log: PartitionLog, view: TierView, evictions: Evictions, options: TierFollowerOptions) {
    this.#log = log
    this.#view = view
    this.#evictions = evictions
    this.#options = options
  }

  /** Returns whether the last adopted manifest has a run to upload again. It does not call the store. */
  needsRound(): boolean {
    return this.#nextRun() !== undefined
  }

  /** Resolves to true if the next round should follow at once, because it has uploaded a run and there may be more. */
  async doRound(guard: ReplicaGuard): Promise<boolean> {
    const manifest = await this.#options.call('read', this.#view.place)
    guard.throwIfOutdated()
    await this.#evictions.adoptAndEvict(manifest, guard)

    const run = this.#nextRun()
    const restored = run === undefined ? null : await this.#restore(run, guard)
    if (restored !== null) await this.#evictions.adoptAndEvict(restored, guard)
    return restored !== null
  }

  #nextRun(): Run | undefined {
    const { manifest } = this.#view
    if (manifest === null) return undefined
    const marked = this.#view.markedRuns()
    const isDamaged = (run: Run) => this.#view.mayComplete(run) || marked.includes(run)
    return restorableRun(this.#log, manifest, (run) => isDamaged(run) && !this.#gappedRunNames.has(run.name))
  }

  /** Resolves to the new manifest, or to null if nothing was uploaded. */
  async #restore(run: Run, guard: ReplicaGuard): Promise<Manifest | null> {
    const log = this.#log
    const { call, disk, logger } = this.#options
    const { place, manifest } = this.#view
    // An operator may have put a copy back.
    const isLost = run.isPartial === true || (await call('check', place, [run])).size > 0
    guard.throwIfOutdated()
    if (!isLost) return null

    const startOffset = Math.max(run.baseOffset, manifest!.startOffset)
    // Only sealed segments can be uploaded.
    if (run.endOffset > log.active.baseOffset) log.roll()
    const ranges = sealedRangesWithin(log, startOffset, run.endOffset)
    // Retention may have deleted some of these records meanwhile.
    if (ranges[0]?.baseOffset !== startOffset || ranges.at(-1)!.endOffset !== run.endOffset) return null
    const uploads = await prepareUploads(log, ranges, this.#options)
    guard.throwIfOutdated()
    for (const range of log.hasGaps ? ranges : []) {
      if (!(await hasAllRecordsIn(range, disk))) this.#gappedRunNames.add(run.name)
      guard.throwIfOutdated()
    }
    if (startOffset < log.localStartOffset || this.#gappedRunNames.has(run.name)) return null

    const restored = await call('restore', place, run, uploads)
    guard.throwIfOutdated()
    const { topic, partition } = log.identity
    logger.warn(
      { topic, partition },
      `the tier had lost records between offsets ${startOffset} and ${run.endOffset - 1}: this follower has uploaded them again`,
    )
    return restored
  }
}
