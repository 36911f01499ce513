import type { MetadataImage } from '../../../cluster/metadata/image.ts'

/**
 * Whether every partition with this broker in its ISR has another live ISR member, and no leaderless partition waits
 * for this broker.
 */
export function areOthersInSync({ topics, brokers }: MetadataImage, brokerId: number): boolean {
  for (const { partitions } of topics.all()) {
    for (const { leader, isr, eligibleLeaderReplicas, lastKnownElr } of partitions) {
      if (leader < 0 && (eligibleLeaderReplicas.includes(brokerId) || lastKnownElr.includes(brokerId))) return false
      if (isr.includes(brokerId) && !isr.some((id) => id !== brokerId && brokers.isAlive(id))) return false
    }
  }
  return true
}
