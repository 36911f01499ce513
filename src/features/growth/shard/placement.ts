// Judges whether a batch has come to the right partition of a grown topic. Pure.

import { NO_HASH_ID } from '../../../base/model/key-hashes.ts'
import type { OfferedBatch } from '../../../storage/log/log-policy.ts'
import type { PartitionLog } from '../../../storage/log/partition-log.ts'
import type { Growth } from '../model/growth.ts'
import { isClosed, lastStepOf, UNSEALED } from '../model/growth.ts'
import { awaitsCopy } from '../model/key-moves.ts'
import type { ShownGrowth } from './growth-policy.ts'

/**
 * - `right`: every key belongs in the partition.
 * - `taken`: it has strays, which the partition still takes.
 * - `stale`: its producer has placed it by an earlier number of partitions, and the partition takes no strays.
 * - `misplaced`: no number of partitions explains it.
 * - `unknown`: another thread has validated it before the topic had its hash.
 */
export type Placement = 'right' | 'taken' | 'stale' | 'misplaced' | 'unknown'

export function placementOf(log: PartitionLog, batch: OfferedBatch, { growth, acceptsStrays }: ShownGrowth): Placement {
  const { keyHashId } = log.config
  if (keyHashId === NO_HASH_ID) return 'right'
  const { partition } = log.identity
  const { from, to } = lastStepOf(growth)
  const takesStrays = isUnsealed(growth, partition)
  // Before its first growth a topic took any key in any partition.
  const takesAnyKey = acceptsStrays || (takesStrays && growth.steps.length === 1)
  if (batch.keyHashId !== keyHashId) return takesAnyKey ? 'right' : 'unknown'
  if (batch.hasKeysOnlyOf(partition, to)) return 'right'
  if (takesAnyKey || (takesStrays && batch.hasKeysOnlyOf(partition, from))) return 'taken'
  for (const step of growth.steps)
    if (partition < step.from && batch.hasKeysOnlyOf(partition, step.from)) return 'stale'
  return 'misplaced'
}

export function isUnsealed(growth: Growth, partition: number): boolean {
  const { from, cuts } = lastStepOf(growth)
  return partition < from && cuts[partition] === UNSEALED
}

/** A child takes records when its parent has a cut, and it has the copy of a compacted topic's keys. */
export function isOpenChild(growth: Growth, { identity: { partition }, endOffset }: PartitionLog): boolean {
  return !isClosed(growth, partition) && !awaitsCopy(growth, partition, endOffset)
}

/** Returns the partitions that have had the keys of this one before. */
export function ancestorsOf({ steps }: Growth, partition: number): number[] {
  return [...new Set(steps.filter(({ from }) => partition >= from).map(({ from }) => partition % from))]
}
