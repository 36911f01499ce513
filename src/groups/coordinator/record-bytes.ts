// Takes the key or value of a coordinator's record from a writer, and positions a reader at it.
//
// During a load, millions of records lie side by side in a few large buffers, so one view is kept for the whole current
// buffer.
import { decodeBudgetFor, type Reader } from '../../base/wire/reader.ts'
import type { Writer } from '../../base/wire/writer.ts'

/** The size of a tombstone in a batch, without its strings. A character takes at most three bytes. */
export const TOMBSTONE_BYTES = 64
export const CHARACTER_BYTES_MAX = 3

let all = new Uint8Array(0)
let view = new DataView(all.buffer)

/** Small copies share the buffers of Node's pool, since a buffer for each would cost more than encoding the record. */
export function copyWritten(writer: Writer): Uint8Array {
  const { buffer, byteOffset, length } = Buffer.from(writer.written())
  return new Uint8Array(buffer, byteOffset, length)
}

export function openBytes(reader: Reader, { buffer, byteOffset, length }: Uint8Array): void {
  if (buffer !== view.buffer) {
    all = new Uint8Array(buffer as ArrayBuffer)
    view = new DataView(buffer as ArrayBuffer)
  }
  reader.reset(all, view, byteOffset, byteOffset + length, decodeBudgetFor(length))
}
