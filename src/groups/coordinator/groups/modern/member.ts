// A member of a group whose coordinator assigns. It is a value, and each of its three parts is one record in the log.

import { LEAVING_EPOCH } from '../../../../base/model/protocol-values.ts'
import { textBytes } from '../../memory.ts'
import { count, has, NO_PARTITIONS, type Partitions, some } from './partitions.ts'

/** These are the numbers in the records of consumer groups. */
export const MemberState = {
  Stable: 0,
  /** The member must give up partitions, and keeps its epoch until it has. */
  Unrevoked: 1,
  /** Others still hold some of the member's target. */
  Unreleased: 2,
} as const

const MEMBER_BYTES = 1536
const TOPIC_BYTES = 320
/** An assigned partition is also in the group's table of owners. */
export const PARTITION_BYTES = 96

/** The members of every kind say this about themselves. */
export interface BaseSubscription {
  readonly instanceId: string | null
  readonly rackId: string | null
  readonly clientId: string
  readonly clientHost: string
  readonly rebalanceTimeoutMs: number
}

export const BLANK_SUBSCRIPTION: BaseSubscription = {
  instanceId: null,
  rackId: null,
  clientId: '',
  clientHost: '',
  rebalanceTimeoutMs: -1,
}

export interface Assignment {
  readonly epoch: number
  readonly previousEpoch: number
  readonly state: number
  readonly assigned: Partitions
  /** These are still the member's own. */
  readonly revoking: Partitions
}

export interface ModernMember<Subscription extends BaseSubscription = BaseSubscription> {
  readonly id: string
  readonly subscription: Subscription
  readonly target: Partitions
  readonly current: Assignment
}

export const NO_ASSIGNMENT: Assignment = {
  epoch: 0,
  previousEpoch: LEAVING_EPOCH,
  state: MemberState.Stable,
  assigned: NO_PARTITIONS,
  revoking: NO_PARTITIONS,
}

export function isReconciled({ current }: ModernMember, targetEpoch: number): boolean {
  return current.state === MemberState.Stable && current.epoch === targetEpoch
}

/** The previous epoch passes after a lost response, if the member owns nothing that it should have given up. */
export function isEpochValid({ current }: ModernMember, epoch: number, owned: Partitions | null): boolean {
  if (epoch === current.epoch) return true
  const ownsOnlyAssigned = owned !== null && !some(owned, (key, partition) => !has(current.assigned, key, partition))
  return epoch < current.epoch && epoch === current.previousEpoch && ownsOnlyAssigned
}

export function fencedMessage({ current }: ModernMember, epoch: number): string {
  return `The member has epoch ${epoch}, and the coordinator knows ${current.epoch}. It must abandon all its partitions and rejoin.`
}

/** Each kind adds the rest of its subscription. */
export function baseBytes({ id, subscription, target, current }: ModernMember): number {
  let bytes = MEMBER_BYTES
  for (const text of [id, subscription.instanceId, subscription.rackId, subscription.clientId]) bytes += textBytes(text)
  for (const partitions of [target, current.assigned, current.revoking])
    bytes += partitions.size * TOPIC_BYTES + count(partitions) * PARTITION_BYTES
  return bytes
}
