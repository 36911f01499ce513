// Writes the fields that the leader assigns into a batch's bytes: base offset, leader epoch and timestamp.
import type { Crc32c } from '../../../base/lib/crc32c.ts'
import type { ArenaView } from '../../../base/memory/arena.ts'
import {
  BATCH_CRC_FROM,
  setBatchAttributes,
  setBatchBaseOffset,
  setBatchCrc,
  setBatchLeaderEpoch,
  setBatchMaxTimestamp,
} from '../../../base/wire/record-batch.ts'
import type { Batch } from '../../../storage/log/batch.ts'

/** Base offset and leader epoch lie outside the batch's CRC. */
export function stampOffset({ view }: ArenaView, batch: Batch): void {
  setBatchBaseOffset(view, batch.offset, batch.baseOffset)
  setBatchLeaderEpoch(view, batch.offset, batch.leaderEpoch)
}

/** The CRC covers the maximum timestamp and the timestamp type, so it is computed again. */
export function stampTimestamp({ view, bytes }: ArenaView, batch: Batch, attributes: number, crc32c: Crc32c): void {
  setBatchAttributes(view, batch.offset, attributes)
  setBatchMaxTimestamp(view, batch.offset, batch.maxTimestamp)
  const crc = crc32c(bytes, batch.offset + BATCH_CRC_FROM, batch.length - BATCH_CRC_FROM, 0)
  setBatchCrc(view, batch.offset, crc)
  batch.crc = crc | 0
  if (batch.position === 0) batch.segment.takeFirstBatch(batch)
}
