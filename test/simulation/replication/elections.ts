// Decides whether a change of a partition may lose committed records. Pure.

import type { PartitionChangeRecord } from '../../../src/base/wire/generated/metadata-records.ts'
import type { PartitionImage } from '../../../src/cluster/metadata/topics.ts'

const RECOVERING = 1

/** How a replica became the leader. */
export interface Election {
  /** The replicas that should have everything that was committed. */
  readonly eligible: readonly number[]
  readonly isUnclean: boolean
}

/** The replicas that should have everything that is committed. Only these can be elected without a loss. */
export function eligibleOf({ isr, eligibleLeaderReplicas }: PartitionImage): readonly number[] {
  return [...isr, ...eligibleLeaderReplicas]
}

/** The replicas that can be elected without a loss. While the ISR is not empty, these are its members. */
export function electableOf({ isr, eligibleLeaderReplicas }: PartitionImage): readonly number[] {
  return isr.length > 0 ? isr : eligibleLeaderReplicas
}

/**
 * A reassignment is cancelled while none of the remaining replicas is in sync. The first of them then counts as in
 * sync, whatever it has. Apache Kafka does the same, and only where the topic allows unclean elections.
 */
export function isForced(before: PartitionImage, record: PartitionChangeRecord): boolean {
  const { addingReplicas: adding, removingReplicas: removing } = before
  const { isr, replicas, addingReplicas, removingReplicas } = record
  if (isr === null || adding.length + removing.length === 0) return false
  const isOver = (addingReplicas ?? adding).length + (removingReplicas ?? removing).length === 0
  const isAdded = (id: number) => adding.includes(id)
  return isOver && before.isr.every(isAdded) && !(replicas ?? before.replicas).some(isAdded)
}

export function isUnclean({ leaderRecoveryState }: PartitionChangeRecord): boolean {
  return leaderRecoveryState === RECOVERING
}
