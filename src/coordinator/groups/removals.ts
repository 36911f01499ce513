// Offsets and groups that go: expired by Kafka's rules (KIP-211), of deleted topics, or by DeleteGroups. Each leaves the
// log by a tombstone, and memory when the tombstone is durable.
//
// Invariant: a group is deleted only while nothing else of it is being written, or all of that is deleted with it; until
//            its tombstone has settled it is Dead, and members are sent to ask again.
//            A group of another kind is never expired or deleted: its members are unknown here.

import { ErrorCode } from '../../model/error-codes.ts'
import type { DeleteGroupsRequest, DeleteGroupsResponse } from '../../wire/generated/42-delete-groups.ts'
import { appendError } from '../append-error.ts'
import type { MetadataEvent, RequestEvent } from '../contract.ts'
import { Timer, type Turn } from '../turn.ts'
import type { Group } from './classic/group.ts'
import type { Rebalances } from './classic/rebalance.ts'
import type { GroupMachineOptions, GroupSettings } from './contract.ts'
import { groupTombstone } from './group-records.ts'
import type { Groups } from './groups.ts'
import type { OffsetCommits } from './offset-commits.ts'
import type { CommittedOffset, OffsetWrite } from './offsets.ts'

/** What a tombstone takes in a batch beside its texts, of which a character takes three bytes at most. */
const TOMBSTONE_BYTES = 64
const CHARACTER_BYTES_MAX = 3

export class Removals {
  readonly #turn: Turn
  readonly #groups: Groups
  readonly #rebalances: Rebalances
  readonly #commits: OffsetCommits
  readonly #settings: GroupSettings
  readonly #trustedMs: () => number
  readonly #timer = new Timer(() => this.#onCheck())

  constructor(
    turn: Turn,
    groups: Groups,
    rebalances: Rebalances,
    commits: OffsetCommits,
    { settings, trustedMs }: GroupMachineOptions,
  ) {
    this.#turn = turn
    this.#groups = groups
    this.#rebalances = rebalances
    this.#commits = commits
    this.#settings = settings
    this.#trustedMs = trustedMs ?? (() => turn.wallMs)
  }

  start(): void {
    this.#turn.schedule(this.#timer, this.#settings.offsetsRetentionCheckIntervalMs)
  }

  onDeleteGroup(event: RequestEvent<DeleteGroupsRequest, DeleteGroupsResponse>): void {
    const { request } = event
    const [groupId = ''] = request.groupsNames
    const answer = (errorCode: number): void =>
      this.#turn.respond(event.token, { throttleTimeMs: 0, results: [{ groupId, errorCode }] })
    const group = this.#groups.find(groupId)
    if (this.#groups.foreignKindOf(groupId) !== undefined) answer(ErrorCode.NonEmptyGroup)
    else if (!group) answer(ErrorCode.GroupIdNotFound)
    else if (group.state === 'Dead') answer(ErrorCode.CoordinatorNotAvailable)
    else if (group.state !== 'Empty') answer(ErrorCode.NonEmptyGroup)
    else this.#deleteGroup(group, (error) => answer(appendError(error)))
  }

  onMetadata({ deletedTopicIds }: MetadataEvent): void {
    if (deletedTopicIds.length === 0) return
    const deleted = new Set(deletedTopicIds)
    for (const group of this.#groups.all()) {
      const writes: OffsetWrite[] = []
      group.offsets.forEach(({ topic, partition, latest, pending }) => {
        // What a transaction has committed goes along, and alone if there is nothing else.
        const values = latest === null ? [...(pending?.values() ?? [])] : [latest]
        const isOfDeleted = values.some((value) => value !== null && deleted.has(value.topicId))
        if (isOfDeleted) writes.push({ topic, partition, value: null })
      })
      this.#deleteOffsets(group, writes)
    }
  }

  #onCheck(): void {
    const timeMs = this.#trustedMs()
    for (const group of this.#groups.all()) this.#expire(group, timeMs)
    this.start()
  }

  #expire(group: Group, timeMs: number): void {
    this.#groups.forgetIfBlank(group)
    if (group.state === 'Dead' || group.isBlank || this.#groups.foreignKindOf(group.id) !== undefined) return
    const expired: OffsetWrite[] = []
    let keepsSome = false
    group.offsets.forEach(({ topic, partition, latest, unsettled, pending }) => {
      const isSettled = latest !== null && unsettled === 0 && pending === null
      if (isSettled && this.#isExpired(group, topic, latest, timeMs)) expired.push({ topic, partition, value: null })
      else keepsSome = true
    })
    if (keepsSome || group.state !== 'Empty' || group.pendingCount > 0) this.#deleteOffsets(group, expired)
    else this.#deleteGroup(group, () => {})
  }

  /** Counted from when the group lost its last member; while it lives, only for topics it has turned away from. */
  #isExpired(group: Group, topic: string, value: CommittedOffset, timeMs: number): boolean {
    if (group.isSubscribedTo(topic)) return false
    let since = value.commitTimestampMs
    if (group.protocolType !== null) {
      if (group.state === 'Empty') since = group.stateSinceMs >= 0 ? group.stateSinceMs : since
      else if (group.state !== 'Stable' || !group.knowsSubscriptions) return false
    }
    if (value.expireTimestampMs >= 0) return timeMs >= value.expireTimestampMs
    return timeMs - since >= this.#settings.offsetsRetentionMs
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

  /** Its own tombstone is the last, and says that the others are there: appends settle in order. */
  #deleteGroup(group: Group, settled: (error: number) => void): void {
    const writes: OffsetWrite[] = []
    group.offsets.forEach(({ topic, partition }) => {
      writes.push({ topic, partition, value: null })
    })
    for (const memberId of [...group.pendingIds()]) this.#rebalances.dropPending(group, memberId)
    const { stateSinceMs } = group
    group.transitionTo('Dead', stateSinceMs)
    this.#deleteOffsets(group, writes)
    this.#turn.append([groupTombstone(group.id)], (error) => {
      if (error === 0 && group.offsets.isEmpty) this.#groups.delete(group)
      else group.transitionTo('Empty', stateSinceMs)
      settled(error === 0 && !group.offsets.isEmpty ? ErrorCode.NotCoordinator : error)
    })
  }
}
