// Saves and restores the committed offsets of consumer groups, and the start offsets of share groups.

import { chunksOf } from '../../base/lib/chunks.ts'
import { groupBy } from '../../base/lib/group-by.ts'
import { forEachLimited } from '../../base/lib/limited.ts'
import { ErrorCode } from '../../base/model/error-codes.ts'
import { LATEST } from '../../base/model/offset-marks.ts'
import { listAllGroups } from '../../client/admin/groups.ts'
import { alterShareOffsets, shareOffsetsAt } from '../../client/admin/share-groups.ts'
import { type Client, RefusedError, throwIfError } from '../../client/client.ts'
import { commitOffsets, fetchOffsets } from '../../client/offset-requests.ts'
import { nameOf } from '../../client/partitions.ts'
import { PER_REQUEST, type Restoring, type Session, whenReady } from './session.ts'
import { type SavedGroup, someOf } from './state.ts'

const AT_ONCE = 16

export async function readGroups({ cluster }: Session): Promise<SavedGroup[]> {
  const { listed, errors } = await listAllGroups(cluster)
  if (errors.length > 0) throw new RefusedError(ErrorCode.CoordinatorNotAvailable, errors[0]!)
  const groups: SavedGroup[] = []
  for (const alike of groupBy(listed, (each) => `${each.coordinator} ${each.groupType}`).values()) {
    const { coordinator, groupType } = alike[0]!
    for (const ids of chunksOf(
      alike.map(({ groupId }) => groupId),
      PER_REQUEST,
    ))
      groups.push(
        ...(await cluster.call(coordinator, (broker) => groupsAt(broker, ids, groupType.toLowerCase() === 'share'))),
      )
  }
  return groups.filter(({ offsets }) => offsets.length > 0)
}

export async function restoreGroups(groups: readonly SavedGroup[], restoring: Restoring): Promise<void> {
  const { report, isDryRun } = restoring
  let count = 0
  await forEachLimited(groups, AT_ONCE, async (group) => {
    try {
      if (isDryRun || (await whenReady(() => restoreGroup(group, restoring)))) count++
    } catch (error) {
      if (!(error instanceof RefusedError)) throw error
      report.errors.push(`the offsets of the group ${group.groupId} are not restored: ${error.message}`)
    }
  })
  if (count > 0) report.done.push(`restored groups: ${count}`)
}

/**
 * An offset beyond its partition's end would skip new records, so it becomes that end. Resolves to false if nothing was
 * to do.
 */
async function restoreGroup(
  { groupId, isShareGroup, offsets }: SavedGroup,
  { cluster, report }: Restoring,
): Promise<boolean> {
  const coordinator = await cluster.coordinatorOf(groupId)
  const present = new Map(
    (await groupsAt(coordinator, [groupId], isShareGroup))[0]!.offsets.map((each) => [nameOf(each), each.offset]),
  )
  const wanted = (await cluster.offsets(offsets, LATEST)).map((end, i) => {
    throwIfError(end.errorCode, `${nameOf(end)} has no end offset`)
    return { ...offsets[i]!, newOffset: Math.min(offsets[i]!.offset, end.offset) }
  })
  const resets = wanted.filter((each) => !present.has(nameOf(each)))
  if (resets.length > 0)
    for (const { name, partitions } of await (isShareGroup ? alterShareOffsets : commitOffsets)(
      coordinator,
      groupId,
      resets,
    ))
      for (const { errorCode } of partitions)
        throwIfError(errorCode, errorCode === ErrorCode.UnknownMemberId ? 'it has members' : name)
  const lowered = resets
    .filter(({ offset, newOffset }) => newOffset < offset)
    .map((each) => `${nameOf(each)} at ${each.newOffset}, not ${each.offset}`)
  const kept = wanted
    .filter((each) => (present.get(nameOf(each)) ?? each.newOffset) !== each.newOffset)
    .map((each) => `${nameOf(each)} at ${present.get(nameOf(each))}, not ${each.newOffset}`)
  if (lowered.length > 0)
    report.warnings.push(`the group ${groupId} had read records that are not restored, and resumes ${someOf(lowered)}`)
  if (kept.length > 0) report.warnings.push(`the group ${groupId} has offsets already, and resumes ${someOf(kept)}`)
  return resets.length > 0
}

async function groupsAt(coordinator: Client, groupIds: string[], isShareGroup: boolean): Promise<SavedGroup[]> {
  const found = await (isShareGroup ? shareOffsetsAt : fetchOffsets)(coordinator, groupIds)
  return found.map(({ groupId, errorCode, offsets: rows }) => {
    const failure = `the offsets of the group ${groupId} cannot be read`
    if (errorCode !== ErrorCode.GroupIdNotFound) throwIfError(errorCode, failure)
    const offsets = rows.flatMap(({ topic, partition, offset, errorCode, ...row }) => {
      if (offset >= 0) return { topic, partition, offset, metadata: ('metadata' in row && row.metadata) || '' }
      throwIfError(errorCode, failure)
      return []
    })
    return { groupId, isShareGroup, offsets }
  })
}
