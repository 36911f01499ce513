// JSON with a checksum, for small files in which one flipped bit would otherwise be believed. The checksum is one more
// member, `crc`, so Apache Kafka and earlier releases read such a file, and theirs is read here unchecked.
import { crc32 } from 'node:zlib'

export function checkedJson(value: object): string {
  return JSON.stringify({ ...value, crc: crc32(JSON.stringify(value)) })
}

/**
 * Returns null if the text is missing, is no JSON object, or differs from its checksum. The caller validates the
 * members.
 */
export function parseCheckedJson<Value>(text: string | null): Partial<Value> | null {
  try {
    const parsed = JSON.parse(text ?? '')
    if (typeof parsed !== 'object' || Array.isArray(parsed)) return null
    const { crc, ...value } = parsed
    return crc === undefined || crc === crc32(JSON.stringify(value)) ? value : null
  } catch {
    return null
  }
}
