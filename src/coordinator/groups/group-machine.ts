// The group coordinator's state machine for one partition of __consumer_offsets. Pure: see ../contract.ts. This file only dispatches:
//
//   classic/: joins.ts → rebalance.ts → syncs.ts → heartbeats.ts   a generation of a classic group
//   offset-commits.ts, offset-fetches.ts, removals.ts              committed offsets and their removal
//   transactional-commits.ts                                       offsets that wait for a transaction's marker
//
// Invariants: a response that promises durability is sent only once the log holds the change. After a restart the state is exactly what
//             the log holds: members, generations, assignments and offsets.

import { offsetCommitCodec } from '../../wire/generated/08-offset-commit.ts'
import { offsetFetchCodec } from '../../wire/generated/09-offset-fetch.ts'
import { joinGroupCodec } from '../../wire/generated/11-join-group.ts'
import { heartbeatCodec } from '../../wire/generated/12-heartbeat.ts'
import { leaveGroupCodec } from '../../wire/generated/13-leave-group.ts'
import { syncGroupCodec } from '../../wire/generated/14-sync-group.ts'
import { describeGroupsCodec } from '../../wire/generated/15-describe-groups.ts'
import { listGroupsCodec } from '../../wire/generated/16-list-groups.ts'
import { txnOffsetCommitCodec } from '../../wire/generated/28-txn-offset-commit.ts'
import { deleteGroupsCodec } from '../../wire/generated/42-delete-groups.ts'
import { offsetDeleteCodec } from '../../wire/generated/47-offset-delete.ts'
import type { GroupMetadataValue } from '../../wire/generated/group-records.ts'
import type { CoordinatorMachine } from '../contract.ts'
import { Handlers } from '../handlers.ts'
import { Turn } from '../turn.ts'
import { Heartbeats } from './classic/heartbeats.ts'
import { Joins } from './classic/joins.ts'
import { Rebalances } from './classic/rebalance.ts'
import { Syncs } from './classic/syncs.ts'
import type { GroupEffects, GroupEvent, GroupMachineOptions, VisitCommitted } from './contract.ts'
import { Descriptions } from './descriptions.ts'
import { readGroupRecord } from './group-records.ts'
import { Groups } from './groups.ts'
import { loadGroup, startLoadedGroup, unloadGroup } from './loading.ts'
import { OffsetCommits } from './offset-commits.ts'
import { OffsetFetches } from './offset-fetches.ts'
import { Removals } from './removals.ts'
import { TransactionalCommits } from './transactional-commits.ts'

export class GroupMachine implements CoordinatorMachine<GroupEvent, GroupEffects> {
  readonly #turn = new Turn<GroupEffects>()
  readonly #options: GroupMachineOptions
  readonly #groups: Groups
  readonly #rebalances: Rebalances
  readonly #removals: Removals
  readonly #fetches: OffsetFetches
  readonly #transactionalCommits: TransactionalCommits
  readonly #handlers = new Handlers()

  constructor(options: GroupMachineOptions) {
    const { settings, topics, memory } = options
    const turn = this.#turn
    const groups: Groups = new Groups(memory, (id, part) => rebalances.newGroup(id, part))
    const rebalances = new Rebalances(turn, groups, settings, options.log ?? (() => {}))
    const joins = new Joins(turn, groups, rebalances, options)
    const syncs = new Syncs(turn, groups, rebalances)
    const heartbeats = new Heartbeats(turn, groups, rebalances)
    const commits = new OffsetCommits(turn, groups, rebalances, options)
    const transactionalCommits = new TransactionalCommits(turn, groups, commits, memory)
    const fetches = new OffsetFetches(turn, groups, topics)
    const removals = new Removals(turn, groups, rebalances, commits, options)
    const descriptions = new Descriptions(turn, groups)
    this.#options = options
    this.#groups = groups
    this.#rebalances = rebalances
    this.#removals = removals
    this.#fetches = fetches
    this.#transactionalCommits = transactionalCommits
    this.#handlers
      .on(offsetCommitCodec, commits.onCommit.bind(commits))
      .on(txnOffsetCommitCodec, transactionalCommits.onCommit.bind(transactionalCommits))
      .on(offsetFetchCodec, fetches.onRequest.bind(fetches))
      .on(joinGroupCodec, joins.onRequest.bind(joins))
      .on(heartbeatCodec, heartbeats.onHeartbeat.bind(heartbeats))
      .on(leaveGroupCodec, heartbeats.onLeave.bind(heartbeats))
      .on(syncGroupCodec, syncs.onRequest.bind(syncs))
      .on(describeGroupsCodec, descriptions.onDescribe.bind(descriptions))
      .on(listGroupsCodec, descriptions.onList.bind(descriptions))
      .on(deleteGroupsCodec, removals.onDeleteGroup.bind(removals))
      .on(offsetDeleteCodec, commits.onDelete.bind(commits))
  }

  step(event: GroupEvent, nowMs: number, wallMs: number, effects: GroupEffects): void {
    this.#turn.begin(nowMs, wallMs, effects)
    switch (event.type) {
      case 'request':
        this.#handlers.dispatch(event)
        return
      case 'gone':
        // A member has joined even if its response is lost. It retries.
        return
      case 'appended':
        this.#turn.settle(event.ticket, event.error)
        return
      case 'time':
        this.#turn.fireDue()
        return
      case 'metadata':
        // The leader of a classic group finds new topics and partitions by itself.
        this.#removals.onMetadata(event)
        return
      case 'marker':
        this.#transactionalCommits.onMarker(event)
        return
    }
  }

  nextDeadlineMs(): number {
    return this.#turn.nextDeadlineMs()
  }

  /** Visits the durable committed offsets of all existing topics. */
  forEachCommitted(visit: VisitCommitted): void {
    this.#fetches.forEachDurable(visit)
  }

  replay(key: Uint8Array, value: Uint8Array | null): void {
    const record = readGroupRecord(key, value)
    if (record === undefined) return
    const group = this.#groups.find(record.group)
    if (record.type === 'offset') {
      if (record.value) this.#groups.ensure(record.group).offsets.load(record)
      else group?.offsets.load(record)
    } else if (record.type === 'foreign') this.#groups.loadForeign(record.group, record.kind)
    else if (record.value) this.#replayGroup(record.group, record.value)
    else if (group) this.#forget(record.group)
  }

  /** Replays a record that belongs to a transaction. */
  replayPending(key: Uint8Array, value: Uint8Array | null, producerId: number): void {
    const record = readGroupRecord(key, value)
    if (record?.type === 'offset') this.#transactionalCommits.load(record.group, record, producerId)
  }

  /** Replays a transaction's marker. */
  replayEnd(producerId: number, isCommit: boolean): void {
    this.#transactionalCommits.end(producerId, isCommit)
  }

  /** Starts a new session for every loaded member. */
  loaded(nowMs: number, wallMs: number, effects: GroupEffects, areCommitted = true): void {
    this.#turn.begin(nowMs, wallMs, effects)
    // An empty append makes fetches of stable offsets wait until the loaded records are committed.
    if (!areCommitted) this.#turn.append([], () => undefined)
    for (const group of this.#groups.all()) {
      startLoadedGroup(group, this.#rebalances, this.#options)
      this.#groups.forgetIfBlank(group)
    }
    this.#removals.start()
  }

  close(): void {
    this.#options.memory.end()
  }

  #replayGroup(id: string, value: GroupMetadataValue): void {
    const group = this.#groups.ensure(id)
    unloadGroup(group)
    loadGroup(group, value, this.#rebalances)
  }

  /** Replays a group's tombstone. Any offsets that remain belong to a group without members. */
  #forget(id: string): void {
    const group = this.#groups.find(id)!
    unloadGroup(group)
    if (group.offsets.isEmpty) this.#groups.delete(group)
  }
}
