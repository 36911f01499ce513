// Writes a record as a line of JSON, which `produce --json` reads. Bytes that are not UTF-8 are {"base64": "…"}. Pure.
import { isUtf8 } from 'node:buffer'
import type { FetchedRecord, RecordHeader } from './records.ts'

type JsonBytes = string | null | { readonly base64: string }

export function recordToJson(topic: string, partition: number, record: FetchedRecord): string {
  const { offset, timestampMs, key, value, headers } = record
  return JSON.stringify({
    topic,
    partition,
    offset,
    timestamp: timestampMs,
    key: bytesToJson(key),
    value: bytesToJson(value),
    ...(headers.length > 0 && { headers: headers.map(headerToJson) }),
  })
}

export function headerToJson({ key, keyBytes, value }: RecordHeader) {
  return { key: keyBytes === undefined ? key : bytesToJson(keyBytes), value: bytesToJson(value) }
}

function bytesToJson(bytes: Uint8Array | null): JsonBytes {
  if (bytes === null) return null
  const buffer = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length)
  return isUtf8(buffer) ? buffer.toString() : { base64: buffer.toString('base64') }
}
