// Chooses the replica that a consumer reads from: one in its own rack, if there is one (KIP-392). Pure.
import type { BrokersImage } from '../../cluster/metadata/brokers.ts'
import type { PartitionImage } from '../../cluster/metadata/topics.ts'

export interface Reader {
  /** Empty if the client sets no client.rack. */
  readonly rackId: string
  readonly listenerName: string
}

/** Returned for the leader. */
export const LEADER = -1

/**
 * Only ISR members qualify, because others may lag for long, and only those with an endpoint on the client's listener.
 * Several replicas in one rack share the partitions.
 */
export function nearestReplica(
  { leader, isr }: PartitionImage,
  partition: number,
  brokers: BrokersImage,
  { rackId, listenerName }: Reader,
): number {
  if (rackId === '' || brokers.get(leader)?.rack === rackId) return LEADER
  for (let i = 0; i < isr.length; i++) {
    const id = isr[(partition + i) % isr.length]!
    const isNear = id !== leader && brokers.get(id)?.rack === rackId
    if (isNear && brokers.isAlive(id) && brokers.endPoint(id, listenerName) !== undefined) return id
  }
  return LEADER
}
