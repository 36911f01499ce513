// A consumer group's member, in either protocol. Each method makes one attempt.
import type { TopicPartition } from '../partitions.ts'
import type { CoordinatorConnection } from '../routing/coordinator-connection.ts'
import type { Topics } from '../routing/topic-leaders.ts'

export interface MemberOptions {
  readonly coordinator: CoordinatorConnection
  readonly groupId: string
  /** A static member keeps its partitions across a restart (KIP-345). */
  readonly instanceId: string | null
  readonly topics: Topics
  readonly rebalanceTimeoutMs: number
}

export interface MemberPartition extends TopicPartition {
  /** The classic protocol has no topic ids. */
  readonly topicId?: string
}

export interface Member {
  readonly memberId: string
  /** The member epoch, or the classic protocol's generation. */
  readonly epoch: number
  /** The partitions that it should have. It is null while it may have none, and waits for an assignment. */
  readonly target: readonly MemberPartition[] | null
  /** The time until the next heartbeat. */
  readonly intervalMs: number
  /** A request is waiting for other members. */
  readonly isJoining: boolean
  /** Resolves to false if the group has fenced the member, whose partitions may have other owners by now. */
  heartbeat(owned: readonly Required<MemberPartition>[]): Promise<boolean>
  /** Resolves to whether `target` is all that the group has in store for this member. */
  isSettled(): Promise<boolean>
  leave(): Promise<void>
}
