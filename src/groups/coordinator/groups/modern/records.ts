// The records of consumer, streams and share groups have these keys, framing and types.
import type { Reader } from '../../../../base/wire/reader.ts'
import { Writer } from '../../../../base/wire/writer.ts'
import type { CoordinatorRecord } from '../../contract.ts'
import { copyWritten, openBytes } from '../../record-bytes.ts'
import type { MemberOf, ModernGroup } from './group.ts'

/** The only version of these values. */
export const VERSION = 0

/** Encodes the records of one kind of group. */
export interface GroupFormat<Of extends ModernGroup> {
  epochRecord(group: Of): CoordinatorRecord
  targetEpochRecord(group: Of): CoordinatorRecord
  subscriptionRecord(groupId: string, member: MemberOf<Of>): CoordinatorRecord
  targetRecord(groupId: string, member: MemberOf<Of>): CoordinatorRecord
  currentRecord(groupId: string, member: MemberOf<Of>): CoordinatorRecord
  memberTombstones(groupId: string, memberId: string): CoordinatorRecord[]
}

/** A record that was read. `name` is the rest of its key, and a null value is a tombstone. */
export interface ReadRecord<Part extends string, Value> {
  readonly groupId: string
  readonly part: Part
  readonly name: string
  readonly value: Value | null
}

/** The records that every kind has. */
export type ModernRecord<Of extends ModernGroup> =
  | ReadRecord<'epoch' | 'targetEpoch', Partial<Of['epochs']>>
  | ReadRecord<'subscription' | 'target' | 'current', Partial<MemberOf<Of>>>

const writer = new Writer()

export function openValue(reader: Reader, bytes: Uint8Array): void {
  openBytes(reader, bytes)
  if (reader.readInt16() !== VERSION) reader.fail('unknown record')
}

export function keyOf(type: number, ...names: readonly string[]): Uint8Array {
  writer.rewind()
  writer.writeInt16(type)
  for (const name of names) writer.writeString(name, false)
  return copyWritten(writer)
}

export function recordOf<Value>(
  key: Uint8Array,
  write: (writer: Writer, version: number, value: Value) => void,
  value: Value,
): CoordinatorRecord {
  writer.rewind()
  writer.writeInt16(VERSION)
  write(writer, VERSION, value)
  return { key, value: copyWritten(writer) }
}
