// Reduces batches to the keys of one partition, as compaction would: they keep their offsets, timestamps and producers.
// Pure. It decompresses and compresses, so it runs on a background thread.

import { DecompressedTooLongError } from '../../base/compression/errors.ts'
import { isUndecodable } from '../../base/compression/record-batches.ts'
import type { Crc32c } from '../../base/lib/crc32c.ts'
import { viewOf } from '../../base/lib/view-of.ts'
import type { KeyHash } from '../../base/model/key-hashes.ts'
import { hashOfKey } from '../../base/model/key-hashes.ts'
import { isBatchIntactAt } from '../../base/wire/record-batch.ts'
import { BatchCleaner } from './batch-cleaner.ts'

export interface KeepKeysJob {
  readonly batches: readonly Uint8Array[]
  readonly hash: KeyHash
  readonly partitionCount: number
  readonly partition: number
}

/**
 * Returns copies of the batches that have records left. All markers are among them. A batch that its producer has
 * spoiled has no key that a consumer could read, and must not hold up the copy.
 */
export function withKeysOf({ batches, hash, partitionCount, partition }: KeepKeysJob, crc32c: Crc32c): Uint8Array[] {
  const cleaner = new BatchCleaner({
    filter: (bytes, keyOffset, keyLength) =>
      hashOfKey(hash, bytes, keyOffset, keyLength) % partitionCount === partition,
    // With these rules the cleaner removes nothing else.
    map: { get: () => -1 },
    mappedEndOffset: 0,
    endOffset: 0,
    producers: null,
    aborted: { has: () => false },
    timeMs: 0,
    deleteRetentionMs: null,
    keepsTombstones: true,
    hold: { keeps: () => true },
    crc32c,
  })

  return batches.flatMap((batch) => {
    try {
      const left = cleaner.clean(batch)
      return left === null ? [] : new Uint8Array(left)
    } catch (error) {
      const isSpoiled = isUndecodable(error) && !(error instanceof DecompressedTooLongError)
      if (isSpoiled && isBatchIntactAt(batch, viewOf(batch), 0, batch.length, crc32c)) return []
      throw error
    }
  })
}
