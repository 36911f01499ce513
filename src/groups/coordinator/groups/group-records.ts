// Encodes and decodes the records of __consumer_offsets. A key begins with an int16 type, and a value with an int16
// version.

import { ZERO_UUID } from '../../../base/model/uuid.ts'
import {
  type GroupMetadataValue,
  readGroupMetadataKey,
  readGroupMetadataValue,
  readOffsetCommitKey,
  readOffsetCommitValue,
  writeGroupMetadataKey,
  writeGroupMetadataValue,
  writeOffsetCommitKey,
  writeOffsetCommitValue,
} from '../../../base/wire/generated/group-records.ts'
import { Reader } from '../../../base/wire/reader.ts'
import { Writer } from '../../../base/wire/writer.ts'
import type { CoordinatorRecord } from '../contract.ts'
import { copyWritten, openBytes } from '../record-bytes.ts'
import type { ClassicGroup } from './classic/group.ts'
import type { GroupMember } from './classic/member.ts'
import type { CommittedOffset, OffsetWrite } from './offsets.ts'

/** Kafka wrote this key before 0.9. It has the same fields as key 1. */
const OLD_OFFSET_COMMIT_KEY = 0
const OFFSET_COMMIT_KEY = 1
const GROUP_METADATA_KEY = 2
/** These are the versions that Kafka 4 writes. Only version 1 can hold an offset's own expiry time. */
const OFFSET_COMMIT_VERSION = 4
const EXPIRING_OFFSET_COMMIT_VERSION = 1
const GROUP_METADATA_VERSION = 3
/** Only this version has tags, which a converted group and a provisional assignment need. */
const TAGGED_GROUP_METADATA_VERSION = 4
const VALUE_VERSION_MAX = 4

export type ReplayedRecord =
  | ({ readonly type: 'offset'; readonly group: string } & OffsetWrite)
  | { readonly type: 'group'; readonly group: string; readonly value: GroupMetadataValue | null }

const reader = new Reader()
const writer = new Writer()

/** Returns undefined for the records of other kinds of groups. Throws a DecodeError for a corrupt record. */
export function readGroupRecord(key: Uint8Array, value: Uint8Array | null): ReplayedRecord | undefined {
  openBytes(reader, key)
  const kind = reader.readInt16()
  switch (kind) {
    case OLD_OFFSET_COMMIT_KEY:
    case OFFSET_COMMIT_KEY: {
      const { group, topic, partition } = readOffsetCommitKey(reader, 0)
      return { type: 'offset', group, topic, partition, value: value && readCommittedOffset(value) }
    }
    case GROUP_METADATA_KEY: {
      const { group } = readGroupMetadataKey(reader, 0)
      return { type: 'group', group, value: value && readGroupMetadataValue(reader, openValue(value)) }
    }
    default:
      return undefined
  }
}

function readCommittedOffset(bytes: Uint8Array): CommittedOffset {
  const value = readOffsetCommitValue(reader, openValue(bytes))
  return {
    offset: value.offset,
    leaderEpoch: value.leaderEpoch,
    metadata: value.metadata,
    commitTimestampMs: value.commitTimestamp,
    expireTimestampMs: value.expireTimestamp,
    isOfKafkaClient: value.isOfKafkaClient,
    topicId: value.topicId,
  }
}

function openValue(bytes: Uint8Array): number {
  openBytes(reader, bytes)
  const version = reader.readInt16()
  if (version < 0 || version > VALUE_VERSION_MAX) reader.fail('unknown record')
  return version
}

export function offsetRecord(group: string, { topic, partition, value }: OffsetWrite): CoordinatorRecord {
  writer.rewind()
  writer.writeInt16(OFFSET_COMMIT_KEY)
  writeOffsetCommitKey(writer, 0, { group, topic, partition })
  const key = copyWritten(writer)
  if (value === null) return { key, value: null }
  const expires = value.expireTimestampMs >= 0
  const version = expires ? EXPIRING_OFFSET_COMMIT_VERSION : OFFSET_COMMIT_VERSION
  writer.rewind()
  writer.writeInt16(version)
  writeOffsetCommitValue(writer, version, {
    offset: value.offset,
    leaderEpoch: value.leaderEpoch,
    metadata: value.metadata,
    commitTimestamp: value.commitTimestampMs,
    expireTimestamp: value.expireTimestampMs,
    isOfKafkaClient: !expires && value.isOfKafkaClient,
    topicId: expires ? ZERO_UUID : value.topicId,
  })
  return { key, value: copyWritten(writer) }
}

/** Encodes the group's current state with the given assignments. */
export function groupRecord(group: ClassicGroup, assignmentOf: (member: GroupMember) => Uint8Array): CoordinatorRecord {
  const key = groupKey(group.id)
  const version = group.isConverted || group.isProvisional ? TAGGED_GROUP_METADATA_VERSION : GROUP_METADATA_VERSION
  writer.rewind()
  writer.writeInt16(version)
  writeGroupMetadataValue(writer, version, {
    protocolType: group.protocolType ?? '',
    generation: group.generation,
    protocol: group.protocolName,
    leader: group.leaderId,
    currentStateTimestamp: group.stateSinceMs,
    members: Array.from(group.members.values(), (member) => ({
      memberId: member.id,
      groupInstanceId: member.instanceId,
      clientId: member.clientId,
      clientHost: member.clientHost,
      rebalanceTimeout: member.rebalanceTimeoutMs,
      sessionTimeout: member.sessionTimeoutMs,
      subscription: member.metadataFor(group.protocolName),
      assignment: assignmentOf(member),
      memberEpoch: member.epoch ?? -1,
    })),
    isProvisional: group.isProvisional,
  })
  return { key, value: copyWritten(writer) }
}

export function groupTombstone(groupId: string): CoordinatorRecord {
  return { key: groupKey(groupId), value: null }
}

function groupKey(group: string): Uint8Array {
  writer.rewind()
  writer.writeInt16(GROUP_METADATA_KEY)
  writeGroupMetadataKey(writer, 0, { group })
  return copyWritten(writer)
}
