// Reads whole batches from a segment file, many at a time, for callers that scan a log. Fetches use reader.ts.
import type { DiskFile } from '../../../base/lib/env.ts'
import { BATCH_HEADER_BYTES, batchBytes } from '../../../base/wire/record-batch.ts'

/**
 * Reads the batches between `position`, where one begins, and `end` that fit `buffer`. A first batch that is longer
 * than `buffer` gets an array of its own. Rejects if there is no batch.
 */
export async function readWholeBatches(
  file: Pick<DiskFile, 'path' | 'read'>,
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

/** Returns how many of the bytes are whole batches, judged by their length fields. */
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
