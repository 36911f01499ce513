// Picks out the partitions for which no urgent goal can have a move, and only counts them. Pure. `Survey` uses it in an
// urgent round, whose plan thus has the few partitions that are in trouble, and still the true counts of all brokers.
//
// A partition is settled if it is not being reassigned, its preferred leader leads, all its replicas are in sync, and
// none of them is on a troubled broker.
import { isReassigned, type PartitionImage } from '../metadata/topics.ts'

export interface Counts {
  replicaCount: number
  leaderCount: number
}

export class SettledPartitions {
  /** By untroubled broker, this counts its share of the settled partitions. */
  readonly counts: ReadonlyMap<number, Counts>

  constructor(untroubledIds: readonly number[]) {
    this.counts = new Map(untroubledIds.map((id) => [id, { replicaCount: 0, leaderCount: 0 }]))
  }

  /** Returns whether the partition is settled, and if so counts it. This runs for every partition of the cluster. */
  tryToCount(state: PartitionImage): boolean {
    const { counts } = this
    const { replicas, isr, leader } = state
    if (leader !== replicas[0] || isr.length < replicas.length || isReassigned(state)) return false
    for (const id of replicas) if (!counts.has(id)) return false

    for (const id of replicas) {
      const ofBroker = counts.get(id)!
      ofBroker.replicaCount++
      if (id === leader) ofBroker.leaderCount++
    }
    return true
  }
}
