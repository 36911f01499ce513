// Moves the offsets of groups back before mirror topics are truncated. Other records will get the truncated offsets,
// and a group that stayed ahead would skip them. `resume --discard` and `reverse` call this file on the command's main
// thread. It covers the committed offsets of consumer groups, and the start offsets of share groups.
//
// Invariant: no group is moved unless all the affected groups are empty. A member has its position in memory, and would
// go on from there.

import type { Cluster } from '../../../client/admin/cluster.ts'
import { listAllGroups } from '../../../client/admin/groups.ts'
import { requireDescribed } from '../../../client/admin/hidden.ts'
import { alterShareOffsets } from '../../../client/admin/share-groups.ts'
import { throwIfError } from '../../../client/client.ts'
import { commitOffsets } from '../../../client/offset-requests.ts'
import type { TopicPartition } from '../../../client/partitions.ts'
import { readGroups } from '../../../services/transfer/offsets.ts'
import type { SavedGroup } from '../../../services/transfer/saved.ts'
import type { Local } from '../service/local.ts'
import { refusal } from './refusal.ts'

/** The map has the highest offset that a group may keep, by topic name and then by partition. */
export type OffsetLimits = ReadonlyMap<string, readonly number[]>

/** A partition with this limit is not truncated, so its offsets are left alone. */
const NO_LIMIT = -1

/** Throws if a group with offsets in a limited partition has members. A dry run checks only that. */
export async function rewindGroups(
  local: Local,
  limits: OffsetLimits,
  { isDryRun }: { readonly isDryRun: boolean },
): Promise<void> {
  // A coordinator leaves the offsets of a hidden topic out, as if no group read it.
  await requireDescribed(local.client, [...limits.keys()], 'moving its groups back')
  const allGroups = await readGroups(local)
  const affectedGroups = allGroups.filter(({ offsets }) => offsets.some((offset) => hasLimit(limits, offset)))
  await requireEmptyGroups(local.cluster, affectedGroups)
  if (isDryRun) return

  for (const group of affectedGroups) await rewindGroup(local.cluster, group, limits)
}

async function requireEmptyGroups(cluster: Cluster, groups: readonly SavedGroup[]): Promise<void> {
  const { listed } = await listAllGroups(cluster, ['Empty'])
  const emptyGroupIds = new Set(listed.map(({ groupId }) => groupId))

  const activeGroups = groups.filter(({ groupId }) => !emptyGroupIds.has(groupId))
  if (activeGroups.length > 0) {
    throw refusal(activeGroups.map(({ groupId }) => `the group ${groupId} has members here: stop them`))
  }
}

async function rewindGroup(cluster: Cluster, group: SavedGroup, limits: OffsetLimits): Promise<void> {
  const { groupId, isShareGroup, offsets } = group
  // An offset below its limit is committed again too. That drops its leader epoch, which a log that is copied anew
  // would no longer have at that offset.
  const resets = offsets
    .filter((committed) => hasLimit(limits, committed))
    .map((committed) => ({ ...committed, newOffset: Math.min(committed.offset, limitOf(limits, committed)) }))

  const coordinator = await cluster.coordinatorOf(groupId)
  const writeOffsets = isShareGroup ? alterShareOffsets : commitOffsets
  const topics = await writeOffsets(coordinator, groupId, resets)

  for (const { partitions } of topics) {
    for (const { errorCode } of partitions) throwIfError(errorCode, `the group ${groupId} cannot be moved back`)
  }
}

function limitOf(limits: OffsetLimits, { topic, partition }: TopicPartition): number {
  return limits.get(topic)?.[partition] ?? NO_LIMIT
}

function hasLimit(limits: OffsetLimits, partition: TopicPartition): boolean {
  return limitOf(limits, partition) >= 0
}
