// Starts the compaction of one partition's tier, and remembers how the last attempts have ended.
//
// The local log cleaner cannot reach evicted records, so the leader of a compacted topic also has the tier thread
// compact the runs in the store (features/tier/service/partition/compaction.ts). That may take hours. So it runs beside
// the replica's rounds, which go on uploading and evicting.
//
// Owner: the shard. Only tier-leader.ts uses it.
//
// Invariant: the replica has at most one compaction in flight, because two would rewrite the same runs.

import { assert } from '../../../base/lib/assert.ts'
import type { CleanerSettings } from '../../../cluster/metadata/cleaner-settings.ts'
import type { PartitionLog } from '../../../storage/log/partition-log.ts'
import { keyDropOf } from '../../../storage/log/policy-answers.ts'
import type { CallTier } from '../service/contract.ts'
import type { BadBatch, Compaction } from '../service/partition/compaction.ts'
import { dueCompaction } from './plans.ts'
import type { TierView } from './tier-view.ts'

export interface TierCompactionsOptions {
  call: CallTier
  /** Returns the present settings of the log cleaner, which apply to the tier too. */
  cleanerSettings: () => CleanerSettings
  /** Returns the wall-clock time, but does not follow a jump of the clock. */
  trustedMs: () => number
  /** See `NodeTime`. */
  doubtMs: () => number
  stampOlderThan: (ageMs: number) => number
  /** Returns whether all replicas of the partition are in its ISR. */
  areAllInSync: (log: PartitionLog) => boolean
}

export class TierCompactions {
  readonly #log: PartitionLog
  readonly #view: TierView
  readonly #options: TierCompactionsOptions
  #isRunning = false
  /** The errors of the latest attempts that have failed in a row, newest first. At most two are kept. */
  #recentErrors: string[] = []
  #badBatch: BadBatch | null = null

  constructor(log: PartitionLog, view: TierView, options: TierCompactionsOptions) {
    this.#log = log
    this.#view = view
    this.#options = options
  }

  get isRunning(): boolean {
    return this.#isRunning
  }

  /** The message for the operator, or null. One failure is usual when the leader changes, or retention overtakes it. */
  get problem(): string | null {
    return this.#recentErrors.length > 1 ? `its compaction fails: ${this.#recentErrors[0]}` : null
  }

  /** Says that a producer's batch has stopped the compaction, for as long as the log has that batch. */
  get advice(): string | null {
    const batch = this.#badBatch
    if (batch === null || batch.lastOffset < this.#log.logStartOffset) return null
    return `it is not compacted while it has the batch at offset ${batch.lastOffset}, which cannot be decoded: ${batch.reason}`
  }

  /** Returns whether a round is needed, to start a compaction or to settle a failed one. A manifest must be adopted. */
  needsRound(): boolean {
    if (this.#recentErrors.length > 0) return true
    return !this.#isRunning && this.#plan() !== null
  }

  /** Starts a compaction if one is due, and does not wait for it. A manifest must be adopted. */
  startIfDue(): void {
    const compaction = this.#plan()
    if (compaction === null) {
      this.#recentErrors = []
      return
    }

    // A stale manifest may not show the result of the last compaction yet.
    if (!this.#isRunning && !this.#view.isStale) this.#start(compaction)
  }

  #plan(): Compaction | null {
    const { cleanerSettings, trustedMs, doubtMs, stampOlderThan, areAllInSync } = this.#options
    const { manifest } = this.#view
    assert(manifest !== null, 'a leader adopts a manifest before it plans a compaction')

    // Another pass would download the same runs, and end at the same batch.
    if (this.advice !== null) return null

    const log = this.#log
    const youngAfterMs = stampOlderThan(log.config.minCompactionLagMs)
    const compaction = dueCompaction(log, manifest, trustedMs(), areAllInSync(log), doubtMs(), youngAfterMs)
    return compaction !== null && cleanerSettings().isEnabled ? compaction : null
  }

  #start(compaction: Compaction): void {
    const { call, cleanerSettings } = this.#options
    const drop = compaction.movedKeys && keyDropOf(this.#log)
    this.#isRunning = true

    const result = call('compact', this.#view.place, this.#view.describeLeader(), compaction, cleanerSettings())
    result
      .then(
        (badBatch) => {
          this.#badBatch = badBatch
          if (drop && badBatch === null) drop.isDoneInTier = true
          return null
        },
        (error: Error) => error.message,
      )
      .then((errorMessage) => this.#onEnded(errorMessage))
  }

  #onEnded(errorMessage: string | null): void {
    this.#recentErrors = errorMessage === null ? [] : [errorMessage, ...this.#recentErrors.slice(0, 1)]
    this.#isRunning = false
    // Even a compaction that has failed may have replaced some runs.
    this.#view.isStale = true
  }
}
