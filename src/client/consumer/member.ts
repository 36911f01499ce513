// The interface that hides from `GroupReading` which group protocol it speaks. `consumer-member.ts` implements it for
// the consumer protocol (KIP-848), and `classic-member.ts` for the classic protocol. This file has only types.
//
// A member only talks to the coordinator, and remembers its answers. It has no timer, and each method makes one
// attempt. `GroupReading` decides when to call it, retries, and starts and stops the partitions.
import type { TopicPartition } from '../partitions.ts'
import type { CoordinatorConnection } from '../routing/coordinator-connection.ts'
import type { Topics } from '../routing/topic-leaders.ts'

export interface MembershipOptions {
  readonly coordinator: CoordinatorConnection
  readonly groupId: string
  /** An instance id makes the member static, so that it keeps its partitions across a restart (KIP-345). */
  readonly instanceId: string | null
  /** This is the subscription. With a pattern, its owner adds and removes topics while the member runs. */
  readonly topics: Topics
  readonly rebalanceTimeoutMs: number
  readonly sessionTimeoutMs?: number | undefined
}

export interface MemberPartition extends TopicPartition {
  /** An assignment of the classic protocol has no topic ids. */
  readonly topicId?: string
}

export interface Member {
  readonly memberId: string
  /** This is the member epoch in the consumer protocol, and the generation in the classic one. */
  readonly epoch: number
  /**
   * The coordinator has last assigned these partitions. Null means that the member has to join, or to join again, and
   * must give up all partitions that it owns.
   */
  readonly assignment: readonly MemberPartition[] | null
  /** The caller should wait this long before it calls `heartbeat` again. */
  readonly heartbeatIntervalMs: number
  /** This is true during a join, which the coordinator may hold until the other members have joined too. */
  readonly isJoining: boolean
  /**
   * Joins the group or keeps the membership alive, and updates the fields above. `owned` has the partitions that the
   * caller has not released yet. Resolves to false if the group has fenced the member, whose partitions may have other
   * owners by now.
   */
  heartbeat(owned: readonly Required<MemberPartition>[]): Promise<boolean>
  /** Resolves to true if `assignment` is complete, so that no further partition is on its way to this member. */
  isSettled(): Promise<boolean>
  /** Leaves the group. A static member's partitions stay reserved for it until its session times out. */
  leave(): Promise<void>
}
