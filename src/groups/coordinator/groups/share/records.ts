// Encodes and decodes the records of share groups, which are Apache Kafka's.
//
// Kafka refuses to load a partition whose tombstones come in another order than `memberTombstones` and
// `groupTombstones` give them.
import * as values from '../../../../base/wire/generated/share-group-records.ts'
import { Reader } from '../../../../base/wire/reader.ts'
import type { CoordinatorRecord } from '../../contract.ts'
import { openBytes } from '../../record-bytes.ts'
import { distinct } from '../consumer/records.ts'
import { BLANK_SUBSCRIPTION, NO_ASSIGNMENT } from '../modern/member.ts'
import { filter, fromList, has, type Partitions, toList } from '../modern/partitions.ts'
import { keyOf, type ModernRecord, openValue, type ReadRecord, recordOf, VERSION } from '../modern/records.ts'
import type { Member, ShareGroup } from './group.ts'
import type { StateTopics } from './state-topics.ts'
import { listedEnd } from './state-topics.ts'

const SUBSCRIPTION = 10
const EPOCH = 11
const TARGET_EPOCH = 12
const TARGET = 13
const CURRENT = 14
const STATE_TOPICS = 15

export type ShareRecord = ModernRecord<ShareGroup> | ReadRecord<'stateTopics', StateTopics>

const reader = new Reader()

/** Returns undefined for a record of another kind. Throws a DecodeError for a corrupt one. */
export function readShareRecord(key: Uint8Array, bytes: Uint8Array | null): ShareRecord | undefined {
  openBytes(reader, key)
  const type = reader.readInt16()
  if (type < SUBSCRIPTION || type > STATE_TOPICS) return undefined
  const groupId = reader.readString(false)
  const named = { groupId, name: [SUBSCRIPTION, TARGET, CURRENT].includes(type) ? reader.readString(false) : '' }
  if (bytes !== null) openValue(reader, bytes)
  switch (type) {
    case SUBSCRIPTION:
      return { ...named, part: 'subscription', value: bytes && readSubscription() }
    case EPOCH:
      return { ...named, part: 'epoch', value: bytes && values.readShareGroupMetadataValue(reader, VERSION) }
    case TARGET_EPOCH:
      return { ...named, part: 'targetEpoch', value: bytes && readTargetEpoch() }
    case TARGET:
      return { ...named, part: 'target', value: bytes && readTarget() }
    case CURRENT:
      return { ...named, part: 'current', value: bytes && readCurrent() }
    default:
      return { ...named, part: 'stateTopics', value: bytes && readStateTopics() }
  }
}

function readSubscription(): Pick<Member, 'subscription'> {
  const read = values.readShareGroupMemberMetadataValue(reader, VERSION)
  return { subscription: { ...BLANK_SUBSCRIPTION, ...read, subscribedTopicNames: distinct(read.subscribedTopicNames) } }
}

function readTargetEpoch(): Partial<ShareGroup['epochs']> {
  const read = values.readShareGroupTargetAssignmentMetadataValue(reader, VERSION)
  return { targetEpoch: read.assignmentEpoch, targetTimestamp: read.assignmentTimestamp }
}

function readTarget(): Pick<Member, 'target'> {
  return { target: fromList(values.readShareGroupTargetAssignmentMemberValue(reader, VERSION).topicPartitions) }
}

function readCurrent(): Pick<Member, 'current'> {
  const read = values.readShareGroupCurrentMemberAssignmentValue(reader, VERSION)
  const epochs = { epoch: read.memberEpoch, previousEpoch: read.previousMemberEpoch }
  return { current: { ...NO_ASSIGNMENT, ...epochs, assigned: fromList(read.assignedPartitions) } }
}

function readStateTopics(): StateTopics {
  const { initializingTopics, initializedTopics, deletingTopics } = values.readShareGroupStatePartitionMetadataValue(
    reader,
    VERSION,
  )
  const all = [...initializingTopics, ...initializedTopics, ...deletingTopics]
  const initialized = fromList(initializedTopics)
  // Kafka also lists an initialized partition here while its offset is altered.
  const initializing = filter(
    fromList(initializingTopics),
    (topicId, partition) => !has(initialized, topicId, partition),
  )
  const firstAdded = [...initializingTopics, ...initializedTopics].map(
    ({ topicId, firstAdded }) =>
      [topicId, firstAdded < 0 ? listedEnd({ initializing, initialized }, topicId) : firstAdded] as const,
  )
  return {
    firstAdded: new Map(firstAdded),
    initializing,
    initialized,
    deleting: new Set(deletingTopics.map(({ topicId }) => topicId)),
    names: new Map(all.map(({ topicId, topicName }) => [topicId, topicName])),
  }
}

export function epochRecord({ id, epochs }: ShareGroup): CoordinatorRecord {
  return recordOf(keyOf(EPOCH, id), values.writeShareGroupMetadataValue, epochs)
}

export function targetEpochRecord({ id, epochs }: ShareGroup): CoordinatorRecord {
  return recordOf(keyOf(TARGET_EPOCH, id), values.writeShareGroupTargetAssignmentMetadataValue, {
    assignmentEpoch: epochs.targetEpoch,
    assignmentTimestamp: epochs.targetTimestamp,
  })
}

export function subscriptionRecord(groupId: string, { id, subscription }: Member): CoordinatorRecord {
  return recordOf(keyOf(SUBSCRIPTION, groupId, id), values.writeShareGroupMemberMetadataValue, subscription)
}

export function targetRecord(groupId: string, { id, target }: Member): CoordinatorRecord {
  const value = { topicPartitions: toList(target) }
  return recordOf(keyOf(TARGET, groupId, id), values.writeShareGroupTargetAssignmentMemberValue, value)
}

export function currentRecord(groupId: string, { id, current }: Member): CoordinatorRecord {
  return recordOf(keyOf(CURRENT, groupId, id), values.writeShareGroupCurrentMemberAssignmentValue, {
    memberEpoch: current.epoch,
    previousMemberEpoch: current.previousEpoch,
    state: current.state,
    assignedPartitions: toList(current.assigned),
  })
}

export function stateTopicsRecord({ id, stateTopics }: ShareGroup): CoordinatorRecord {
  const { initializing, initialized, deleting, names } = stateTopics
  const named = (all: Partitions) =>
    toList(all).map(({ topicId, partitions }) => {
      const first = stateTopics.firstAdded.get(topicId)!
      const firstAdded = first === listedEnd(stateTopics, topicId) ? -1 : first
      return { topicId, partitions, topicName: names.get(topicId)!, firstAdded }
    })
  return recordOf(keyOf(STATE_TOPICS, id), values.writeShareGroupStatePartitionMetadataValue, {
    initializingTopics: named(initializing),
    initializedTopics: named(initialized),
    deletingTopics: Array.from(deleting, (topicId) => ({ topicId, topicName: names.get(topicId)! })),
  })
}

export function memberTombstones(groupId: string, memberId: string): CoordinatorRecord[] {
  return [CURRENT, TARGET, SUBSCRIPTION].map((type) => ({ key: keyOf(type, groupId, memberId), value: null }))
}

export function groupTombstones({ id, members }: ShareGroup): CoordinatorRecord[] {
  const ofMembers = [...members.keys()].flatMap((memberId) => memberTombstones(id, memberId))
  return [...ofMembers, ...[TARGET_EPOCH, STATE_TOPICS, EPOCH].map((type) => ({ key: keyOf(type, id), value: null }))]
}
