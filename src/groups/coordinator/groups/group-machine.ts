// The group coordinator's state machine for one partition of __consumer_offsets. Pure: see ../contract.ts. This file
// only dispatches:
//
//   classic/: joins.ts → rebalance.ts → syncs.ts → heartbeats.ts   a generation of a classic group
//   consumer/: heartbeats.ts → edit.ts → membership.ts             a heartbeat in a consumer group (KIP-848)
//   share/: heartbeats.ts → state-changes.ts                       a share group, and the state of its partitions
//                                                                  (KIP-932)
//   offset-commits.ts, offset-fetches.ts, removals.ts              committed offsets and their removal
//   transactional-commits.ts                                       offsets that wait for a transaction's marker
//   policy.ts                                                      the place at which features join
//
// Invariants: a response that promises durability is sent only once the log holds the change. After a restart the state
//             is exactly what the log holds: members, generations, assignments and offsets.

import { offsetCommitCodec } from '../../../base/wire/generated/08-offset-commit.ts'
import { offsetFetchCodec } from '../../../base/wire/generated/09-offset-fetch.ts'
import { joinGroupCodec } from '../../../base/wire/generated/11-join-group.ts'
import { heartbeatCodec } from '../../../base/wire/generated/12-heartbeat.ts'
import { leaveGroupCodec } from '../../../base/wire/generated/13-leave-group.ts'
import { syncGroupCodec } from '../../../base/wire/generated/14-sync-group.ts'
import { describeGroupsCodec } from '../../../base/wire/generated/15-describe-groups.ts'
import { listGroupsCodec } from '../../../base/wire/generated/16-list-groups.ts'
import { txnOffsetCommitCodec } from '../../../base/wire/generated/28-txn-offset-commit.ts'
import { deleteGroupsCodec } from '../../../base/wire/generated/42-delete-groups.ts'
import { offsetDeleteCodec } from '../../../base/wire/generated/47-offset-delete.ts'
import { consumerGroupHeartbeatCodec } from '../../../base/wire/generated/68-consumer-group-heartbeat.ts'
import { consumerGroupDescribeCodec } from '../../../base/wire/generated/69-consumer-group-describe.ts'
import { shareGroupDescribeCodec } from '../../../base/wire/generated/77-share-group-describe.ts'
import { streamsGroupHeartbeatCodec } from '../../../base/wire/generated/88-streams-group-heartbeat.ts'
import { streamsGroupDescribeCodec } from '../../../base/wire/generated/89-streams-group-describe.ts'
import { describeShareGroupOffsetsCodec } from '../../../base/wire/generated/90-describe-share-group-offsets.ts'
import type { CoordinatorMachine, CoordinatorRecord, MetadataEvent, RequestEvent } from '../contract.ts'
import { Handlers } from '../handlers.ts'
import { Turn } from '../turn.ts'
import { Heartbeats } from './classic/heartbeats.ts'
import { Joins } from './classic/joins.ts'
import { Rebalances } from './classic/rebalance.ts'
import { Syncs } from './classic/syncs.ts'
import { ClassicMembers } from './consumer/classic-members.ts'
import { Conversions } from './consumer/conversions.ts'
import { ConsumerGroup } from './consumer/group.ts'
import { ConsumerHeartbeats } from './consumer/heartbeats.ts'
import { Membership } from './consumer/membership.ts'
import { Regexes } from './consumer/regexes.ts'
import type { CommittedPosition, GroupEffects, GroupEvent, GroupMachineOptions, GroupSize } from './contract.ts'
import { Descriptions } from './descriptions.ts'
import { readGroupRecord } from './group-records.ts'
import { GroupWrites } from './group-writes.ts'
import { Groups } from './groups.ts'
import { Historian } from './history.ts'
import { Loading, type Memberships, readBack } from './loading.ts'
import { OffsetCommits } from './offset-commits.ts'
import { OffsetFetches } from './offset-fetches.ts'
import { type GroupPolicy, type GroupPolicyHost, inSequence, type NewGroupPolicy } from './policy.ts'
import { Removals } from './removals.ts'
import { ShareGroup } from './share/group.ts'
import { ShareMembership } from './share/membership.ts'
import { ShareGroups } from './share/share-groups.ts'
import { StreamsHeartbeats } from './streams/heartbeats.ts'
import { StreamsMembership } from './streams/membership.ts'
import { TransactionalCommits } from './transactional-commits.ts'

export class GroupMachine implements CoordinatorMachine<GroupEvent, GroupEffects> {
  readonly #turn = new Turn<GroupEffects>()
  readonly #options: GroupMachineOptions
  readonly #groups: Groups
  readonly #writes: GroupWrites
  readonly #memberships: Memberships
  readonly #regexes: Regexes
  readonly #loading: Loading
  readonly #removals: Removals
  readonly #fetches: OffsetFetches
  readonly #transactionalCommits: TransactionalCommits
  readonly #policy: GroupPolicy
  readonly #handlers = new Handlers()

  constructor(options: GroupMachineOptions & { readonly policies?: readonly NewGroupPolicy[] }) {
    const { settings, topics, memory, policies = [] } = options
    const turn = this.#turn
    const groups: Groups = new Groups(memory, (home) => rebalances.newGroup(home))
    const writes = new GroupWrites(turn, memory, settings, this)
    const historian = new Historian(turn, options)
    const rebalances = new Rebalances(turn, groups, writes, historian, options)
    const conversions = new Conversions(groups, rebalances, options)
    const commits = new OffsetCommits(turn, groups, rebalances, options, (group) => policy.beforeCommit(group))
    const host: GroupPolicyHost = {
      turn,
      groups,
      commits,
      options,
      rebalance: (group, cause) =>
        group instanceof ConsumerGroup ? membership.reassign(group, cause) : rebalances.prepare(group, cause),
    }
    const policy: GroupPolicy = inSequence(policies.map((newPolicy) => newPolicy(host)))
    const membership: Membership = new Membership(turn, writes, conversions, historian, policy, options)
    const regexes = new Regexes(turn, groups, membership, options)
    const parts = { turn, groups, writes, membership, conversions, regexes, options }
    const consumerHeartbeats = new ConsumerHeartbeats(parts)
    const classicMembers = new ClassicMembers(parts)
    const streams = new StreamsMembership(turn, writes, historian, options)
    const streamsHeartbeats = new StreamsHeartbeats({ turn, groups, writes, rebalances, membership: streams, options })
    const shareMembership = new ShareMembership(turn, writes, historian, options)
    const share = new ShareGroups({ turn, groups, writes, membership: shareMembership, options }, this.#handlers)
    const joins = new Joins(turn, groups, rebalances, options)
    const syncs = new Syncs(turn, groups, rebalances, policy)
    const heartbeats = new Heartbeats(turn, groups, rebalances, policy)
    const transactionalCommits = new TransactionalCommits(turn, groups, commits, memory)
    const fetches = new OffsetFetches(turn, groups, topics, policy)
    const removals = new Removals(turn, groups, rebalances, commits, writes, share, options)
    const descriptions = new Descriptions(turn, groups, fetches, options)
    this.#options = options
    this.#groups = groups
    this.#writes = writes
    this.#memberships = { consumer: membership, streams, share }
    this.#regexes = regexes
    this.#loading = new Loading(groups, rebalances)
    this.#removals = removals
    this.#fetches = fetches
    this.#policy = policy
    this.#transactionalCommits = transactionalCommits
    const onJoin = this.#byKind(joins.onRequest.bind(joins), classicMembers.onJoin.bind(classicMembers))
    this.#handlers
      .on(offsetCommitCodec, commits.onCommit.bind(commits))
      .on(txnOffsetCommitCodec, transactionalCommits.onCommit.bind(transactionalCommits))
      .on(offsetFetchCodec, fetches.onRequest.bind(fetches))
      .on(joinGroupCodec, (event) => {
        const { groupId } = event.request
        if (groups.findShare(groupId) === undefined) removals.makeClassicIfEmpty(groupId)
        onJoin(event)
      })
      .on(syncGroupCodec, this.#byKind(syncs.onRequest.bind(syncs), classicMembers.onSync.bind(classicMembers)))
      .on(
        heartbeatCodec,
        this.#byKind(heartbeats.onHeartbeat.bind(heartbeats), classicMembers.onHeartbeat.bind(classicMembers)),
      )
      .on(
        leaveGroupCodec,
        this.#byKind(heartbeats.onLeave.bind(heartbeats), classicMembers.onLeave.bind(classicMembers)),
      )
      .on(consumerGroupHeartbeatCodec, consumerHeartbeats.onRequest.bind(consumerHeartbeats))
      .on(consumerGroupDescribeCodec, descriptions.onDescribeConsumer.bind(descriptions))
      .on(streamsGroupHeartbeatCodec, streamsHeartbeats.onRequest.bind(streamsHeartbeats))
      .on(streamsGroupDescribeCodec, descriptions.onDescribeStreams.bind(descriptions))
      .on(shareGroupDescribeCodec, descriptions.onDescribeShare.bind(descriptions))
      .on(describeShareGroupOffsetsCodec, descriptions.onDescribeShareOffsets.bind(descriptions))
      .on(describeGroupsCodec, descriptions.onDescribe.bind(descriptions))
      .on(listGroupsCodec, descriptions.onList.bind(descriptions))
      .on(deleteGroupsCodec, removals.onDeleteGroup.bind(removals))
      .on(offsetDeleteCodec, commits.onDelete.bind(commits))
  }

  step(event: GroupEvent, nowMs: number, wallMs: number, effects: GroupEffects): void {
    this.#turn.begin(nowMs, wallMs, effects)
    this.#options.memory.actFor(event.type === 'request' ? event.caller.principal : null)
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
      case 'share-state':
        this.#turn.onResult(event.ticket, event.error)
        return
      case 'result':
        this.#turn.onResult(event.ticket, event.result)
        return
      case 'time':
        this.#turn.fireDue()
        return
      case 'metadata':
        if (event.grownTopicIds.length + event.deletedTopicIds.length > 0) this.#onTopicsChanged(event)
        this.#policy.onMetadata(event)
        return
      case 'marker':
        this.#transactionalCommits.onMarker(event)
        return
    }
  }

  nextDeadlineMs(): number {
    return this.#turn.nextDeadlineMs()
  }

  /** Yields the durable committed offsets of all existing topics. */
  committedPositions(wallMs: number): Iterable<CommittedPosition> {
    return this.#fetches.positions(wallMs)
  }

  *sizes(): Generator<GroupSize> {
    for (const { id, members } of this.#groups.all()) yield { group: id, memberCount: members.size }
  }

  replay(key: Uint8Array, value: Uint8Array | null): void {
    this.#loading.replay(key, value)
  }

  readBack(record: CoordinatorRecord): void {
    readBack(record)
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
    if (!areCommitted) this.#writes.awaitLoaded()
    this.#loading.finish(this.#memberships, this.#writes, this.#options)
    this.#removals.start()
    this.#policy.onLoaded()
  }

  close(): void {
    this.#options.memory.end()
  }

  /** Returns a handler of the classic protocol, which both kinds of group serve. */
  #byKind<Event extends RequestEvent<{ readonly groupId: string }>>(
    ofClassic: (event: Event) => void,
    ofConsumer: (group: ConsumerGroup, event: Event) => void,
  ) {
    return (event: Event): void => {
      const group = this.#groups.findConsumer(event.request.groupId)
      if (group === undefined) ofClassic(event)
      else ofConsumer(group, event)
    }
  }

  /** The leader of a classic group finds new topics and partitions by itself. */
  #onTopicsChanged(event: MetadataEvent): void {
    this.#groups.topics.version++
    const groups = [...this.#groups.watchingTopics]
    this.#regexes.onTopicsChanged(groups.filter((group) => group instanceof ConsumerGroup))
    const deleted = new Set(event.deletedTopicIds)
    for (const group of groups)
      if (group instanceof ShareGroup) this.#memberships.share.onTopicsChanged(group, (id) => deleted.has(id))
    this.#removals.onMetadata(event)
  }
}
