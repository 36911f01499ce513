// Remembers what checkpoints say of one log: which snapshot has its last row, and whether that row is durable.
//
// Owner: the shard. Snapshots (storage/checkpoint/row-changes.ts) and the checkpointer (storage/checkpoint/checkpointer.ts) tell it what they did; the log
// itself tells it of a cut, and of the first gap between its offsets.

export class CheckpointMarks {
  /** The number of the last snapshot that has the log's row. */
  #snapshot = 0
  /** The last snapshot whose row is older than the last cut; -1 if the log was never cut. */
  #snapshotBeforeCut = -1
  /** The last snapshot whose row does not say yet that offsets may be missing. */
  #snapshotBeforeSparse = -1
  #rowOffset = 0
  #durableOffset = 0
  #hasRow = false
  #hasSparseRow = false
  #logStart = 0

  /** The last durable row goes on in the segment with this base offset, and knows the segments before it by name only. */
  get durableOffset(): number {
    return this.#durableOffset
  }

  /** A durable checkpoint has a row of the log. */
  get hasRow(): boolean {
    return this.#hasRow
  }

  /** A durable row says that offsets may be missing, so a start believes the log's segments in spite of gaps. */
  get hasSparseRow(): boolean {
    return this.#hasSparseRow
  }

  /** The last row is older than the last cut: with it, recovery cuts again, and takes what came later from the journal. */
  get isBeforeCut(): boolean {
    return this.#snapshot === this.#snapshotBeforeCut
  }

  /** The log was cut since it was opened. */
  get wasCut(): boolean {
    return this.#snapshotBeforeCut >= 0
  }

  /** The log's start in Kafka's checkpoint of log starts, or the one that is about to be there; 0 if there is none. */
  get logStart(): number {
    return this.#logStart
  }

  isIn(snapshot: number): boolean {
    return this.#snapshot === snapshot
  }

  /** A snapshot has taken the log's row, which goes on in the segment that begins at `segmentBaseOffset`. */
  onRowTaken(snapshot: number, segmentBaseOffset: number): void {
    this.#snapshot = snapshot
    this.#rowOffset = segmentBaseOffset
  }

  /** The row that was taken last is durable. */
  onRowDurable(isSparse: boolean): void {
    this.#hasRow = true
    this.#durableOffset = this.#rowOffset
    if (isSparse && this.#snapshot !== this.#snapshotBeforeSparse) this.#hasSparseRow = true
  }

  onSparse(): void {
    this.#snapshotBeforeSparse = this.#snapshot
  }

  /** The log was cut, and its last segment begins at `segmentBaseOffset` now. */
  onCut(segmentBaseOffset: number): void {
    this.#snapshotBeforeCut = this.#snapshot
    this.#rowOffset = Math.min(this.#rowOffset, segmentBaseOffset)
    this.#durableOffset = Math.min(this.#durableOffset, segmentBaseOffset)
  }

  storeLogStart(offset: number): void {
    this.#logStart = offset
  }
}
