// Tells recovery whether a batch in the journal was removed by a truncation that comes later in the journal.
//
// Recovery reads the journals twice. The first pass collects each log's truncations (journal-entries.ts). The second
// appends the batches (recovery/replay.ts). It skips those that are truncated later, so it never has to undo an append.
//
// Pure. One object follows one log through one reading of the journals.

export class PendingTruncations {
  /** For each truncation, the lowest offset among it and all later ones. */
  readonly #lowestOffsets: number[]
  /** The number of truncations that the second pass has reached. */
  #passedCount = 0

  /** `truncationOffsets` has the offset of each truncation, in the journal's order. */
  constructor(truncationOffsets: readonly number[]) {
    const lowestOffsets = [...truncationOffsets]
    for (let i = lowestOffsets.length - 2; i >= 0; i--) {
      lowestOffsets[i] = Math.min(lowestOffsets[i]!, lowestOffsets[i + 1]!)
    }
    this.#lowestOffsets = lowestOffsets
  }

  /** Called when the second pass reaches the log's next truncation. */
  pass(): void {
    this.#passedCount++
  }

  /** Returns whether a truncation that is still to come removes the batch at `baseOffset`. */
  isTruncated(baseOffset: number): boolean {
    const hasTruncationsLeft = this.#passedCount < this.#lowestOffsets.length
    return hasTruncationsLeft && baseOffset >= this.#lowestOffsets[this.#passedCount]!
  }
}
