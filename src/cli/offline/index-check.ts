// Whether the index files of a sealed segment say what its batches say: fed with the batches in order.
//
// An index that is missing, or ends early, is none that lies: it is made again when it is needed.
import type { OffsetIndex } from '../../log/segment/offset-index.ts'
import type { BatchMeasures } from '../../log/segment/segment.ts'
import type { TimeIndex } from '../../log/segment/time-index.ts'

export class IndexCheck {
  readonly #baseOffset: number
  readonly #offsets: OffsetIndex
  readonly #times: TimeIndex
  /** Entries that were held against a batch. */
  #offsetEntries = 0
  #timeEntries = 0
  #largestTimestamp = -1
  /** The first one found. */
  fault: string | null = null

  constructor(baseOffset: number, offsets: OffsetIndex, times: TimeIndex) {
    this.#baseOffset = baseOffset
    this.#offsets = offsets
    this.#times = times
  }

  onBatch(position: number, lastOffset: number, { maxTimestamp }: BatchMeasures): void {
    const relativeOffset = lastOffset - this.#baseOffset
    this.#checkOffsets(position, relativeOffset)
    this.#largestTimestamp = Math.max(this.#largestTimestamp, maxTimestamp)
    this.#checkTimes(relativeOffset)
  }

  /** After the last batch, which ends at `bytes`. */
  end(bytes: number): void {
    if (this.#offsetEntries < this.#offsets.count) {
      this.#fail(`the offset index points to byte ${this.#offsets.positionAt(this.#offsetEntries)} of ${bytes}`)
    }
    if (this.#timeEntries < this.#times.count) this.#fail('the time index has entries past the last batch')
  }

  /** An entry points to a batch's start, and leaves out none that holds its offset, or a later one. */
  #checkOffsets(position: number, relativeOffset: number): void {
    if (this.#offsetEntries === this.#offsets.count) return
    const indexed = this.#offsets.positionAt(this.#offsetEntries)
    if (indexed > position) return
    if (indexed < position) this.#fail(`the offset index points to byte ${indexed}, where no batch begins`)
    else if (this.#offsets.offsetAt(this.#offsetEntries) < relativeOffset) {
      this.#fail(`the offset index has a wrong offset for byte ${indexed}`)
    }
    this.#offsetEntries++
  }

  /** An entry has the largest timestamp up to its offset. */
  #checkTimes(relativeOffset: number): void {
    while (this.#timeEntries < this.#times.count && this.#times.offsetAt(this.#timeEntries) <= relativeOffset) {
      if (this.#times.timestampAt(this.#timeEntries) !== this.#largestTimestamp) {
        const offset = this.#baseOffset + this.#times.offsetAt(this.#timeEntries)
        this.#fail(`the time index has a wrong timestamp for offset ${offset}`)
      }
      this.#timeEntries++
    }
  }

  #fail(fault: string): void {
    this.fault ??= fault
  }
}
