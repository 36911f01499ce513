// Validates that a batch can follow the previous one: offsets continue, and leader epochs never fall. The CRC covers
// neither.
import { batchBaseOffset, batchLastOffset, batchLeaderEpoch } from '../../base/wire/record-batch.ts'

export class BatchOrder {
  nextOffset: number
  #leaderEpoch = -1
  readonly #leaderEpochMax: number
  readonly #hasGaps: boolean

  /** `hasGaps`: compaction leaves gaps between offsets. */
  constructor(firstOffset: number, leaderEpochMax: number, hasGaps: boolean) {
    this.nextOffset = firstOffset
    this.#leaderEpochMax = leaderEpochMax
    this.#hasGaps = hasGaps
  }

  /** Returns why the batch cannot come next, or null if it can. */
  validate(view: DataView, at: number): string | null {
    const baseOffset = batchBaseOffset(view, at)
    if (baseOffset !== this.nextOffset && !(this.#hasGaps && baseOffset > this.nextOffset)) {
      return `a batch has offset ${baseOffset} instead of ${this.nextOffset}`
    }
    const epoch = batchLeaderEpoch(view, at)
    if (epoch < this.#leaderEpoch || epoch > this.#leaderEpochMax) return `a batch has the leader epoch ${epoch}`
    return batchLastOffset(view, at) < baseOffset ? 'a batch ends before it begins' : null
  }

  take(view: DataView, at: number): void {
    this.nextOffset = batchLastOffset(view, at) + 1
    this.#leaderEpoch = batchLeaderEpoch(view, at)
  }
}
