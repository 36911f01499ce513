// A member of a consumer group. It is a value, and each of its three parts is one record in the log.
import type { ConsumerGroupMemberMetadataValue } from '../../../wire/generated/consumer-group-records.ts'
import { textBytes, VALUE_BYTES } from '../../memory.ts'
import { count, NO_PARTITIONS, type Partitions } from './partitions.ts'

/** These are the numbers in the log. */
export const MemberState = {
  Stable: 0,
  /** The member must give up partitions, and keeps its epoch until it has. */
  Unrevoked: 1,
  /** Others still hold some of the member's target. */
  Unreleased: 2,
} as const

export const LEAVE_EPOCH = -1
/** A static member has left for a while, and its partitions wait for its successor. */
export const STATIC_LEAVE_EPOCH = -2

const MEMBER_BYTES = 1536
const TOPIC_BYTES = 320
/** An assigned partition is also in the group's table of owners. */
const PARTITION_BYTES = 96

export type Subscription = Readonly<ConsumerGroupMemberMetadataValue>

export interface Assignment {
  readonly epoch: number
  readonly previousEpoch: number
  readonly state: number
  readonly assigned: Partitions
  /** These are still the member's own. */
  readonly revoking: Partitions
}

export interface Member {
  readonly id: string
  readonly subscription: Subscription
  readonly target: Partitions
  readonly current: Assignment
}

export function newMember(id: string): Member {
  return {
    id,
    subscription: {
      ...{
        instanceId: null,
        rackId: null,
        clientId: '',
        clientHost: '',
        subscribedTopicNames: [],
        subscribedTopicRegex: '',
      },
      ...{ rebalanceTimeoutMs: -1, serverAssignor: null, classicMemberMetadata: null },
    },
    target: NO_PARTITIONS,
    current: {
      epoch: 0,
      previousEpoch: LEAVE_EPOCH,
      state: MemberState.Stable,
      assigned: NO_PARTITIONS,
      revoking: NO_PARTITIONS,
    },
  }
}

export function isClassic({ subscription }: Member): boolean {
  return subscription.classicMemberMetadata !== null
}

export function isReconciled({ current }: Member, targetEpoch: number): boolean {
  return current.state === MemberState.Stable && current.epoch === targetEpoch
}

export function memberBytes({ id, subscription, target, current }: Member): number {
  const { instanceId, rackId, clientId, subscribedTopicNames, subscribedTopicRegex, classicMemberMetadata } =
    subscription
  let bytes = MEMBER_BYTES
  for (const text of [id, instanceId, rackId, clientId, subscribedTopicRegex]) bytes += textBytes(text)
  for (const name of subscribedTopicNames) bytes += PARTITION_BYTES + textBytes(name)
  for (const { name, metadata } of classicMemberMetadata?.supportedProtocols ?? [])
    bytes += VALUE_BYTES + textBytes(name) + metadata.length
  for (const partitions of [target, current.assigned, current.revoking])
    bytes += partitions.size * TOPIC_BYTES + count(partitions) * PARTITION_BYTES
  return bytes
}
