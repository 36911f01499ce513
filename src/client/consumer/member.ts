// A consumer group's member, in either protocol. Each method makes one attempt.
import type { TopicPartition } from '../partitions.ts'

export interface Member {
  readonly memberId: string
  /** The member epoch, or the classic protocol's generation. */
  readonly epoch: number
  /** The partitions that it should have. It is null while it may have none, and waits for an assignment. */
  readonly target: readonly TopicPartition[] | null
  /** The time until the next heartbeat. */
  readonly intervalMs: number
  /** A request is waiting for other members. */
  readonly isJoining: boolean
  /** Resolves to false if the group has fenced the member, whose partitions may have other owners by now. */
  heartbeat(owned: readonly TopicPartition[]): Promise<boolean>
  leave(): Promise<void>
}
