// Joins the answers of a log's policies to the questions that several parts of a shard have. Pure.
import type { KeyDrop } from './key-drop.ts'
import type { PartitionLog } from './partition-log.ts'
import type { ProducerState } from './producers/producer-state.ts'

export function keyDropOf(log: PartitionLog): KeyDrop | null {
  for (const policy of log.policies) {
    const drop = policy.keyDrop?.(log)
    if (drop) return drop
  }
  return null
}

export function formerProducersOf(log: PartitionLog): ProducerState | null {
  for (const policy of log.policies) {
    const producers = policy.formerProducers?.(log)
    if (producers) return producers
  }
  return null
}

export function expiredBefore(log: PartitionLog): number {
  let offset = 0
  for (const policy of log.policies) offset = Math.max(offset, policy.expiredBefore?.(log) ?? 0)
  return offset
}

export function isHiddenProducer({ policies }: PartitionLog, producerId: number): boolean {
  return policies.some((policy) => policy.hidesProducer?.(producerId))
}
