// Decides whether a node has its full share of the cluster's work again, so that a rolling restart may stop the next
// one.
//
// Pure. It judges this node only: while another node is down, the remaining ones stay ready as long as they have a
// quorum.
import type { MetadataImage } from '../../../cluster/metadata/image.ts'
import type { QuorumDescription } from '../../../cluster/raft/machine/quorum-description.ts'

const PARTITIONS_NAMED_MAX = 5

export interface ReadinessFacts {
  readonly nodeId: number
  readonly isBroker: boolean
  /** The node is a controller that joins the voters by itself. */
  readonly mustVote: boolean
  readonly image: Pick<MetadataImage, 'brokers' | 'topics'>
  /** The image has had all that the quorum has committed. */
  readonly isCurrent: boolean
  readonly quorum: Pick<QuorumDescription, 'isLeaderHeard' | 'isVoter'>
}

/** Returns one line for each reason why a node of a cluster is not ready. */
export function unreadiness({ nodeId, isBroker, mustVote, image, isCurrent, quorum }: ReadinessFacts): string[] {
  // Stale metadata proves nothing about the rest.
  if (!quorum.isLeaderHeard) return ['this node has no contact with an active controller']
  if (!isCurrent) return ['this node has not caught up with the metadata']
  const reasons = mustVote && !quorum.isVoter ? ['this controller has not joined the voters'] : []
  if (!isBroker) return reasons
  const broker = image.brokers.get(nodeId)
  if (broker === undefined || broker.fenced) return [...reasons, 'this broker is fenced']
  if (broker.inControlledShutdown) return [...reasons, 'this broker is shutting down']
  const lagging = partitionsOutOfSync(image, nodeId)
  if (lagging.length === 0) return reasons
  const rest = lagging.length > PARTITIONS_NAMED_MAX ? ` and ${lagging.length - PARTITIONS_NAMED_MAX} more` : ''
  return [...reasons, `this broker is not in the ISR of ${lagging.slice(0, PARTITIONS_NAMED_MAX).join(', ')}${rest}`]
}

/**
 * Two kinds of replicas do not count, because they may stay outside the ISR for ever. One that a reassignment is adding
 * is a spare copy. One whose partition has no leader, and no other replica that could become it, waits for the operator
 * and not for a node.
 */
function partitionsOutOfSync({ topics }: ReadinessFacts['image'], nodeId: number): string[] {
  const names: string[] = []
  for (const { name, partitions } of topics.all()) {
    partitions.forEach(({ leader, replicas, isr, addingReplicas, eligibleLeaderReplicas, lastKnownElr }, index) => {
      if (!replicas.includes(nodeId) || isr.includes(nodeId) || addingReplicas.includes(nodeId)) return
      const candidates = [...isr, ...eligibleLeaderReplicas, ...lastKnownElr]
      if (leader >= 0 || candidates.some((id) => id !== nodeId)) names.push(`${name}-${index}`)
    })
  }
  return names
}
