// Counts the records that a truncation takes, and moves groups back so that they skip none of those that replace them.

import { ErrorCode } from '../../../base/model/error-codes.ts'
import type { MirrorState } from '../../../base/model/mirror.ts'
import {
  batchBaseOffset,
  batchIsControl,
  batchLastOffset,
  batchProducerId,
  batchRecordCount,
} from '../../../base/wire/record-batch.ts'
import type { Cluster } from '../../../client/admin/cluster.ts'
import { listAllGroups } from '../../../client/admin/groups.ts'
import { alterShareOffsets } from '../../../client/admin/share-groups.ts'
import { RefusedError, throwIfError } from '../../../client/client.ts'
import { commitOffsets } from '../../../client/offset-requests.ts'
import { nameOf, type TopicPartition } from '../../../client/partitions.ts'
import { fetchRequest } from '../../../client/record-requests.ts'
import { batchesIn } from '../../../client/records.ts'
import { fetchWithinQuota } from '../../../client/within-quota.ts'
import { readGroups } from '../../../services/backup/offsets.ts'
import type { Local } from '../../../services/mirror/local.ts'
import { refusal } from './operation.ts'

export interface Loss extends TopicPartition {
  readonly records: number
  /** Those of them that belong to a transaction that the failover aborted, and lie before the end of the copy. */
  readonly abortedRecords: number
  readonly firstOffset: number
  readonly lastOffset: number
}

/** Reads the partition from `from` on. Markers do not count. Returns null if the promoted site has every record. */
export async function lossOf(
  cluster: Cluster,
  where: TopicPartition,
  from: number,
  end: number,
  { copiedEnds, aborted }: MirrorState,
): Promise<Loss | null> {
  if (from >= end) return null
  const { topic, partition } = where
  const leader = (await cluster.connectToLeaders(topic)).get(partition)
  if (!leader) throw new RefusedError(ErrorCode.LeaderNotAvailable, `${nameOf(where)} cannot be read`)
  const abortedFrom = new Map(
    aborted.flatMap((each) => (each.partition === partition ? [[each.producerId, each.firstOffset]] : [])),
  )
  const loss = { topic, partition, records: 0, abortedRecords: 0, firstOffset: -1, lastOffset: -1 }
  for (let offset = from; offset < end; ) {
    const { bytes, data } = await fetchWithinQuota(
      leader,
      fetchRequest(topic, [[partition, offset]], { maxWaitMs: 10_000 }),
    )
    throwIfError(data.errorCode, `${nameOf(where)} cannot be read`)
    if (data.recordsLength <= 0) throw new RefusedError(ErrorCode.OffsetNotAvailable, `${nameOf(where)} cannot be read`)
    for (const { view } of batchesIn(bytes.subarray(data.recordsOffset, data.recordsOffset + data.recordsLength))) {
      const baseOffset = batchBaseOffset(view, 0)
      const count = batchIsControl(view, 0) ? 0 : batchRecordCount(view, 0)
      offset = batchLastOffset(view, 0) + 1
      const isCopied = offset <= (copiedEnds[partition] ?? 0)
      if (count === 0 || (isCopied && baseOffset < (abortedFrom.get(batchProducerId(view, 0)) ?? offset))) continue
      if (loss.records === 0) loss.firstOffset = baseOffset
      loss.lastOffset = offset - 1
      loss.records += count
      if (isCopied) loss.abortedRecords += count
    }
  }
  return loss.records > 0 ? loss : null
}

export function lossLine(loss: Loss): string {
  const aborted =
    loss.abortedRecords > 0 ? `, ${loss.abortedRecords} of them in transactions that the failover aborted` : ''
  return `${nameOf(loss)}: ${loss.records} records at offsets ${loss.firstOffset} to ${loss.lastOffset}${aborted}`
}

/** `limits` has offsets by topic and partition, with -1 for none. Throws if a group that reads there has members. */
export async function rewindGroups(
  local: Local,
  limits: ReadonlyMap<string, readonly number[]>,
  isTrial: boolean,
): Promise<void> {
  const limitOf = ({ topic, partition }: TopicPartition) => limits.get(topic)?.[partition] ?? -1
  const groups = (await readGroups(local)).filter(({ offsets }) => offsets.some((each) => limitOf(each) >= 0))
  const empty = new Set((await listAllGroups(local.cluster, ['Empty'])).listed.map(({ groupId }) => groupId))
  const active = groups.filter(({ groupId }) => !empty.has(groupId))
  if (active.length > 0) throw refusal(active.map(({ groupId }) => `the group ${groupId} has members here: stop them`))
  for (const { groupId, isShareGroup, offsets } of isTrial ? [] : groups) {
    // Commits that stay lose their leader epochs, because a log that is copied anew has others.
    const resets = offsets
      .filter((each) => limitOf(each) >= 0)
      .map((each) => ({ ...each, newOffset: Math.min(each.offset, limitOf(each)) }))
    const results = await (isShareGroup ? alterShareOffsets : commitOffsets)(
      await local.cluster.coordinatorOf(groupId),
      groupId,
      resets,
    )
    for (const { partitions } of results)
      for (const { errorCode } of partitions) throwIfError(errorCode, `the group ${groupId} cannot be moved back`)
  }
}
