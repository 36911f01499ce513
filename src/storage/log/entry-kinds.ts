// The kinds of journal entries: an appended batch, or a change to a log. The numbers are part of the format on disk.
export const ENTRY_APPEND = 1
/** Records of the partition before the offset are deleted. */
export const ENTRY_LOG_START = 2
/** The log is truncated to the offset, where the next batch begins. */
export const ENTRY_TRUNCATE = 3
/** Records before the offset are in fsynced segments. Only formats 1 to 4 have it, for logs whose rows are walked. */
export const ENTRY_SYNCED = 4
/** As ENTRY_APPEND, for a batch that compaction has thinned out: offsets are missing before it, or in it. */
export const ENTRY_APPEND_SPARSE = 5
/** A leader epoch begins at the offset, whether or not records follow. */
export const ENTRY_LEADER_EPOCH = 6
/** The log is truncated fully: all earlier entries are void, and it begins empty at the offset. */
export const ENTRY_TRUNCATE_FULLY = 7
/**
 * An eviction follows. The entry changes nothing, but a release that would take the eviction for a deletion rejects the
 * journal.
 */
export const ENTRY_TIERED = 8
/**
 * Commits the records before the offset, which are in fsynced segments. If recovery does not find them there, the log
 * is corrupt.
 */
export const ENTRY_REFERENCE = 9
/**
 * The records before the offset are being written to their segments. Those that recovery finds intact there are
 * committed. A reference follows as soon as they are fsynced.
 */
export const ENTRY_INTENT = 10
export const ENTRY_KIND_MAX = ENTRY_INTENT

export function isBatchEntry(kind: number): boolean {
  return kind === ENTRY_APPEND || kind === ENTRY_APPEND_SPARSE
}
