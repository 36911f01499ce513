// Encodes and decodes the records of streams groups, which are Apache Kafka's.
//
// Kafka refuses to load a partition whose tombstones come in another order than `memberTombstones` and
// `groupTombstones` give them.
import type { TaskIds, Topology } from '../../../../base/wire/generated/88-streams-group-heartbeat.ts'
import * as values from '../../../../base/wire/generated/streams-group-records.ts'
import { Reader } from '../../../../base/wire/reader.ts'
import type { CoordinatorRecord } from '../../contract.ts'
import { openBytes } from '../../record-bytes.ts'
import type { Assignment } from '../modern/member.ts'
import type { Partitions } from '../modern/partitions.ts'
import { keyOf, type ModernRecord, openValue, type ReadRecord, recordOf, VERSION } from '../modern/records.ts'
import type { Member, StreamsGroup } from './group.ts'
import { ACTIVE, fromLists, toLists } from './tasks.ts'

const EPOCH = 17
const SUBSCRIPTION = 19
const TARGET_EPOCH = 20
const TARGET = 21
const CURRENT = 22
const TOPOLOGY = 23
/** These records number a member's states from 1. */
const FIRST_STATE = 1

export type StreamsRecord = ModernRecord<StreamsGroup> | ReadRecord<'topology', Topology>

const reader = new Reader()

/** Returns undefined for a record of another kind. Throws a DecodeError for a corrupt one. */
export function readStreamsRecord(key: Uint8Array, bytes: Uint8Array | null): StreamsRecord | undefined {
  openBytes(reader, key)
  const type = reader.readInt16()
  if (type !== EPOCH && (type < SUBSCRIPTION || type > TOPOLOGY)) return undefined
  const groupId = reader.readString(false)
  const named = { groupId, name: [SUBSCRIPTION, TARGET, CURRENT].includes(type) ? reader.readString(false) : '' }
  const read = <Value>(of: (reader: Reader, version: number) => Value) => {
    if (bytes !== null) openValue(reader, bytes)
    return bytes && of(reader, VERSION)
  }
  switch (type) {
    case EPOCH:
      return { ...named, part: 'epoch', value: read(values.readStreamsGroupMetadataValue) }
    case TARGET_EPOCH: {
      const value = read(values.readStreamsGroupTargetAssignmentMetadataValue)
      return {
        ...named,
        part: 'targetEpoch',
        value: value && { targetEpoch: value.assignmentEpoch, targetTimestamp: value.assignmentTimestamp },
      }
    }
    case SUBSCRIPTION: {
      const subscription = read(values.readStreamsGroupMemberMetadataValue)
      return { ...named, part: 'subscription', value: subscription && { subscription } }
    }
    case TARGET: {
      const value = read(values.readStreamsGroupTargetAssignmentMemberValue)
      return { ...named, part: 'target', value: value && { target: fromLists(value) } }
    }
    case CURRENT: {
      const value = read(values.readStreamsGroupCurrentMemberAssignmentValue)
      return { ...named, part: 'current', value: value && { current: assignmentOf(value) } }
    }
    default:
      return { ...named, part: 'topology', value: read(values.readStreamsGroupTopologyValue) }
  }
}

function assignmentOf(value: values.StreamsGroupCurrentMemberAssignmentValue): Assignment {
  const { memberEpoch: epoch, previousMemberEpoch: previousEpoch } = value
  const sinceEpochOf = ({ assignmentEpochs }: values.HeldTasks, i: number) => assignmentEpochs?.[i] ?? epoch
  const pending = {
    activeTasks: value.activeTasksPendingRevocation,
    standbyTasks: value.standbyTasksPendingRevocation,
    warmupTasks: value.warmupTasksPendingRevocation,
  }
  return {
    epoch,
    previousEpoch,
    state: value.state - FIRST_STATE,
    assigned: fromLists(value, sinceEpochOf),
    revoking: fromLists(pending, sinceEpochOf),
  }
}

export function topologyRecord(groupId: string, topology: Topology): CoordinatorRecord {
  return recordOf(keyOf(TOPOLOGY, groupId), values.writeStreamsGroupTopologyValue, topology)
}

export function epochRecord({ id, epochs }: StreamsGroup): CoordinatorRecord {
  return recordOf(keyOf(EPOCH, id), values.writeStreamsGroupMetadataValue, epochs)
}

export function targetEpochRecord({ id, epochs }: StreamsGroup): CoordinatorRecord {
  const value = { assignmentEpoch: epochs.targetEpoch, assignmentTimestamp: epochs.targetTimestamp }
  return recordOf(keyOf(TARGET_EPOCH, id), values.writeStreamsGroupTargetAssignmentMetadataValue, value)
}

export function subscriptionRecord(groupId: string, { id, subscription }: Member): CoordinatorRecord {
  return recordOf(keyOf(SUBSCRIPTION, groupId, id), values.writeStreamsGroupMemberMetadataValue, subscription)
}

export function targetRecord(groupId: string, { id, target }: Member): CoordinatorRecord {
  return recordOf(keyOf(TARGET, groupId, id), values.writeStreamsGroupTargetAssignmentMemberValue, toLists(target))
}

export function currentRecord(groupId: string, { id, current }: Member): CoordinatorRecord {
  const pending = held(current.revoking)
  return recordOf(keyOf(CURRENT, groupId, id), values.writeStreamsGroupCurrentMemberAssignmentValue, {
    memberEpoch: current.epoch,
    previousMemberEpoch: current.previousEpoch,
    state: current.state + FIRST_STATE,
    ...held(current.assigned),
    activeTasksPendingRevocation: pending.activeTasks,
    standbyTasksPendingRevocation: pending.standbyTasks,
    warmupTasksPendingRevocation: pending.warmupTasks,
  })
}

/** Only active tasks have epochs, since only they commit offsets. */
function held(all: Partitions) {
  const { activeTasks, standbyTasks, warmupTasks } = toLists(all)
  const withoutEpochs = (tasks: TaskIds) => ({ ...tasks, assignmentEpochs: [] })
  return {
    activeTasks: activeTasks.map((tasks) => ({
      ...tasks,
      assignmentEpochs: tasks.partitions.map((partition) => all.get(ACTIVE + tasks.subtopologyId)!.get(partition)!),
    })),
    standbyTasks: standbyTasks.map(withoutEpochs),
    warmupTasks: warmupTasks.map(withoutEpochs),
  }
}

export function memberTombstones(groupId: string, memberId: string): CoordinatorRecord[] {
  return [CURRENT, TARGET, SUBSCRIPTION].map((type) => ({ key: keyOf(type, groupId, memberId), value: null }))
}

export function groupTombstones({ id, members }: StreamsGroup): CoordinatorRecord[] {
  const ofGroup = [TARGET_EPOCH, EPOCH, TOPOLOGY].map((type) => ({ key: keyOf(type, id), value: null }))
  return [...members.keys()].flatMap((memberId) => memberTombstones(id, memberId)).concat(ofGroup)
}
