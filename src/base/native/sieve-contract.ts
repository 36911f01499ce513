// The part of the native interface that serves compaction: its loop over records, for many batches in one call.
//
// The sieve knows one rule: a later record of the same key supersedes a record. Transactions, tombstones and producers
// are left to storage/cleaner/batch-cleaner.ts. The loop of that file stands in for the sieve, on the same offset map:
// for all batches without the add-on, and otherwise for those that the sieve declines.

/** A key is hashed in blocks of this size, with tables of this many random words: see storage/cleaner/key-hash.ts. */
export const KEY_BLOCK_BYTES = 16
export const KEY_TABLE_WORDS = 2 * KEY_BLOCK_BYTES * 256 * 4
/** A slot of the offset map has four words of a hash, and then a double: see storage/cleaner/offset-map.ts. */
export const MAP_SLOT_WORDS = 6

/** The sieve declines a batch whose decompressed records exceed one of these, which bounds its memory. */
export const SIEVE_BATCH_BYTES_MAX = 16 << 20
export const SIEVE_BATCH_RECORDS_MAX = 1 << 18

/** The doubles of one row of `rows`. */
export const SIFTED_WORDS = 5
/** The number of retained records, or SIEVE_DECLINED, with which the rest of the row means nothing. */
export const SIFTED_RECORD_COUNT = 0
/** This is 1 if a retained record has a null value, and 0 otherwise. */
export const SIFTED_HAS_TOMBSTONE = 1
/** The largest timestamp delta of the retained records. */
export const SIFTED_TIMESTAMP_DELTA_MAX = 2
/** The range of `output` that has the batch's copy. */
export const SIFTED_START = 3
export const SIFTED_END = 4
export const SIEVE_DECLINED = -1

/**
 * `batches` are consecutive batches of a log, and may be any bytes. `tables` and `slots` are those of the offset map.
 *
 * Thread:   the one that created it. No call depends on an earlier one, so several passes may share a sieve.
 * Declined: control batches, malformed or very large ones, codecs that the process lacks, and timestamp deltas of more
 *           than eight bytes. The sieve never reports an error in a batch: the caller's own loop finds that.
 * Errors:   throws TypeError for an argument of the wrong type or size.
 */
export interface RecordSieve {
  /**
   * Requests huge pages for a large map that is still untouched. With small ones nearly every lookup misses the TLB.
   */
  prepareMap(slots: Int32Array): void
  /**
   * Returns how many of the first bytes are whole batches of format v2 with a valid CRC. No other method checks that.
   */
  intactBytes(batches: Uint8Array): number
  /**
   * Maps each key from `dirtyOffset` on to its latest offset, and subtracts the new keys from `freeKeys[0]`, which must
   * be below the number of empty slots. Returns how many bytes it has mapped. It stops before a batch that it declines,
   * or that has more records than there are free keys.
   */
  mapKeys(
    batches: Uint8Array,
    tables: Int32Array,
    slots: Int32Array,
    freeKeys: Float64Array,
    dirtyOffset: number,
  ): number
  /**
   * Fills a row for each batch until `rows` or `output` is full, and returns how many. It retains the records from
   * `mappedEndOffset` on, and those with a key for which the map has no later offset.
   *
   * If a batch retains a tombstone, or some but not all of its records, they are copied to `output` as an uncompressed
   * batch. The copy has the CRC and the largest timestamp of the original.
   */
  sift(
    batches: Uint8Array,
    tables: Int32Array,
    slots: Int32Array,
    mappedEndOffset: number,
    rows: Float64Array,
    output: Uint8Array,
  ): number
}
