// The framing of a metadata record: the frame version, the record's key and version, and then its fields.

import {
  METADATA_RECORD_VERSIONS,
  type MetadataRecord,
  readMetadataRecordBody,
  writeMetadataRecordBody,
} from './generated/metadata-records.ts'
import type { Reader } from './reader.ts'
import type { Writer } from './writer.ts'

const FRAME_VERSION = 1

/**
 * No broker can have this id, so no request describes or alters its configs. It must be an integer: a controller of
 * Apache Kafka exits when it replays a broker config with any other name.
 */
export const HIDDEN_BROKER = '-1'
/**
 * Earlier builds stored the hidden configs under this resource. They are read as those of `HIDDEN_BROKER`, so no new
 * snapshot has it.
 */
const FORMER_HIDDEN = { type: 4, name: 'millrace' }

/**
 * The records that Apache Kafka may have written and millrace only keeps, by key. Kafka 4 itself ignores the migration
 * state.
 */
const keptKinds: ReadonlyMap<number, string> = new Map([[21, 'the state of a migration']])

/** Such a record, undecoded. It is preserved, so that a node which acts on it finds it again. */
export interface KeptRecord {
  readonly type: 'KeptRecord'
  readonly key: number
  readonly version: number
  readonly fields: Uint8Array
}

export type AnyMetadataRecord = MetadataRecord | KeptRecord

/** The record's kind, for a log line. */
export function kindOfKept({ key }: KeptRecord): string {
  return keptKinds.get(key) ?? `records of key ${key}`
}

/** Throws a DecodeError for an unknown record, because the state after it would be unknown too. */
export function readMetadataRecord(reader: Reader): AnyMetadataRecord {
  const frameVersion = reader.readUnsignedVarint()
  if (frameVersion !== FRAME_VERSION) reader.fail('unknown record')
  const key = reader.readUnsignedVarint()
  const version = reader.readUnsignedVarint()
  if (keptKinds.has(key)) {
    const length = reader.remaining
    reader.charge(length)
    const at = reader.take(length)
    return { type: 'KeptRecord', key, version, fields: Uint8Array.from(reader.bytes.subarray(at, at + length)) }
  }
  const record = readMetadataRecordBody(reader, key, version)
  if (record === undefined) reader.fail('unknown record')
  if (
    record.type === 'ConfigRecord' &&
    record.resourceType === FORMER_HIDDEN.type &&
    record.resourceName === FORMER_HIDDEN.name
  )
    record.resourceName = HIDDEN_BROKER
  return record
}

export function writeMetadataRecord(writer: Writer, record: AnyMetadataRecord, version?: number): void {
  writer.writeUnsignedVarint(FRAME_VERSION)
  if (record.type === 'KeptRecord') {
    writer.writeUnsignedVarint(record.key)
    writer.writeUnsignedVarint(record.version)
    writer.writeRaw(record.fields)
    return
  }
  const { key } = METADATA_RECORD_VERSIONS[record.type]
  const chosen = version ?? versionOf(record)
  writer.writeUnsignedVarint(key)
  writer.writeUnsignedVarint(chosen)
  writeMetadataRecordBody(writer, chosen, record)
}

/** The oldest version that holds everything in the record. */
function versionOf(record: MetadataRecord): number {
  const { written, maxVersion } = METADATA_RECORD_VERSIONS[record.type]
  return 'cordonedLogDirs' in record && record.cordonedLogDirs !== null ? maxVersion : written
}
