// Finds out where the groups read on that retention and compaction wait for, and tells of those that are too slow. What is
// held for them is decided in log/retention-hold.ts.
//
// Owner: the shard. The groups' coordinators are asked, wherever they are, each group once for all of its partitions here,
// and only when something of a log is about to go. Of one that cannot be asked the last answer counts.
import { askForEach, type CoordinatorCalls } from '../api/coordinator-calls.ts'
import type { PartitionLog } from '../log/partition-log.ts'
import type { TombstoneReport } from '../log/retention-hold.ts'
import { ZERO_UUID } from '../model/uuid.ts'
import { COUNTER, type Counters } from '../observe/counters.ts'
import type { Log } from '../observe/log.ts'
import { offsetFetchCodec } from '../wire/generated/09-offset-fetch.ts'

/** The last version of OffsetFetch with topics by name. */
export const BY_NAME_VERSION = 9

export interface RetentionHoldsOptions {
  /** Those of which something may be held. */
  logs: () => ReadonlySet<PartitionLog>
  /** In `BY_NAME_VERSION`. */
  groups: Pick<CoordinatorCalls, 'ask'>
  counters: Counters
  log: Log
}

/** Of all logs of the shard. */
export interface HeldState {
  bytes: number
  /** Of the limit that is nearest; beyond 1 something goes unread. */
  usedShareMax: number
}

export class RetentionHolds {
  readonly #options: RetentionHoldsOptions
  /** Ends the waiting for coordinators. */
  readonly #learning = new Set<() => void>()
  /** What has gone, and was not told yet. */
  readonly #unread: { readonly log: PartitionLog; readonly bytes: number }[] = []
  #isClosed = false

  constructor(options: RetentionHoldsOptions) {
    this.#options = options
  }

  get logs(): ReadonlySet<PartitionLog> {
    return this.#options.logs()
  }

  state(nowMs: number): HeldState {
    const state = { bytes: 0, usedShareMax: 0 }
    for (const { retentionHold } of this.logs) {
      state.bytes += retentionHold!.bytes
      state.usedShareMax = Math.max(state.usedShareMax, retentionHold!.usedShare(nowMs))
    }
    return state
  }

  /** Nobody waits for a coordinator any more, which may be closed itself. */
  close(): void {
    this.#isClosed = true
    for (const giveUp of this.#learning) giveUp()
  }

  /** Resolves when it is known where the groups of these logs read on, as far as it can be. */
  async learn(logs: readonly PartitionLog[]): Promise<void> {
    const byGroup = groupedBy(logs, ({ config }) => config.retentionHold.groups)
    if (byGroup.size === 0 || this.#isClosed) return
    let giveUp = (): void => undefined
    const closed = new Promise<void>((resolve) => {
      giveUp = resolve
    })
    this.#learning.add(giveUp)
    await Promise.race([this.#ask(logs, byGroup), closed])
    this.#learning.delete(giveUp)
  }

  /** Of the `expired` oldest segments, how many go. */
  release(log: PartitionLog, expired: number, nowMs: number): number {
    if (log.retentionHold === null) return expired
    const { count, unreadBytes } = log.retentionHold.release(expired, nowMs)
    if (unreadBytes > 0) this.#unread.push({ log, bytes: unreadBytes })
    return count
  }

  onCleaned(log: PartitionLog, report: TombstoneReport, nowMs: number): void {
    log.retentionHold?.onCleaned(report, nowMs)
    if (report.unreadBytes > 0) this.#unread.push({ log, bytes: report.unreadBytes })
  }

  /** A line for all that has gone unread, and one for those of `logs` that are close to it. */
  tell(logs: readonly PartitionLog[], nowMs: number): void {
    const { log, counters } = this.#options
    const unread = this.#unread.splice(0)
    if (unread.length > 0) {
      const bytes = unread.reduce((sum, each) => sum + each.bytes, 0)
      counters.add(COUNTER.unreadBytes, bytes)
      const fields = { ...about(unread[0]!.log), partitions: unread.length, bytes }
      log.error(fields, 'deleted before its groups have read it: no more is kept for them')
    }
    const near = logs.filter(({ retentionHold }) => retentionHold?.isAlarming(nowMs))
    if (near.length > 0) {
      const usedShare = Number(near[0]!.retentionHold!.usedShare(nowMs).toFixed(2))
      const fields = { ...about(near[0]!), partitions: near.length, usedShare }
      log.warn(fields, 'groups are so slow that what is kept for them will soon be deleted unread')
    }
  }

  async #ask(logs: readonly PartitionLog[], byGroup: ReadonlyMap<string, readonly PartitionLog[]>): Promise<void> {
    const answers = new Map<string, ReadonlyMap<PartitionLog, number>>()
    await askForEach([...byGroup], async ([group, logs]) => answers.set(group, await this.#committedBy(group, logs)))
    for (const log of logs) {
      const { groups } = log.config.retentionHold
      const offsets = groups.flatMap((group) => answers.get(group)?.get(log) ?? [])
      if (offsets.length === groups.length) log.retentionHold?.onCommitted(Math.min(...offsets))
    }
  }

  /** 0 where it has committed nothing; of no log if its coordinator does not say. */
  async #committedBy(groupId: string, logs: readonly PartitionLog[]): Promise<ReadonlyMap<PartitionLog, number>> {
    const byTopic = groupedBy(logs, ({ identity }) => [identity.topic])
    const topics = Array.from(byTopic, ([name, logs]) => ({
      name,
      topicId: ZERO_UUID,
      partitionIndexes: logs.map(({ identity }) => identity.partition),
    }))
    const { response } = await this.#options.groups.ask(offsetFetchCodec, groupId, {
      groupId: '',
      topics: null,
      groups: [{ groupId, memberId: null, memberEpoch: -1, topics }],
      requireStable: false,
    })
    const found = new Map<PartitionLog, number>()
    for (const { name, partitions } of response?.groups[0]?.topics ?? []) {
      // In the order of the question.
      const asked = byTopic.get(name)!
      for (const [i, { committedOffset }] of partitions.entries()) found.set(asked[i]!, Math.max(0, committedOffset))
    }
    return found
  }
}

function groupedBy(
  logs: readonly PartitionLog[],
  keysOf: (log: PartitionLog) => readonly string[],
): Map<string, PartitionLog[]> {
  const groups = new Map<string, PartitionLog[]>()
  for (const log of logs) {
    for (const key of keysOf(log)) {
      const group = groups.get(key)
      if (group === undefined) groups.set(key, [log])
      else group.push(log)
    }
  }
  return groups
}

function about({ identity, config, retentionHold }: PartitionLog) {
  return {
    partition: `${identity.topic}-${identity.partition}`,
    groups: config.retentionHold.groups,
    readOffset: retentionHold?.readOffset,
  }
}
