// Estimates how many bytes of a disk are taken by logs that have been deleted, but whose space is not free yet. Pure.
// Unlike the rest of this folder it runs on every broker: `DiskUsage` has one for each log directory.
//
// When a replica has moved away, its files are removed after a delay, and in steps. Until then the file system reports
// the disk as full as before. The planner would conclude that its moves were not enough, and take further replicas.
//
// The estimate needs no list of deleted files. A disk's used bytes are those of live logs plus other bytes. When the
// logs shrink and the other bytes grow at the same time, the smaller of the two changes counts as a deleted log. When
// the other bytes shrink, its space is taken to have been freed.

/**
 * The estimate is dropped this long after the last deletion, because foreign files that grew at the same moment would
 * otherwise be hidden for good. The time was chosen, not measured. It has to outlast the removal of a large log.
 */
const DELETION_MS_MAX = 300_000

export class FreedSpace {
  #lastLogBytes = 0
  #lastOtherBytes = 0
  /** Deleted logs are estimated to take this many bytes. */
  #pendingBytes = 0
  #lastDeletionMs = 0

  /**
   * Returns the bytes that will still be in use when the pending deletions have finished. `usedBytes` comes from the
   * file system, and `logBytes` is the size of the live logs on it.
   */
  measure(usedBytes: number, logBytes: number, nowMs: number): number {
    const otherBytes = usedBytes - logBytes
    const otherIncreaseBytes = otherBytes - this.#lastOtherBytes
    const logDecreaseBytes = Math.max(0, this.#lastLogBytes - logBytes)
    this.#lastLogBytes = logBytes
    this.#lastOtherBytes = otherBytes

    // The change is positive for a new deletion, and negative when space has been freed.
    const changeBytes = Math.min(otherIncreaseBytes, logDecreaseBytes)
    if (changeBytes > 0) this.#lastDeletionMs = nowMs

    const hasExpired = nowMs - this.#lastDeletionMs > DELETION_MS_MAX
    this.#pendingBytes = hasExpired ? 0 : Math.max(0, this.#pendingBytes + changeBytes)
    return usedBytes - this.#pendingBytes
  }
}
