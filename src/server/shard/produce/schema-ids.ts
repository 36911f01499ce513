// Finds the schema ids in a batch of a topic with `confluent.key.schema.validation` or
// `confluent.value.schema.validation`.
//
// Thread: usually a background thread. Stateless.
import { bufferOf } from '../../../base/lib/buffer-of.ts'
import { viewOf } from '../../../base/lib/view-of.ts'
import { RecordCursor } from '../../../base/wire/record-cursor.ts'
import { type RecordPart, SCHEMA_ID_HEADERS, type SchemaId, schemaIdAt } from '../../../base/wire/schema-id.ts'

/** No producer uses this many versions at once. */
const IDS_MAX = 1000
const HEADERS = { key: Buffer.from(SCHEMA_ID_HEADERS.key), value: Buffer.from(SCHEMA_ID_HEADERS.value) }

/** Returns the distinct ids of an uncompressed batch, or null if a key or value that is not null has none. */
export function schemaIdsOf(batch: Uint8Array, part: RecordPart): SchemaId[] | null {
  const bytes = bufferOf(batch)
  const header = HEADERS[part]
  const ids = new Set<SchemaId>()
  let last: SchemaId | null = null
  const cursor = new RecordCursor()
  cursor.reset(bytes, viewOf(bytes), 0, bytes.length)
  while (cursor.next()) {
    let at = part === 'key' ? cursor.keyOffset : cursor.valueOffset
    let length = part === 'key' ? cursor.keyLength : cursor.valueLength
    if (length < 0) continue
    // Deserializers prefer the last such header to the prefix.
    while (cursor.nextHeader()) {
      if (header.compare(bytes, cursor.headerKeyOffset, cursor.headerKeyOffset + cursor.headerKeyLength) !== 0) continue
      at = cursor.headerValueOffset
      length = cursor.headerValueLength
    }
    const id = schemaIdAt(bytes, at, length)
    if (id === null || (id !== last && ids.add(id).size > IDS_MAX)) return null
    last = id
  }
  return [...ids]
}
