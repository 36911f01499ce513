// Copies committed offsets into this cluster's groups. They carry no leader epoch, because the source's mean nothing here.
//
// Invariants: a copied commit lies within the mirror's committed records. A group with members here is left alone, and so is a
// commit of its own that is ahead.

import { someOf } from '../backup/state.ts'
import type { Cluster } from '../client/admin/cluster.ts'
import type { ViewedTopic } from '../client/admin/mirrors.ts'
import { type Client, throwIfError } from '../client/client.ts'
import { commitOffsets, fetchOffsets } from '../client/offset-requests.ts'
import { nameOf } from '../client/partitions.ts'
import { isTransient, retrying } from '../client/routing/retries.ts'
import { forEachLimited } from '../lib/limited.ts'
import { ErrorCode } from '../model/error-codes.ts'
import type { PartitionReport } from '../model/mirror.ts'
import type { Remarks } from './local.ts'
import { firstLineOf } from './source.ts'
import type { Commit, SourceGroup } from './source-groups.ts'

const AT_ONCE = 8

export class CopiedCommits {
  /** By group and partition: the offsets that are known to be copies. Only those follow a reset backwards. */
  #copied = new Map<string, Map<string, number>>()

  /** `present` is -1 for no commit. Returns the offset that the group should have, which may be that one. */
  offsetFor(theirs: number, present: number, isCopy: boolean, { startOffset, highWatermark }: PartitionReport): number {
    const isKept = present > theirs ? !isCopy : present > highWatermark
    return isKept ? present : Math.max(startOffset, Math.min(theirs, highWatermark))
  }

  async copy(
    groups: readonly SourceGroup[],
    topics: readonly ViewedTopic[],
    cluster: Cluster,
    remarks: Remarks,
  ): Promise<void> {
    const byName = new Map(topics.map((topic) => [topic.name, topic]))
    if (remarks.problems.length === 0)
      this.#copied = new Map(groups.map(({ groupId }) => [groupId, this.#copied.get(groupId) ?? new Map()]))
    await forEachLimited(groups, AT_ONCE, async ({ groupId, commits }) => {
      const wanted = commits.flatMap((commit) => {
        const topic = byName.get(commit.topic)
        const report = topic?.reports[commit.partition]
        const isFinal = topic?.state.phase === 'promoting'
        if (isFinal && !(report?.isVerified && report.highWatermark === topic.state.targets[commit.partition]))
          remarks.problems.push(`the group ${groupId} waits for the last records of ${nameOf(commit)}`)
        return report?.isVerified ? { ...commit, report } : []
      })
      if (wanted.length === 0) return
      const attempt = () =>
        cluster.callGroupCoordinator(groupId, (coordinator) => this.#copyGroup(coordinator, groupId, wanted, remarks))
      // The first commit creates the coordinators.
      await retrying({ timeoutMs: 1000, mayRetry: isTransient }, attempt).catch((error) =>
        remarks.problems.push(`the offsets of the group ${groupId} are not copied: ${firstLineOf(error)}`),
      )
    })
  }

  async #copyGroup(
    coordinator: Client,
    groupId: string,
    wanted: readonly (Commit & { report: PartitionReport })[],
    { notices }: Remarks,
  ) {
    const { errorCode, offsets } = (await fetchOffsets(coordinator, [groupId]))[0]!
    throwIfError(errorCode)
    const [present, copied] = [
      new Map(offsets.map((each) => [nameOf(each), each.offset])),
      this.#copied.get(groupId) ?? new Map(),
    ]
    this.#copied.set(groupId, copied)
    const rows = wanted.map((each) => {
      const old = present.get(nameOf(each)) ?? -1
      return {
        ...each,
        old,
        newOffset: this.offsetFor(each.offset, old, copied.get(nameOf(each)) === old, each.report),
      }
    })
    const changed = rows.filter(({ old, newOffset }) => newOffset !== old)
    const results =
      changed.length === 0
        ? []
        : (await commitOffsets(coordinator, groupId, changed)).flatMap(({ partitions }) => partitions)
    if (results.some((each) => each.errorCode === ErrorCode.UnknownMemberId))
      return void notices.push(`the group ${groupId} has members here, and keeps its own commits`)
    for (const each of results) throwIfError(each.errorCode)
    const ahead = rows.filter(({ offset, newOffset, report }) => newOffset > Math.max(offset, report.startOffset))
    for (const each of rows) if (!ahead.includes(each)) copied.set(nameOf(each), each.newOffset)
    if (ahead.length > 0)
      notices.push(
        `the group ${groupId} is ahead of the source, and keeps its own commits in ${someOf(ahead.map(nameOf))}`,
      )
  }
}
