// Encodes and decodes the records of consumer groups, which are Apache Kafka's.
//
// Kafka refuses to load a partition whose tombstones come in another order than `memberTombstones` and
// `groupTombstones` give them.
import * as values from '../../../../base/wire/generated/consumer-group-records.ts'
import { Reader } from '../../../../base/wire/reader.ts'
import type { CoordinatorRecord } from '../../contract.ts'
import { openBytes } from '../../record-bytes.ts'
import type { Assignment } from '../modern/member.ts'
import { fromList, type Partitions, partitionsOf, toList } from '../modern/partitions.ts'
import { keyOf, type ModernRecord, openValue, type ReadRecord, recordOf, VERSION } from '../modern/records.ts'
import type { ConsumerGroup, ResolvedRegex } from './group.ts'
import type { Member } from './member.ts'

const EPOCH = 3
/** Kafka 4.0 stored the subscribed topics under this key. It is only ever deleted. */
const OLD_METADATA = 4
const SUBSCRIPTION = 5
const TARGET_EPOCH = 6
const TARGET = 7
const CURRENT = 8
const REGEX = 16

export type ConsumerRecord = ModernRecord<ConsumerGroup> | ReadRecord<'regex', ResolvedRegex>

const reader = new Reader()

/** Returns undefined for a record of another kind. Throws a DecodeError for a corrupt one. */
export function readConsumerRecord(key: Uint8Array, bytes: Uint8Array | null): ConsumerRecord | undefined {
  openBytes(reader, key)
  const type = reader.readInt16()
  if (type !== REGEX && (type < EPOCH || type > CURRENT || type === OLD_METADATA)) return undefined
  const groupId = reader.readString(false)
  const named = { groupId, name: type === EPOCH || type === TARGET_EPOCH ? '' : reader.readString(false) }
  if (bytes !== null) openValue(reader, bytes)
  switch (type) {
    case EPOCH:
      return { ...named, part: 'epoch', value: bytes && values.readConsumerGroupMetadataValue(reader, VERSION) }
    case TARGET_EPOCH: {
      const read = bytes && values.readConsumerGroupTargetAssignmentMetadataValue(reader, VERSION)
      return {
        ...named,
        part: 'targetEpoch',
        value: read && { targetEpoch: read.assignmentEpoch, targetTimestamp: read.assignmentTimestamp },
      }
    }
    case SUBSCRIPTION: {
      const read = bytes && values.readConsumerGroupMemberMetadataValue(reader, VERSION)
      return {
        ...named,
        part: 'subscription',
        value: read && { subscription: { ...read, subscribedTopicNames: distinct(read.subscribedTopicNames) } },
      }
    }
    case TARGET: {
      const read = bytes && values.readConsumerGroupTargetAssignmentMemberValue(reader, VERSION)
      return { ...named, part: 'target', value: read && { target: fromList(read.topicPartitions) } }
    }
    case CURRENT:
      return { ...named, part: 'current', value: bytes && { current: readAssignment() } }
    default:
      return {
        ...named,
        part: 'regex',
        value: bytes && values.readConsumerGroupRegularExpressionValue(reader, VERSION),
      }
  }
}

/** Subscriptions are kept in this form, so that they can be compared. */
export function distinct(names: readonly string[]): string[] {
  return [...new Set(names)].sort()
}

/** Before KIP-1251 a record had no epoch for each partition. */
function readAssignment(): Assignment {
  const read = values.readConsumerGroupCurrentMemberAssignmentValue(reader, VERSION)
  const { memberEpoch: epoch, previousMemberEpoch: previousEpoch, state } = read
  const held = (list: readonly values.HeldPartitions[]) =>
    partitionsOf(
      list.flatMap(({ topicId, partitions, assignmentEpochs }) =>
        partitions.map((partition, i) => [topicId, partition, assignmentEpochs?.[i] ?? Math.max(epoch, 0)] as const),
      ),
    )
  return {
    epoch,
    previousEpoch,
    state,
    assigned: held(read.assignedPartitions),
    revoking: held(read.partitionsPendingRevocation),
  }
}

export function epochRecord({ id, epochs }: ConsumerGroup): CoordinatorRecord {
  return recordOf(keyOf(EPOCH, id), values.writeConsumerGroupMetadataValue, epochs)
}

export function targetEpochRecord({ id, epochs }: ConsumerGroup): CoordinatorRecord {
  const value = { assignmentEpoch: epochs.targetEpoch, assignmentTimestamp: epochs.targetTimestamp }
  return recordOf(keyOf(TARGET_EPOCH, id), values.writeConsumerGroupTargetAssignmentMetadataValue, value)
}

export function subscriptionRecord(groupId: string, { id, subscription }: Member): CoordinatorRecord {
  return recordOf(keyOf(SUBSCRIPTION, groupId, id), values.writeConsumerGroupMemberMetadataValue, subscription)
}

export function targetRecord(groupId: string, { id, target }: Member): CoordinatorRecord {
  return recordOf(keyOf(TARGET, groupId, id), values.writeConsumerGroupTargetAssignmentMemberValue, {
    topicPartitions: toList(target),
  })
}

export function currentRecord(groupId: string, { id, current }: Member): CoordinatorRecord {
  const held = (topics: Partitions) =>
    Array.from(topics, ([topicId, partitions]) => ({
      topicId,
      partitions: [...partitions.keys()],
      assignmentEpochs: [...partitions.values()],
    }))
  return recordOf(keyOf(CURRENT, groupId, id), values.writeConsumerGroupCurrentMemberAssignmentValue, {
    memberEpoch: current.epoch,
    previousMemberEpoch: current.previousEpoch,
    state: current.state,
    assignedPartitions: held(current.assigned),
    partitionsPendingRevocation: held(current.revoking),
  })
}

export function regexRecord(groupId: string, regex: string, resolved: ResolvedRegex | undefined): CoordinatorRecord {
  const key = keyOf(REGEX, groupId, regex)
  return resolved === undefined
    ? { key, value: null }
    : recordOf(key, values.writeConsumerGroupRegularExpressionValue, resolved)
}

export function groupRecords(group: ConsumerGroup): CoordinatorRecord[] {
  const ofMembers = (record: typeof targetRecord) =>
    Array.from(group.members.values(), (member) => record(group.id, member))
  return [
    ...ofMembers(subscriptionRecord),
    epochRecord(group),
    ...ofMembers(targetRecord),
    targetEpochRecord(group),
    ...ofMembers(currentRecord),
  ]
}

export function memberTombstones(groupId: string, memberId: string): CoordinatorRecord[] {
  return [CURRENT, TARGET, SUBSCRIPTION].map((type) => ({ key: keyOf(type, groupId, memberId), value: null }))
}

export function groupTombstones({ id, members, resolved }: ConsumerGroup): CoordinatorRecord[] {
  const keysOf = (type: number, names: Iterable<string>) => Array.from(names, (name) => keyOf(type, id, name))
  return [
    ...keysOf(CURRENT, members.keys()),
    ...keysOf(TARGET, members.keys()),
    keyOf(TARGET_EPOCH, id),
    ...keysOf(SUBSCRIPTION, members.keys()),
    ...keysOf(REGEX, resolved.keys()),
    keyOf(OLD_METADATA, id),
    keyOf(EPOCH, id),
  ].map((key) => ({ key, value: null }))
}
