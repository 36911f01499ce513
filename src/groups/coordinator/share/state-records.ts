// Encodes and decodes the records of __share_group_state, in Apache Kafka's format.
import {
  readShareSnapshotKey,
  readShareSnapshotValue,
  readShareUpdateValue,
  type ShareSnapshotValue,
  type ShareUpdateValue,
  writeShareSnapshotKey,
  writeShareSnapshotValue,
  writeShareUpdateValue,
} from '../../../base/wire/generated/share-state-records.ts'
import { Reader } from '../../../base/wire/reader.ts'
import { Writer } from '../../../base/wire/writer.ts'
import { copyWritten, openBytes } from '../record-bytes.ts'
import type { SharePartitionKey } from './state-apis.ts'

export const SNAPSHOT_KEY = 0
export const UPDATE_KEY = 1
const VERSION = 0
/** The encoded size of a range, and what a retry time adds. */
export const RANGE_BYTES = 20
export const RETRY_BYTES = 11
/** The most that a snapshot or an update in a batch of its own takes beside its key and its ranges. */
export const SNAPSHOT_BYTES = 160

export type ReplayedRecord =
  | { readonly type: 'snapshot'; readonly key: SharePartitionKey; readonly value: ShareSnapshotValue }
  | { readonly type: 'update'; readonly key: SharePartitionKey; readonly value: ShareUpdateValue }
  | { readonly type: 'tombstone'; readonly key: SharePartitionKey }

const reader = new Reader()
const writer = new Writer()

/** Returns undefined for a record of a later Kafka version. Throws a DecodeError for a corrupt record. */
export function readRecord(keyBytes: Uint8Array, value: Uint8Array | null): ReplayedRecord | undefined {
  openBytes(reader, keyBytes)
  const type = reader.readInt16()
  if (type !== SNAPSHOT_KEY && type !== UPDATE_KEY) return undefined
  const key = readShareSnapshotKey(reader, VERSION)
  if (value === null) return type === SNAPSHOT_KEY ? { type: 'tombstone', key } : undefined
  openBytes(reader, value)
  if (reader.readInt16() !== VERSION) return undefined
  if (type === SNAPSHOT_KEY) return { type: 'snapshot', key, value: readShareSnapshotValue(reader, VERSION) }
  return { type: 'update', key, value: readShareUpdateValue(reader, VERSION) }
}

export function encodeKey(type: typeof SNAPSHOT_KEY | typeof UPDATE_KEY, key: SharePartitionKey): Uint8Array {
  return encode(type, writeShareSnapshotKey, key)
}

export function encodeSnapshot(value: ShareSnapshotValue): Uint8Array {
  return encode(VERSION, writeShareSnapshotValue, value)
}

export function encodeUpdate(value: ShareUpdateValue): Uint8Array {
  return encode(VERSION, writeShareUpdateValue, value)
}

function encode<Value>(
  prefix: number,
  write: (writer: Writer, version: number, value: Value) => void,
  value: Value,
): Uint8Array {
  writer.rewind()
  writer.writeInt16(prefix)
  write(writer, VERSION, value)
  return copyWritten(writer)
}
