// Picks, for one partition, the two brokers between which a replica or the leadership should move. Pure.
//
// The goals for traffic (load-goals.ts) and for counts (counts.ts) both search in this way. They differ in how they
// rank brokers, by load or by count, and in which moves they accept. Nothing here changes the layout.
import { type Broker, type BrokerPair, type BrokerRank, type Layout, type Partition, UNFIT } from './layout.ts'

/** Returns whether the goal wants the move from `source` to `target`. */
export type MoveFilter = (source: Broker, target: Broker) => boolean

/**
 * Picks the replica on the broker of the highest rank that can move, and for it the target of the lowest rank. Among
 * sources of equal rank the later replica wins, so the preferred leader stays. Returns null if no move is accepted.
 */
export function pickReplicaMove<PartitionType extends Partition>(
  layout: Layout<PartitionType>,
  partition: PartitionType,
  rankOf: BrokerRank,
  accepts: MoveFilter,
): BrokerPair | null {
  if (!partition.mayCopy) return null

  let best: BrokerPair | null = null
  for (const source of partition.replicas) {
    if (!source.isOpen) continue
    if (best !== null && rankOf(source) < rankOf(best[0])) continue

    const rankAsTarget = (broker: Broker) => (accepts(source, broker) ? rankOf(broker) : UNFIT)
    const target = layout.rackSafeTargetFor(partition, source, rankAsTarget)
    if (target !== null) best = [source, target]
  }
  return best
}

/** Picks the follower of the lowest rank that can take over from the preferred leader. Returns null if none can. */
export function pickLeaderMove(partition: Partition, rankOf: BrokerRank, accepts: MoveFilter): BrokerPair | null {
  const preferredLeader = partition.replicas[0]
  if (!partition.mayReorder || !preferredLeader?.isOpen) return null

  let best: Broker | null = null
  for (const follower of partition.replicas) {
    if (follower === preferredLeader) continue
    if (!partition.mayBeLedBy(follower) || !accepts(preferredLeader, follower)) continue
    if (best === null || rankOf(follower) < rankOf(best)) best = follower
  }
  return best === null ? null : [preferredLeader, best]
}
