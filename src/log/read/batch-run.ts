// Reads whole batches from a segment file, many at a time. For readers of a whole log; fetches use reader.ts.
import type { DiskFile } from '../../lib/env.ts'
import { BATCH_HEADER_BYTES, batchBytes } from '../../wire/record-batch.ts'

/**
 * The batches from `position` on, where one begins, that end by `end` and fit `buffer`: in it, or one that is longer in an
 * array of its own. Rejects when there is no batch.
 */
export async function readBatchRun(
  file: DiskFile,
  position: number,
  end: number,
  buffer: Uint8Array<ArrayBuffer>,
): Promise<Uint8Array<ArrayBuffer>> {
  const left = end - position
  const read = await file.read(buffer.subarray(0, left), position)
  const length = wholeBatches(buffer.subarray(0, read))
  if (length > 0) return buffer.subarray(0, length)
  const firstLength = read < BATCH_HEADER_BYTES ? 0 : batchBytes(new DataView(buffer.buffer, buffer.byteOffset), 0)
  if (firstLength <= buffer.length || firstLength > left) throw new Error(`${file.path}: no batch at ${position}`)
  const batch = new Uint8Array(firstLength)
  if ((await file.read(batch, position)) < firstLength) {
    throw new Error(`${file.path}: ends within the batch at ${position}`)
  }
  return batch
}

/** How many of the bytes are whole batches, as far as lengths say. */
function wholeBatches(bytes: Uint8Array): number {
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength)
  let at = 0
  while (at + BATCH_HEADER_BYTES <= bytes.length) {
    const length = batchBytes(view, at)
    if (length < BATCH_HEADER_BYTES || at + length > bytes.length) break
    at += length
  }
  return at
}
