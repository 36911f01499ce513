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

const ADD_ACL = 18
const REMOVE_ACL = 19
/** Both records of an ACL begin with its id. */
const ACL_ID_BYTES = 16

/**
 * The records that Apache Kafka acts on and millrace only keeps, by key. Tokens and credentials apply to SASL
 * listeners, which prevent startup. Quotas never deny access to a record. Kafka 4 itself ignores the migration state.
 * ACLs stop the node: see metadata/protections.ts.
 */
const keptKinds: ReadonlyMap<number, string> = new Map([
  [10, 'delegation tokens'],
  [11, 'SCRAM credentials'],
  [14, 'client quotas'],
  [ADD_ACL, 'access control entries'],
  [REMOVE_ACL, 'access control entries'],
  [21, 'the state of a migration'],
  [22, 'SCRAM credentials'],
  [26, 'delegation tokens'],
])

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

/** Counts the ACLs that these records add and do not remove again. */
export function aclCount(records: readonly KeptRecord[]): number {
  const ids = new Set<string>()
  for (const { key, fields } of records) {
    if (key === ADD_ACL) ids.add(fields.subarray(0, ACL_ID_BYTES).join())
    else if (key === REMOVE_ACL) ids.delete(fields.subarray(0, ACL_ID_BYTES).join())
  }
  return ids.size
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
