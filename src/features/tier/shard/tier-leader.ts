// Does the round of a tiered replica that leads its partition. Only the leader extends or shortens the tier. That is
// a list of runs, which are ranges of uploaded batches, and its manifest is the object in the store that has this list.
//
// A round has these steps:
//
// 1. It writes the leader's epoch, log start offset and topic configs to the manifest. That fences earlier leaders.
// 2. It checks that the tier has this log's records, and no others. If they differ, both are kept and the round fails.
// 3. It uploads runs again that are damaged in the store, if this disk still has their records.
// 4. It uploads the sealed segments that the tier lacks.
// 5. It starts a compaction of the tier, if one is due.
//
// It evicts after step 3 and again after step 4, so that a slow or failing upload does not hold back disk space.
//
// Owner: the shard. tiered-replica.ts calls it, one round at a time. The replica may lose its leadership during any
// await, so the round checks its guard after each call (guard.ts).

import { isDeepStrictEqual } from 'node:util'
import type { Clock } from '../../../base/lib/env.ts'
import type { Log } from '../../../base/observe/log.ts'
import type { PartitionLog } from '../../../storage/log/partition-log.ts'
import type { LogManager } from '../../../storage/shard-storage/log-manager.ts'
import type { LogStarts } from '../../../storage/upkeep/log-starts.ts'
import { divergenceOf, type Manifest, type Run } from '../service/format/manifest.ts'
import { type ComparisonOptions, compareBatchAt } from './comparison.ts'
import type { Evictions } from './evictions.ts'
import type { ReplicaGuard } from './guard.ts'
import { replaceableRuns, type SealedRange, sealedRangesWithin, uploadableRanges, uploadDueOffset } from './plans.ts'
import { TierCompactions, type TierCompactionsOptions } from './tier-compactions.ts'
import { conflictError, type TierView } from './tier-view.ts'
import { prepareUploads, type UploadsOptions } from './uploads.ts'

export interface TierLeaderOptions extends ComparisonOptions, UploadsOptions, TierCompactionsOptions {
  clock: Clock
  manager: LogManager
  starts: LogStarts
  logger: Log
}

export class TierLeader {
  /**
   * A round has found that the tier goes further than this leader's log, so the node was restored from a backup. It may
   * then give out the same producer ids again, and their batches would pass for duplicates. So the claim that follows
   * makes the tier forget its producers, and resets this.
   */
  isRestoredFromBackup = false
  /** The records before this offset wait for neither a roll nor the copy lag: see final-uploads.ts. */
  urgentUpTo = 0
  readonly #log: PartitionLog
  readonly #view: TierView
  readonly #evictions: Evictions
  readonly #compactions: TierCompactions
  readonly #options: TierLeaderOptions
  /** The last check of the marked runs has found this damage in each. */
  #damageByRunName = new Map<string, string>()

  constructor(log: PartitionLog, view: TierView, evictions: Evictions, options: TierLeaderOptions) {
    this.#log = log
    this.#view = view
    this.#evictions = evictions
    this.#compactions = new TierCompactions(log, view, options)
    this.#options = options
  }

  get advice(): string | null {
    return this.#compactions.advice
  }

  /** A problem for the operator that does not make the rounds fail, or null. */
  get problem(): string | null {
    const [firstDamage] = this.#damageByRunName.values()
    if (firstDamage !== undefined) return `${firstDamage}: put a copy back, or see \`millrace tier verify\``
    return this.#compactions.problem
  }

  /** Returns whether a segment is ready for its upload. */
  hasDueUploads(): boolean {
    return this.#dueRanges(this.#log.tier!.endOffset).length > 0
  }

  /** Returns whether a round has work other than uploads and evictions. It does not call the store. */
  needsRound(): boolean {
    const { manifest } = this.#view
    const leader = this.#view.describeLeader()
    const isManifestCurrent =
      manifest?.leaderEpoch === leader.leaderEpoch &&
      manifest.startOffset === leader.startOffset &&
      isDeepStrictEqual(manifest.topic, leader.topic)
    if (!isManifestCurrent) return true

    const hasDamage = this.#view.markedRuns().length > 0 || this.#damageByRunName.size > 0
    // A follower may complete a run at any time, and this leader's consumers should then get its records.
    const isIncomplete = manifest.runs.some((run) => run.isPartial)
    return hasDamage || isIncomplete || this.#compactions.needsRound()
  }

  /** Resolves to true if the next round should follow at once, because more is to be uploaded. */
  async doRound(guard: ReplicaGuard): Promise<boolean> {
    const log = this.#log
    const view = this.#view
    const { call, starts } = this.#options

    const manifest = await call('align', view.place, view.describeLeader(), log.config.tiering.mayTruncate)
    guard.throwIfOutdated()

    const divergenceOffset = divergenceOf(manifest, view.localRange())
    if (divergenceOffset !== null) {
      throw conflictError(`has other leader epochs than this log from offset ${divergenceOffset} on`)
    }
    if (manifest.endOffset > log.endOffset) return this.#stepDownUntilClaim(manifest, guard).then(() => false)
    await view.confirmAndAdopt(manifest, guard)

    // An earlier leader may have deleted records from the tier, and the later of the two start offsets counts.
    const startOffset = Math.min(manifest.startOffset, log.highWatermark)
    if (startOffset > log.logStartOffset) {
      await starts.advance([{ log, offset: startOffset }])
      guard.throwIfOutdated()
    }

    const repairedManifest = await this.#replaceDamagedRuns(manifest, guard)
    await this.#evictions.adoptAndEvict(repairedManifest, guard)

    // The runs must follow each other without a gap, so the disk must still have the offset at which the tier ends.
    const canUpload = log.config.tiering.copies && manifest.endOffset >= log.localStartOffset
    const ranges = canUpload ? this.#dueRanges(manifest.endOffset) : []
    if (ranges.length > 0) {
      const uploads = await prepareUploads(log, ranges, this.#options)
      guard.throwIfOutdated()
      // Retention may have deleted a segment meanwhile, and with it the index of its aborted transactions.
      if (manifest.endOffset < log.localStartOffset) return true

      const extendedManifest = await call('upload', view.place, view.describeLeader(), uploads)
      guard.throwIfOutdated()
      await this.#evictions.adoptAndEvict(extendedManifest, guard)
    }

    this.#compactions.startIfDue()
    return ranges.length > 0 && this.hasDueUploads()
  }

  /** Returns the ranges of the next upload that have reached the topic's copy lag. */
  #dueRanges(tierEndOffset: number): SealedRange[] {
    const { clock, storage } = this.#options
    if (tierEndOffset < this.urgentUpTo) return uploadableRanges(this.#log, tierEndOffset, true)
    const dueOffset = uploadDueOffset(this.#log, clock.wallMs(), storage.isNearlyFull)
    return uploadableRanges(this.#log, tierEndOffset).filter(({ endOffset }) => endOffset <= dueOffset)
  }

  /**
   * Handles a tier that goes further than this leader's log. The leader stops serving until its claim has restarted the
   * log at the tier's end. That empties the log, so this rejects with a conflict unless the tier has all its records.
   */
  async #stepDownUntilClaim(manifest: Manifest, guard: ReplicaGuard): Promise<void> {
    const log = this.#log
    const comparedEndOffset = log.endOffset

    let isLogInTier = true
    const hasLocalRecords = comparedEndOffset !== log.localStartOffset
    if (hasLocalRecords) {
      const comparison = await compareBatchAt(log, manifest, comparedEndOffset - 1, this.#options)
      guard.throwIfOutdated()
      isLogInTier = comparison === 'same'
    }

    const hasNewRecords = log.endOffset > comparedEndOffset
    if (!isLogInTier || hasNewRecords) {
      throw conflictError(
        `goes on to offset ${manifest.endOffset}, but lacks this log's batch at offset ${log.endOffset - 1}`,
      )
    }

    this.isRestoredFromBackup = true
    this.#options.manager.leadAfterClaim(log)
  }

  /**
   * Checks the runs that are marked as damaged, and uploads the first again whose records this disk still has. It does
   * the same for a run of which a repair has given up some records. Resolves to the manifest after that.
   */
  async #replaceDamagedRuns(manifest: Manifest, guard: ReplicaGuard): Promise<Manifest> {
    const log = this.#log
    const view = this.#view
    const { call, logger } = this.#options

    // The check also removes the mark of a run that is intact again, because an operator has put a copy back.
    const markedRuns = view.markedRuns()
    if (markedRuns.length === 0) {
      this.#damageByRunName = new Map()
    } else {
      const damageByRunName = await call('check', view.place, markedRuns)
      guard.throwIfOutdated()
      this.#damageByRunName = damageByRunName
    }

    const isDamaged = (run: Run) => view.mayComplete(run) || this.#damageByRunName.has(run.name)
    const oldRuns = replaceableRuns(log, manifest, isDamaged)
    // A compaction may be rewriting the same runs, and a log that is damaged itself is no source for them.
    if (oldRuns.length === 0 || this.#compactions.isRunning || log.damage !== null) return manifest
    // This makes the next round look for another damaged run.
    view.isStale = true

    const startOffset = Math.max(oldRuns[0]!.baseOffset, manifest.startOffset)
    const { endOffset } = oldRuns.at(-1)!
    // Only sealed segments can be uploaded.
    if (endOffset > log.active.baseOffset) log.roll()
    const uploads = await prepareUploads(log, sealedRangesWithin(log, startOffset, endOffset), this.#options)
    guard.throwIfOutdated()

    // Retention may have deleted some of these records meanwhile.
    const coversOldRuns = startOffset >= log.localStartOffset && uploads.at(-1)?.endOffset === endOffset
    if (!coversOldRuns) return manifest

    const repairedManifest = await call('replace', view.place, view.describeLeader(), oldRuns, uploads)
    guard.throwIfOutdated()

    const { topic, partition } = log.identity
    logger.warn(
      { topic, partition },
      `the tier had lost records between offsets ${startOffset} and ${endOffset - 1}: they are uploaded again`,
    )
    return repairedManifest
  }
}
