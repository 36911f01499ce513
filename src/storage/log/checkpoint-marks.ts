// Tracks one log in the checkpoints: which snapshot has its latest row, and whether that row is durable.
//
// Owner: the shard. storage/shard-storage/checkpoint/row-changes.ts and checkpointer.ts report snapshots and
// checkpoints. The log itself reports a truncation, and the first gap between its offsets.

export const MOVE_COUNTS = 1 << 16

export class CheckpointMarks {
  /** The number of the last snapshot that has the log's row. */
  #snapshot = 0
  /** The last snapshot whose row does not say yet that offsets may be missing. */
  #snapshotBeforeSparse = -1
  #rowOffset = 0
  #durableOffset = 0
  /** A row was taken, and the log was not truncated since. The second field says the same of the durable row. */
  #isTakenRowValid = false
  #hasValidRow = false
  #isRowRequested = false
  #hasSparseRow = false
  /** The row that was taken last is walked, and the log was not truncated since. */
  #isRowWalked = false
  #hasWalkedRow = false
  #logStart = 0
  /**
   * Rows list no sizes for the segments before this offset, because their files are about to be replaced. Recovery
   * would take the new files for damage. Call `PartitionLog.beforeRowChange` before a change.
   */
  listedFrom = 0
  /** The number of times that the log has changed its shard in this run, modulo `MOVE_COUNTS`. */
  moveCount = 0
  /** Recovery may need a journal entry that truncates or voids the partition. */
  isTruncatedInJournal = false

  /** The base offset of the segment in which the last durable row ends. The row knows earlier segments by name only. */
  get durableOffset(): number {
    return this.#durableOffset
  }

  /** A durable row says that offsets may be missing, so recovery accepts gaps in the log's segments. */
  get hasSparseRow(): boolean {
    return this.#hasSparseRow
  }

  /** Recovery would keep all intact batches of the log's segments, by the durable row and by one in flight. */
  get hasWalkedRow(): boolean {
    return this.#hasWalkedRow
  }

  /**
   * The log start offset in Kafka's `log-start-offset-checkpoint`, or the one about to be written there; 0 if there is
   * none.
   */
  get logStart(): number {
    return this.#logStart
  }

  /**
   * Whether recovery could walk the log's segments from its durable row on. With a row from before a truncation it
   * would truncate them again, and with one from before the first gap it would stop there.
   */
  isRowCurrent(isSparse: boolean): boolean {
    return this.#hasValidRow && this.#hasSparseRow === isSparse
  }

  /** Notes that the log needs a new row. Returns false if that is known already. */
  requestRow(): boolean {
    if (this.#isRowRequested) return false
    this.#isRowRequested = true
    return true
  }

  isIn(snapshot: number): boolean {
    return this.#snapshot === snapshot
  }

  /** A snapshot has taken the log's row, which ends in the segment that begins at `segmentBaseOffset`. */
  onRowTaken(snapshot: number, segmentBaseOffset: number, isWalked: boolean): void {
    this.#isTakenRowValid = true
    this.#isRowWalked = isWalked
    this.#hasWalkedRow &&= isWalked
    this.#snapshot = snapshot
    this.#rowOffset = segmentBaseOffset
  }

  /** The row that was taken last is durable. */
  onRowDurable(isSparse: boolean): void {
    this.#hasValidRow = this.#isTakenRowValid
    this.#isRowRequested = false
    this.#hasWalkedRow = this.#isRowWalked
    this.#durableOffset = this.#rowOffset
    if (isSparse && this.#snapshot !== this.#snapshotBeforeSparse) this.#hasSparseRow = true
  }

  onSparse(): void {
    this.#snapshotBeforeSparse = this.#snapshot
  }

  /** The log was truncated, and its last segment now begins at `segmentBaseOffset`. */
  onTruncated(segmentBaseOffset: number): void {
    this.isTruncatedInJournal = true
    this.#isTakenRowValid = false
    this.#hasValidRow = false
    this.#isRowWalked = false
    this.#hasWalkedRow = false
    this.#rowOffset = Math.min(this.#rowOffset, segmentBaseOffset)
    this.#durableOffset = Math.min(this.#durableOffset, segmentBaseOffset)
  }

  storeLogStart(offset: number): void {
    this.#logStart = offset
  }
}
