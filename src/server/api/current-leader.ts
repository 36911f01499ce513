// Tells a client that sent its request to the wrong broker which one leads the partition (KIP-951). The client goes
// there at once, without a Metadata request. Pure.
import type { BrokersImage } from '../../cluster/metadata/brokers.ts'
import type { PartitionImage } from '../../cluster/metadata/topics.ts'

interface CurrentLeader {
  leaderId: number
  leaderEpoch: number
}

interface NodeEndpoint {
  nodeId: number
  host: string
  port: number
  rack: string | null
}

/** The part that Produce and Fetch responses have in common. */
interface NodeEndpoints {
  readonly count: number
  at(index: number): NodeEndpoint
  add(): NodeEndpoint
}

/**
 * The client gets the leader's endpoint on `listenerName`, its own listener. A leader that it cannot reach gets no
 * endpoint.
 */
export function setCurrentLeader(
  partition: { readonly currentLeader: CurrentLeader },
  nodes: NodeEndpoints,
  { leader, leaderEpoch }: PartitionImage,
  brokers: BrokersImage,
  listenerName: string,
): void {
  partition.currentLeader.leaderId = leader
  partition.currentLeader.leaderEpoch = leaderEpoch
  const endPoint = brokers.isAlive(leader) ? brokers.endPoint(leader, listenerName) : undefined
  if (endPoint === undefined) return
  for (let i = 0; i < nodes.count; i++) if (nodes.at(i).nodeId === leader) return
  const node = nodes.add()
  node.nodeId = leader
  node.host = endPoint.host
  node.port = endPoint.port
  node.rack = brokers.get(leader)!.rack
}
