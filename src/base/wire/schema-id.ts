// The schema id that Confluent's serializers put before a key or a value, or into a header. Pure.
//
//   0, and the id in 4 bytes      1, and the guid in 16 bytes      For Protobuf, the positions of the message follow.
import { bufferOf } from '../lib/buffer-of.ts'
import { RecordCursor } from './record-cursor.ts'

/** An id, or a guid. */
export type SchemaId = number | string
export type RecordPart = 'key' | 'value'

export const SCHEMA_ID_HEADERS = { key: '__key_schema_id', value: '__value_schema_id' } as const
const ID_BYTES = 5
const GUID_BYTES = 17

/** Returns null if the bytes do not begin with one. */
export function schemaIdAt(bytes: Buffer, at: number, length: number): SchemaId | null {
  if (bytes[at] === 0 && length >= ID_BYTES) return bytes.readInt32BE(at + 1)
  return bytes[at] === 1 && length >= GUID_BYTES ? guidText(bytes.toString('hex', at + 1, at + GUID_BYTES)) : null
}

export type WithHeaders = Readonly<Record<RecordPart, Uint8Array | null>> & {
  readonly headers: readonly { readonly key: string; readonly value: Uint8Array | null }[]
}

/** Returns a key or a value that begins with its id, also if a header has that, or null if it has none. */
export function withItsSchemaId(record: WithHeaders, part: RecordPart): Buffer | null {
  const bytes = record[part]
  if (bytes === null) return null
  const { headers } = record
  const header = headers.length === 0 ? null : headers.findLast(({ key }) => key === SCHEMA_ID_HEADERS[part])?.value
  const whole = header ? Buffer.concat([header, bytes]) : bufferOf(bytes)
  const id = schemaIdAt(whole, 0, (header ?? bytes).length)
  // A small 64-bit integer looks like the id 0.
  return id === null || (typeof id === 'number' && id <= 0) ? null : whole
}

/** Returns the id of a key or a value with the bytes behind it, or null if it has none. */
export function schemaIdOf(record: WithHeaders, part: RecordPart): { id: SchemaId; payload: Buffer } | null {
  const whole = withItsSchemaId(record, part)
  if (whole === null) return null
  const id = schemaIdAt(whole, 0, whole.length)!
  return { id, payload: whole.subarray(schemaIdBytes(id)) }
}

/** Returns false only if no record of the uncompressed batch has one. */
export function hasSchemaId(batch: Buffer): boolean {
  const cursor = new RecordCursor()
  cursor.reset(batch, new DataView(batch.buffer, batch.byteOffset, batch.length), 0, batch.length)
  while (cursor.next()) {
    if (
      schemaIdAt(batch, cursor.keyOffset, cursor.keyLength) ||
      schemaIdAt(batch, cursor.valueOffset, cursor.valueLength)
    )
      return true
  }
  return batch.includes('_schema_id')
}

export function schemaIdBytes(id: SchemaId): number {
  return typeof id === 'number' ? ID_BYTES : GUID_BYTES
}

export function guidText(hex: string): string {
  return [hex.slice(0, 8), hex.slice(8, 12), hex.slice(12, 16), hex.slice(16, 20), hex.slice(20)].join('-')
}
