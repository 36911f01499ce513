// Tracks one log in the checkpoints: which snapshot has its latest row, and whether that row is durable.
//
// Owner: the shard. storage/checkpoint/row-changes.ts and checkpointer.ts report snapshots and checkpoints. The log itself reports a
// truncation, and the first gap between its offsets.

export class CheckpointMarks {
  /** The number of the last snapshot that has the log's row. */
  #snapshot = 0
  #wasTruncated = false
  /** The last snapshot whose row does not say yet that offsets may be missing. */
  #snapshotBeforeSparse = -1
  #rowOffset = 0
  #durableOffset = 0
  #hasRow = false
  #hasSparseRow = false
  /** The row that was taken last is walked, and the log was not truncated since. */
  #isRowWalked = false
  #hasWalkedRow = false
  #logStart = 0

  /** The base offset of the segment in which the last durable row ends. The row knows earlier segments by name only. */
  get durableOffset(): number {
    return this.#durableOffset
  }

  /** A durable checkpoint has a row of the log. */
  get hasRow(): boolean {
    return this.#hasRow
  }

  /** A durable row says that offsets may be missing, so recovery accepts gaps in the log's segments. */
  get hasSparseRow(): boolean {
    return this.#hasSparseRow
  }

  /**
   * Recovery would keep what the log's segments have, by the durable row and by one in flight. With a row from before a truncation it
   * would not: it truncates again, and takes the later batches from the journal.
   */
  get hasWalkedRow(): boolean {
    return this.#hasWalkedRow
  }

  /** The log was truncated since it was opened. */
  get wasTruncated(): boolean {
    return this.#wasTruncated
  }

  /** The log start offset in Kafka's `log-start-offset-checkpoint`, or the one about to be written there; 0 if there is none. */
  get logStart(): number {
    return this.#logStart
  }

  isIn(snapshot: number): boolean {
    return this.#snapshot === snapshot
  }

  /** A snapshot has taken the log's row, which ends in the segment that begins at `segmentBaseOffset`. */
  onRowTaken(snapshot: number, segmentBaseOffset: number, isWalked: boolean): void {
    this.#isRowWalked = isWalked
    this.#hasWalkedRow &&= isWalked
    this.#snapshot = snapshot
    this.#rowOffset = segmentBaseOffset
  }

  /** The row that was taken last is durable. */
  onRowDurable(isSparse: boolean): void {
    this.#hasRow = true
    this.#hasWalkedRow = this.#isRowWalked
    this.#durableOffset = this.#rowOffset
    if (isSparse && this.#snapshot !== this.#snapshotBeforeSparse) this.#hasSparseRow = true
  }

  onSparse(): void {
    this.#snapshotBeforeSparse = this.#snapshot
  }

  /** The log was truncated, and its last segment now begins at `segmentBaseOffset`. */
  onTruncated(segmentBaseOffset: number): void {
    this.#wasTruncated = true
    this.#isRowWalked = this.#hasWalkedRow = false
    this.#rowOffset = Math.min(this.#rowOffset, segmentBaseOffset)
    this.#durableOffset = Math.min(this.#durableOffset, segmentBaseOffset)
  }

  storeLogStart(offset: number): void {
    this.#logStart = offset
  }
}
