// Reads the batches of a segment file one after the other, up to the first that is malformed or refused.
import type { DiskFile } from '../../../base/lib/env.ts'
import { BATCH_HEADER_BYTES, BATCH_MAGIC, batchBytes, batchMagic } from '../../../base/wire/record-batch.ts'

const READ_BYTES = 1 << 20

export interface BatchVisitor {
  /** Decides by the batch's header, before memory is allocated for the rest. */
  mayFollow(view: DataView, at: number): boolean
  onBatch(bytes: Uint8Array, view: DataView, at: number): boolean
}

/**
 * Visits the file's batches from `start` on, while lengths are valid and the visitor accepts. Resolves to the end of
 * the last accepted.
 */
export async function forEachBatch(
  file: Pick<DiskFile, 'read'>,
  start: number,
  size: number,
  visitor: BatchVisitor,
): Promise<number> {
  let bytes = new Uint8Array(Math.min(READ_BYTES, Math.max(size - start, BATCH_HEADER_BYTES)))
  let view = new DataView(bytes.buffer)
  let position = start
  while (position + BATCH_HEADER_BYTES <= size) {
    const read = await file.read(bytes.subarray(0, Math.min(bytes.length, size - position)), position)
    let at = 0
    let length = 0
    while (at + BATCH_HEADER_BYTES <= read) {
      length = batchBytes(view, at)
      if (length < BATCH_HEADER_BYTES || position + at + length > size) return position + at
      if (batchMagic(view, at) !== BATCH_MAGIC || !visitor.mayFollow(view, at)) return position + at
      if (at + length > read) break
      if (!visitor.onBatch(bytes.subarray(at, at + length), view, at)) return position + at
      at += length
    }
    if (read < BATCH_HEADER_BYTES) return position
    position += at
    if (at > 0) continue
    // The read has ended early, within the batch.
    if (length <= bytes.length) return position
    // The batch is longer than the buffer.
    bytes = new Uint8Array(length)
    view = new DataView(bytes.buffer)
  }
  return position
}
