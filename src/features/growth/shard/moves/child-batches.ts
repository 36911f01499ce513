// Turns batches of a parent into those of one child's copy. Pure.
//
// A batch keeps its offsets and timestamps, and only the child's keys. It loses its producer, which goes on with
// sequences of its own in the child. In the place of the sequence it has the parent's leader epoch, by which a later
// leader of the child finds out whether the parent has lost records meanwhile.

import type { Crc32c } from '../../../../base/lib/crc32c.ts'
import { viewOf } from '../../../../base/lib/view-of.ts'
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
import { COPIED_PRODUCER_IDS } from '../../model/key-moves.ts'

/** Changes batches that have only the child's keys left, and returns them back to back. */
export function childBatches(batches: readonly Uint8Array[], crc32c: Crc32c): Uint8Array {
  for (const batch of batches) {
    setBatchProducer(viewOf(batch), 0, producerOfCopy(viewOf(batch)), false)
    sealBatch(batch, crc32c)
  }
  return new Uint8Array(Buffer.concat(batches))
}

function producerOfCopy(batch: DataView) {
  const baseSequence = batchLeaderEpoch(batch, 0)
  if (!batchIsTransactional(batch, 0))
    return { producerId: NO_PRODUCER_ID, producerEpoch: NO_PRODUCER_EPOCH, baseSequence }
  const producerId = batchProducerId(batch, 0) + COPIED_PRODUCER_IDS
  return { producerId, producerEpoch: batchProducerEpoch(batch, 0), baseSequence }
}
