// Resets and deletes the committed offsets of a group, which must not be consuming them.

import { Operation, ResourceType } from '../../base/model/acl.ts'
import { ErrorCode } from '../../base/model/error-codes.ts'
import { NO_EPOCH } from '../../base/model/ids.ts'
import { EARLIEST, LATEST } from '../../base/model/offset-marks.ts'
import { offsetDelete } from '../apis.ts'
import { type Client, RefusedError } from '../client.ts'
import { commitOffsets, isInFuture } from '../offset-requests.ts'
import { nameOf, type TopicChoice, type TopicPartition, topicRows } from '../partitions.ts'
import { type Cluster, chosenPartitions } from './cluster.ts'
import { groupErrorLines, throwIfGroupError } from './errors.ts'
import { ADMIN_FEATURES } from './features.ts'
import { committedOffsetsAt, describeAt } from './groups.ts'
import { deniedAmong } from './own-rights.ts'
import { alterShareOffsets, deleteShareOffsets, shareOffsetsOf } from './share-groups.ts'

/** `timestamp` is a time, or a special value of ListOffsets such as EARLIEST. */
export type NewOffset = { readonly timestamp: number } | { readonly offset: number } | { readonly shift: number }

export interface OffsetReset extends TopicPartition {
  /** It is null if the group has no committed offset. */
  readonly currentOffset: number | null
  readonly newOffset: number
}

/**
 * Changes no offset unless it can plan all, because a repeat would shift the others twice. With `createsShareGroup`, a
 * group that does not exist becomes a share group.
 */
export async function resetOffsets(
  cluster: Cluster,
  groupId: string,
  choices: readonly TopicChoice[],
  to: NewOffset,
  isDryRun: boolean,
  createsShareGroup = false,
) {
  const coordinator = await cluster.coordinatorOf(groupId)
  const { state, errorCode, isShareGroup } = (await describeAt(coordinator, [groupId]))[0]!
  // A group that does not exist is created by its first commit.
  if (errorCode !== ErrorCode.GroupIdNotFound) throwIfGroupError(errorCode)
  if (state !== 'Empty' && state !== 'Dead') {
    const message = `${groupId}: the group is ${state}: its offsets can be reset when all of its members have left`
    throw new RefusedError(ErrorCode.NonEmptyGroup, message)
  }
  if (createsShareGroup && !isShareGroup && state !== 'Dead')
    throw new RefusedError(ErrorCode.GroupIdNotFound, `${groupId}: it is not a share group`)
  const { partitions, errors } = await chosenPartitions(cluster, choices)
  const offsets = isShareGroup
    ? await startOffsetsAt(coordinator, groupId)
    : await committedOffsetsAt(coordinator, groupId)
  const committed = new Map(offsets.map((each) => [nameOf(each), each.offset]))
  const current = partitions.map((each) => ({ ...each, currentOffset: committed.get(nameOf(each)) ?? null }))
  const planned = await planOf(cluster, current, to)
  errors.push(...planned.errors)
  const topics = [...new Set(partitions.map(({ topic }) => topic))]
  // The coordinator would take the offsets of the other topics.
  if (!isDryRun && topics.length > 1)
    for (const topic of await deniedAmong(coordinator, Operation.Read, ResourceType.Topic, topics))
      errors.push(...groupErrorLines(topic, ErrorCode.TopicAuthorizationFailed))
  if (errors.length > 0) {
    if (planned.resets.length > 0)
      errors.push('no offset was changed: to change the others, name only their partitions')
    return { value: { group: groupId, isDryRun, partitions: [] }, errors }
  }
  let { resets } = planned
  if (!isShareGroup)
    for (const feature of ADMIN_FEATURES) await feature.validateReset?.(coordinator, groupId, resets, offsets)
  if (!isDryRun && resets.length > 0) {
    const store = isShareGroup || createsShareGroup ? alterShareOffsets : commitOffsets
    const withEpochs = resets.map((each) => ({ ...each, epoch: planned.epochs.get(nameOf(each)) ?? NO_EPOCH }))
    const failed = failuresIn(await store(coordinator, groupId, withEpochs))
    errors.push(...failed.lines)
    resets = resets.filter((reset) => !failed.names.has(nameOf(reset)))
  }
  return { value: { group: groupId, isDryRun, partitions: resets }, errors }
}

/** A start offset that is unknown must not pass for none, so it throws. */
async function startOffsetsAt(coordinator: Client, groupId: string) {
  const offsets = await shareOffsetsOf(coordinator, groupId)
  for (const { offset, errorCode } of offsets) if (offset < 0) throwIfGroupError(errorCode)
  return offsets.filter(({ offset }) => offset >= 0)
}

export async function deleteOffsets(cluster: Cluster, groupId: string, choices: readonly TopicChoice[]) {
  const coordinator = await cluster.coordinatorOf(groupId)
  if ((await describeAt(coordinator, [groupId]))[0]!.isShareGroup)
    return deleteShareOffsets(coordinator, groupId, choices, false)
  const { partitions, errors } = await chosenPartitions(cluster, choices)
  const { errorCode, topics } = await coordinator.request(offsetDelete, {
    groupId,
    topics: topicRows(partitions, () => ({})),
  })
  if (errorCode !== ErrorCode.None) {
    return { value: null, errors: groupErrorLines(groupId, errorCode) }
  }
  const failed = failuresIn(topics)
  const deleted = partitions.filter((each) => !failed.names.has(nameOf(each)))
  return { value: { group: groupId, deleted }, errors: [...errors, ...failed.lines] }
}

/**
 * Computes the new offsets, clamped to the range from the log start offset to the high watermark. Each gets its
 * leader's epoch, by which a consumer notices that the log was truncated since.
 */
async function planOf(
  cluster: Cluster,
  partitions: readonly Omit<OffsetReset, 'newOffset'>[],
  to: NewOffset,
): Promise<{ resets: OffsetReset[]; epochs: ReadonlyMap<string, number | undefined>; errors: string[] }> {
  const [earliest, latest, timed] = await Promise.all([
    cluster.offsets(partitions, EARLIEST),
    cluster.offsets(partitions, LATEST),
    'timestamp' in to ? cluster.offsets(partitions, to.timestamp) : [],
  ])
  const resets: OffsetReset[] = []
  const errors: string[] = []
  for (const [row, each] of partitions.entries()) {
    const errorCode = earliest[row]!.errorCode || latest[row]!.errorCode || timed[row]?.errorCode || ErrorCode.None
    const end = latest[row]!.offset
    const wanted = wantedOf(to, each.currentOffset, timed[row]?.offset ?? -1, end)
    if (errorCode !== ErrorCode.None) errors.push(...groupErrorLines(nameOf(each), errorCode))
    else if (wanted === null) errors.push(`${nameOf(each)}: there is no committed offset to shift`)
    else if ('timestamp' in to && timed[row]!.offset < 0 && isInFuture(to.timestamp))
      errors.push(`${nameOf(each)}: the time is in the future, and no record has it: reset to the end, or at that time`)
    else resets.push({ ...each, newOffset: Math.max(earliest[row]!.offset, Math.min(wanted, end)) })
  }
  return { resets, epochs: new Map(latest.map((each) => [nameOf(each), each.leaderEpoch])), errors }
}

/** Returns null if there is no committed offset to shift. A time after the last record yields the end offset. */
function wantedOf(to: NewOffset, current: number | null, timed: number, end: number): number | null {
  if ('offset' in to) return to.offset
  if ('shift' in to) return current === null ? null : current + to.shift
  return timed < 0 ? end : timed
}

interface TopicResult {
  readonly name: string
  readonly partitions: readonly { readonly partitionIndex: number; readonly errorCode: number }[]
}

function failuresIn(topics: readonly TopicResult[]): { names: ReadonlySet<string>; lines: string[] } {
  const names = new Set<string>()
  const lines: string[] = []
  let tooManyCount = 0
  for (const { name: topic, partitions } of topics) {
    for (const { partitionIndex: partition, errorCode } of partitions) {
      if (errorCode === ErrorCode.None) continue
      names.add(nameOf({ topic, partition }))
      if (errorCode === ErrorCode.InvalidCommitOffsetSize) tooManyCount++
      else lines.push(...groupErrorLines(nameOf({ topic, partition }), errorCode))
    }
  }
  if (tooManyCount > 0) lines.push(...groupErrorLines(`${tooManyCount} partitions`, ErrorCode.InvalidCommitOffsetSize))
  return { names, lines }
}
