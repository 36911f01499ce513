// Rolls the active segment of a tiered log when it has been active for too long. Only sealed segments are uploaded and
// evicted, so without this the records of a quiet partition might never reach the tier. A segment rolls when
//
// - `millrace.tier.roll.ms` has passed since a round first saw a batch in it, or
// - a stop or a deletion waits for its records, or
// - it has got no batch since the last round, and its newest record has passed `local.retention.ms`. Apache Kafka also
//   rolls an idle segment for its local retention.
//
// Owner: the shard. tiered-replica.ts calls it in each round, on leaders and followers alike. Its times are only in
// memory, so the wait for `millrace.tier.roll.ms` begins again after a restart.

import type { Clock } from '../../../base/lib/env.ts'
import { NO_OFFSET } from '../../../base/model/ids.ts'
import type { PartitionLog } from '../../../storage/log/partition-log.ts'

export interface SegmentRollerOptions {
  clock: Clock
  /** The value of `millrace.tier.roll.ms`. */
  rollMs: number
  /** Returns the wall-clock time, but does not follow a jump of the clock. */
  trustedMs: () => number
}

export class SegmentRoller {
  readonly #log: PartitionLog
  readonly #options: SegmentRollerOptions
  /** The base offset of the active segment that the rounds have been watching, and when they first saw it. */
  #watchedBaseOffset = NO_OFFSET
  #watchedSinceMs = 0
  /** The log end offset at the last round that saw this segment. */
  #previousEndOffset = NO_OFFSET

  constructor(log: PartitionLog, options: SegmentRollerOptions) {
    this.#log = log
    this.#options = options
  }

  rollIfDue(urgentUpTo: number): void {
    const { clock, rollMs } = this.#options
    const { active, endOffset, config } = this.#log
    if (active.appendedBytes === 0 || !config.tiering.copies) return

    if (active.baseOffset !== this.#watchedBaseOffset) {
      this.#watchedBaseOffset = active.baseOffset
      this.#watchedSinceMs = clock.nowMs()
      this.#previousEndOffset = NO_OFFSET
    }

    const isIdle = endOffset === this.#previousEndOffset
    const isExpired = isIdle && this.#hasPassedLocalRetention()
    this.#previousEndOffset = endOffset

    if (isExpired || active.baseOffset < urgentUpTo || clock.nowMs() - this.#watchedSinceMs >= rollMs) this.#log.roll()
  }

  #hasPassedLocalRetention(): boolean {
    const { active, config } = this.#log
    const hasTimestamps = active.largestTimestamp >= 0
    return hasTimestamps && this.#options.trustedMs() - active.largestTimestamp > config.tiering.localRetentionMs
  }
}
