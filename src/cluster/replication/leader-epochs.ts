// The leader epoch cache: the offset at which each epoch began (KIP-101). It serves OffsetForLeaderEpoch, and finds
// where logs diverge.
//
// Pure. Both columns grow strictly: if several epochs began at the same offset, only the last is kept, because the
// others have no records. On disk it is Kafka's `leader-epoch-checkpoint` text file.

/** An epoch, and the offset after its last record. */
export interface EpochEnd {
  readonly epoch: number
  readonly endOffset: number
}

export class LeaderEpochs {
  readonly #epochs: number[] = []
  readonly #startOffsets: number[] = []
  /** Every append asks for the last epoch, and the array would cost it two cache misses. */
  #latest = -1
  /** The number of entries that are in the file. */
  storedCount = 0
  /**
   * An earlier run left the file correct for a log whose segments end at this offset. It is -1 if that is not known.
   */
  inheritedEndOffset = -1

  /** Builds the cache from (epoch, start offset) pairs. */
  static of(pairs: readonly (readonly [number, number])[]): LeaderEpochs {
    const epochs = new LeaderEpochs()
    for (const [epoch, startOffset] of pairs) epochs.assign(epoch, startOffset)
    return epochs
  }

  static decode(text: string): LeaderEpochs {
    const epochs = new LeaderEpochs()
    for (const line of text.split('\n').slice(2)) {
      const [epoch, startOffset] = line.split(' ').map(Number)
      if (Number.isSafeInteger(epoch) && Number.isSafeInteger(startOffset)) epochs.assign(epoch!, startOffset!)
    }
    return epochs
  }

  get count(): number {
    return this.#epochs.length
  }

  encode(): string {
    const lines = this.#epochs.map((epoch, i) => `${epoch} ${this.#startOffsets[i]}\n`)
    return `0\n${lines.length}\n${lines.join('')}`
  }

  pairs(): [number, number][] {
    return this.#epochs.map((epoch, i) => [epoch, this.#startOffsets[i]!])
  }

  /** The epoch that the record at `offset` was, or will be, written in; -1 if that is not known. */
  at(offset: number): number {
    let low = 0
    let high = this.count
    while (low < high) {
      const middle = (low + high) >>> 1
      if (this.#startOffsets[middle]! <= offset) low = middle + 1
      else high = middle
    }
    return low === 0 ? -1 : this.#epochs[low - 1]!
  }

  /** Returns where this log diverges from one that ends at `offset` with a record of `epoch`; null if it does not. */
  divergence(epoch: number, offset: number, logEndOffset: number): EpochEnd | null {
    if (epoch < 0) return null
    const end = this.endOf(epoch, logEndOffset)
    return end !== undefined && (end.epoch < epoch || end.endOffset < offset) ? end : null
  }

  latest(): number {
    return this.#latest
  }

  /** Where the latest epoch began. */
  get latestStartOffset(): number {
    return this.#startOffsets.at(-1) ?? 0
  }

  /**
   * Records that `epoch` begins at `startOffset`, with a batch or with an election, and returns true if that is new.
   * Epochs that began there or later have no records, and are removed.
   */
  assign(epoch: number, startOffset: number): boolean {
    if (epoch === this.latest()) return false
    this.truncateFrom(startOffset)
    if (epoch <= this.latest()) return false
    this.#latest = epoch
    this.#epochs.push(epoch)
    this.#startOffsets.push(startOffset)
    return true
  }

  /**
   * The log continues after `endOffset` with a batch of `nextEpoch`, perhaps after a gap. Later epochs that began there
   * are removed: this broker led in them, and wrote nothing.
   */
  endAt(endOffset: number, nextEpoch: number): void {
    if (nextEpoch < this.latest()) this.truncateFrom(endOffset)
  }

  /**
   * Corrects the start of a known epoch, as long as it and the epoch before it keep their order. Returns the first
   * offset whose epoch has changed, or -1.
   */
  correctStart(epoch: number, startOffset: number): number {
    const starts = this.#startOffsets
    const index = this.#epochs.indexOf(epoch)
    const isBetween =
      index > 0 && startOffset > starts[index - 1]! && startOffset < (starts[index + 1] ?? startOffset + 1)
    if (!isBetween || startOffset === starts[index]) return -1
    const changedOffset = Math.min(startOffset, starts[index]!)
    starts[index] = startOffset
    this.storedCount = 0
    return changedOffset
  }

  /**
   * Removes the epochs that ended at or before a new log start. The epoch that contains `offset` begins there from now
   * on.
   */
  truncateBefore(offset: number): void {
    let first = 0
    while (first + 1 < this.count && this.#startOffsets[first + 1]! <= offset) first++
    if (this.count === 0 || (first === 0 && this.#startOffsets[0]! >= offset)) return
    this.#epochs.splice(0, first)
    this.#startOffsets.splice(0, first)
    this.#startOffsets[0] = Math.max(this.#startOffsets[0]!, offset)
    this.storedCount = 0
  }

  /** Removes the epochs that begin at or after `offset`. */
  truncateFrom(offset: number): void {
    let count = this.count
    while (count > 0 && this.#startOffsets[count - 1]! >= offset) count--
    if (count === this.count) return
    this.#epochs.length = count
    this.#startOffsets.length = count
    this.#latest = this.#epochs.at(-1) ?? -1
    // The file must be rewritten, even if no entry is left.
    this.storedCount = -1
  }

  /**
   * The largest known epoch not above `epoch`, and where it ended: the start of the next known epoch, or the log's end
   * for the latest. Undefined when nothing that old is known, or `epoch` is above the latest.
   */
  endOf(epoch: number, logEndOffset: number): EpochEnd | undefined {
    if (epoch < 0) return undefined
    if (epoch === this.latest()) return { epoch, endOffset: logEndOffset }
    const next = this.#epochs.findIndex((known) => known > epoch)
    if (next < 0) return undefined
    if (next === 0) return { epoch, endOffset: this.#startOffsets[0]! }
    return { epoch: this.#epochs[next - 1]!, endOffset: this.#startOffsets[next]! }
  }
}
