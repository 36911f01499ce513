// Tells whether two copies of a log have the same batch. Pure.
import {
  batchAttributes,
  batchBaseOffset,
  batchCrc,
  batchLastOffset,
  batchRecordCount,
  DELETE_HORIZON,
} from './record-batch.ts'

/**
 * Returns a number by which two copies of a log can tell whether they have the same batch at `offset`. Leader epochs
 * cannot always tell that, because a node that was restored from a backup uses its epochs again.
 *
 * The fingerprint is the batch's CRC, which is the same on all replicas. It is null if the batch does not contain the
 * offset, or if compaction has changed the batch, since each copy is compacted at its own pace.
 */
export function fingerprintOf(header: DataView, offset: number): number | null {
  const baseOffset = batchBaseOffset(header, 0)
  const lastOffset = batchLastOffset(header, 0)
  const containsOffset = baseOffset <= offset && offset <= lastOffset

  const hasAllRecords = batchRecordCount(header, 0) === lastOffset - baseOffset + 1
  const hasDeleteHorizon = (batchAttributes(header, 0) & DELETE_HORIZON) !== 0
  return containsOffset && hasAllRecords && !hasDeleteHorizon ? batchCrc(header, 0) : null
}
