// Removes offsets and groups: on expiry (KIP-211), when a topic is deleted, and for DeleteGroups. Each is removed from
// the log by a tombstone, and from memory once the tombstone is durable.
//
// An offset that millrace's own client has committed expires only once retention has passed it. Until then its
// consumer would repeat or skip records without it.
//
// Invariants: a group is deleted only if none of its writes is in flight, or all of them are deleted with it. Until its
//             tombstone settles the group is Dead, and its members are told to retry. A group of another kind becomes a
//             classic one first. A share group never expires, and its state in the share coordinators is deleted before
//             it.

import { ErrorCode } from '../../../base/model/error-codes.ts'
import type { Uuid } from '../../../base/model/uuid.ts'
import type { DeleteGroupsRequest, DeleteGroupsResponse } from '../../../base/wire/generated/42-delete-groups.ts'
import { appendError } from '../append-error.ts'
import type { MetadataEvent, RequestEvent } from '../contract.ts'
import { CHARACTER_BYTES_MAX, TOMBSTONE_BYTES } from '../record-bytes.ts'
import { Timer, type Turn } from '../turn.ts'
import { Change } from './change.ts'
import type { ClassicGroup } from './classic/group.ts'
import type { Rebalances } from './classic/rebalance.ts'
import type { GroupEffects, GroupMachineOptions, GroupSettings, GroupTopics } from './contract.ts'
import type { Group } from './group.ts'
import { groupTombstone } from './group-records.ts'
import type { GroupWrites } from './group-writes.ts'
import type { Groups } from './groups.ts'
import type { OffsetCommits } from './offset-commits.ts'
import type { CommittedOffset, OffsetState, OffsetWrite } from './offsets.ts'
import { ShareGroup } from './share/group.ts'
import type { ShareGroups } from './share/share-groups.ts'
import { tombstonesOf } from './tombstones.ts'

export class Removals {
  readonly #turn: Turn<GroupEffects>
  readonly #groups: Groups
  readonly #rebalances: Rebalances
  readonly #commits: OffsetCommits
  readonly #writes: GroupWrites
  readonly #shares: ShareGroups
  readonly #topics: GroupTopics
  readonly #settings: GroupSettings
  readonly #trustedMs: () => number
  readonly #findLogStart: GroupMachineOptions['findLogStart']
  /**
   * By topic id and partition, the log start offsets that the last check has asked for, and those that this one asks
   * for.
   */
  #knownStarts = new Map<string, number>()
  #askedStarts = new Map<string, number>()
  readonly #timer = new Timer(() => this.#onCheck())

  constructor(
    turn: Turn<GroupEffects>,
    groups: Groups,
    rebalances: Rebalances,
    commits: OffsetCommits,
    writes: GroupWrites,
    shares: ShareGroups,
    { settings, topics, trustedMs, findLogStart }: GroupMachineOptions,
  ) {
    this.#turn = turn
    this.#groups = groups
    this.#rebalances = rebalances
    this.#commits = commits
    this.#writes = writes
    this.#shares = shares
    this.#topics = topics
    this.#settings = settings
    this.#findLogStart = findLogStart
    this.#trustedMs = trustedMs ?? (() => turn.wallMs)
  }

  start(): void {
    this.#turn.schedule(this.#timer, this.#settings.offsetsRetentionCheckIntervalMs)
  }

  onDeleteGroup(event: RequestEvent<DeleteGroupsRequest, DeleteGroupsResponse>): void {
    const { request } = event
    const [groupId = ''] = request.groupsNames
    const respond = (errorCode: number): void =>
      this.#turn.respond(event.token, { results: [{ groupId, errorCode, errorMessage: null }] })
    const group = this.#groups.find(groupId)
    const remove = (error: number) =>
      error === ErrorCode.None
        ? this.#delete(group!, (each) => respond(appendError(each)))
        : respond(appendError(error))
    if (!group) respond(ErrorCode.GroupIdNotFound)
    else if (group.state === 'Dead') respond(ErrorCode.CoordinatorNotAvailable)
    else if (group.state !== 'Empty') respond(ErrorCode.NonEmptyGroup)
    else if (group instanceof ShareGroup) this.#shares.deleteState(group, remove)
    else remove(ErrorCode.None)
  }

  /**
   * An empty group of another kind gives way to classic members, and to its deletion. Returns the error if its
   * tombstones must wait.
   */
  makeClassicIfEmpty(groupId: string): ErrorCode {
    const group = this.#groups.find(groupId)
    if (group === undefined || group.kind === 'classic' || group.state !== 'Empty') return ErrorCode.None
    const tombstones = tombstonesOf(group)
    const error = this.#writes.validate(groupId, tombstones)
    if (error !== ErrorCode.None) return error
    const change = new Change()
    this.#groups.replace(group, this.#rebalances.newGroup(group.home), change)
    change.accept()
    this.#writes.write(groupId, tombstones)
    return ErrorCode.None
  }

  onMetadata({ deletedTopicIds }: MetadataEvent): void {
    const deleted = new Set(deletedTopicIds)
    const affected = new Set(deletedTopicIds.flatMap((id) => [...(this.#groups.topics.offsets.get(id) ?? [])]))
    for (const [groupId, topics] of Map.groupBy(affected, ({ groupId }) => groupId)) {
      const writes = topics
        .flatMap(({ partitions }) => [...partitions.values()])
        .filter((state) => isOfTopics(state, deleted))
        .map(({ topic, partition }) => ({ topic, partition, value: null }))
      this.#deleteOffsets(this.#groups.find(groupId)!, writes)
    }
  }

  #onCheck(): void {
    const timeMs = this.#trustedMs()
    this.#knownStarts = this.#askedStarts
    this.#askedStarts = new Map()
    // A topic may have been deleted while no coordinator ran. Right after a load, an unknown topic may still be a new
    // one.
    const isGone = (topicId: Uuid) => this.#topics.nameOf(topicId) === undefined
    for (const group of this.#groups.all()) {
      if (group instanceof ShareGroup) this.#shares.onTopicsChanged(group, isGone)
      else this.#expire(group, timeMs)
    }
    this.start()
  }

  #expire(group: Group, timeMs: number): void {
    this.#groups.forgetIfBlank(group)
    if (group.state === 'Dead' || group.isBlank) return
    const expired: OffsetWrite[] = []
    let keepsSome = false
    group.offsets.forEach(({ topic, partition, latest, unsettled, pending }) => {
      const isSettled = latest !== null && unsettled === 0 && pending === null
      if (isSettled && this.#isExpired(group, topic, partition, latest, timeMs))
        expired.push({ topic, partition, value: null })
      else keepsSome = true
    })
    const hasPending = (this.#groups.findClassic(group.id)?.pendingCount ?? 0) > 0
    if (keepsSome || group.state !== 'Empty' || hasPending) this.#deleteOffsets(group, expired)
    else this.#delete(group, () => {})
  }

  /** In an active group, only the offsets of unsubscribed topics expire. */
  #isExpired(group: Group, topic: string, partition: number, value: CommittedOffset, timeMs: number): boolean {
    const since = group.isSubscribedTo(topic) ? null : group.retainedSinceMs(value)
    if (since === null) return false
    if (value.expireTimestampMs >= 0) return timeMs >= value.expireTimestampMs
    if (timeMs - since < this.#settings.offsetsRetentionMs) return false
    return value.isOfKafkaClient || this.#isOvertaken(topic, partition, value)
  }

  /** It goes by what the leader has said after the last check, and asks it again for the next. */
  #isOvertaken(topic: string, partition: number, { offset, topicId }: CommittedOffset): boolean {
    if (this.#topics.idOf(topic) !== topicId) return true
    const key = topicId + partition
    const asked = this.#askedStarts
    if (!asked.has(key)) {
      asked.set(key, -1)
      const ticket = this.#turn.expectResult((logStartOffset) => asked.set(key, logStartOffset))
      this.#turn.effects.call(ticket, (onResult) => this.#findLogStart(topic, partition, onResult))
    }
    return offset < (this.#knownStarts.get(key) ?? -1)
  }

  #deleteOffsets(group: Group, writes: readonly OffsetWrite[]): void {
    let batch: OffsetWrite[] = []
    let bytesLeft = this.#settings.batchBytesMax
    for (const write of writes) {
      const bytes = TOMBSTONE_BYTES + CHARACTER_BYTES_MAX * (group.id.length + write.topic.length)
      if (batch.length > 0 && bytes > bytesLeft) {
        this.#commits.write(group, batch, () => {})
        batch = []
        bytesLeft = this.#settings.batchBytesMax
      }
      batch.push(write)
      bytesLeft -= bytes
    }
    if (batch.length > 0) this.#commits.write(group, batch, () => {})
  }

  #delete({ id }: Group, settled: (error: number) => void): void {
    const error = this.makeClassicIfEmpty(id)
    if (error !== ErrorCode.None) settled(error)
    else this.#deleteClassic(this.#groups.findClassic(id)!, settled)
  }

  /**
   * The group's tombstone is appended last. Appends settle in order, so by then the offsets' tombstones have settled.
   */
  #deleteClassic(group: ClassicGroup, settled: (error: number) => void): void {
    const writes: OffsetWrite[] = []
    group.offsets.forEach(({ topic, partition }) => {
      writes.push({ topic, partition, value: null })
    })
    for (const memberId of [...group.pendingIds()]) this.#rebalances.dropPending(group, memberId)
    const { stateSinceMs } = group
    group.transitionTo('Dead', stateSinceMs)
    this.#deleteOffsets(group, writes)
    this.#writes.writeClassic(group.id, groupTombstone(group.id), (error) => {
      if (error === 0 && group.offsets.isEmpty) this.#groups.delete(group)
      else group.transitionTo('Empty', stateSinceMs)
      settled(error === 0 && !group.offsets.isEmpty ? ErrorCode.NotCoordinator : error)
    })
  }
}

/** Pending offsets are deleted with the committed offset. Their topic ids decide only if there is none. */
function isOfTopics({ latest, pending }: OffsetState, topicIds: ReadonlySet<Uuid>): boolean {
  const values = latest === null ? [...(pending?.values() ?? [])] : [latest]
  return values.some((value) => value !== null && topicIds.has(value.topicId))
}
