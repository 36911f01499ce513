// Turns batches of a parent into those of one child's copy. Pure. It runs on the background thread, because it
// decompresses and compresses them.
//
// A batch keeps its offsets and timestamps, and only the child's keys. It loses its producer, which goes on with
// sequences of its own in the child. In the place of the sequence it has the parent's leader epoch, by which a later
// leader of the child finds out whether the parent has lost records meanwhile.

import type { Crc32c } from '../../../../base/lib/crc32c.ts'
import { hashOfKey, type KeyHash } from '../../../../base/model/key-hashes.ts'
import {
  batchIsTransactional,
  batchLeaderEpoch,
  batchProducerEpoch,
  batchProducerId,
  NO_PRODUCER_EPOCH,
  NO_PRODUCER_ID,
  sealBatch,
  setBatchProducer,
} from '../../../../base/wire/record-batch.ts'
import { viewOf } from '../../../../server/shard/share/batch-records.ts'
import { BatchCleaner } from '../../../../storage/cleaner/batch-cleaner.ts'
import { COPIED_PRODUCER_IDS } from '../../model/key-moves.ts'

export interface ChildBatchesJob {
  readonly batches: readonly Uint8Array[]
  readonly hash: KeyHash
  /** The number of partitions after the growth. */
  readonly to: number
  readonly child: number
}

/** Returns the batches back to back. All markers are among them, since only the child knows which ones it needs. */
export function childBatches({ batches, hash, to, child }: ChildBatchesJob, crc32c: Crc32c): Uint8Array {
  const cleaner = new BatchCleaner({
    filter: (bytes, keyOffset, keyLength) => hashOfKey(hash, bytes, keyOffset, keyLength) % to === child,
    // With these rules the cleaner removes nothing else.
    map: { get: () => -1 },
    mappedEndOffset: 0,
    endOffset: 0,
    producers: new Map(),
    aborted: { has: () => false },
    timeMs: 0,
    deleteRetentionMs: null,
    keepsTombstones: true,
    hold: { keeps: () => true },
    crc32c,
  })

  const copies: Uint8Array[] = []
  for (const batch of batches) {
    const left = cleaner.clean(batch)
    if (left === null) continue
    const copy = new Uint8Array(left)
    setBatchProducer(viewOf(copy), 0, producerOfCopy(viewOf(batch)), false)
    sealBatch(copy, crc32c)
    copies.push(copy)
  }
  return new Uint8Array(Buffer.concat(copies))
}

function producerOfCopy(batch: DataView) {
  const baseSequence = batchLeaderEpoch(batch, 0)
  if (!batchIsTransactional(batch, 0))
    return { producerId: NO_PRODUCER_ID, producerEpoch: NO_PRODUCER_EPOCH, baseSequence }
  const producerId = batchProducerId(batch, 0) + COPIED_PRODUCER_IDS
  return { producerId, producerEpoch: batchProducerEpoch(batch, 0), baseSequence }
}
