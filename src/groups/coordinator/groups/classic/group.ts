// The state of a classic group: its members, their protocol and its generation. Responses and appends are left to
// rebalance.ts and the files beside it.
//
// Invariants: `awaitingJoinCount` members have a JoinGroup waiting. `#supporters` counts the members that offer each
//             protocol. The leader, if there is one, is a member. An Empty group has no members. Every change here also
//             updates `memory`.
//
//   Empty → PreparingRebalance → CompletingRebalance → Stable. The last two lead back to PreparingRebalance, which
//   leads to Empty when no member is left. An Empty group is Dead while its tombstones are being written.

import { assert } from '../../../../base/lib/assert.ts'
import { ErrorCode } from '../../../../base/model/error-codes.ts'
import { SUBSCRIBED_TOPICS_MAX, subscribedTopicsOf } from '../../../../base/wire/consumer-protocol.ts'
import type { JoinGroupRequestProtocol } from '../../../../base/wire/generated/11-join-group.ts'
import { textBytes, VALUE_BYTES } from '../../memory.ts'
import type { Timer } from '../../turn.ts'
import { type Committer, Group, type GroupHome } from '../group.ts'
import type { CommittedOffset } from '../offsets.ts'
import { CONSUMER_PROTOCOL_TYPE } from './consumer-protocol.ts'
import { type GroupMember, protocolsBytes } from './member.ts'

export type GroupState = 'Empty' | 'PreparingRebalance' | 'CompletingRebalance' | 'Stable' | 'Dead'

/** The memory overhead of a pending member, without its id. */
const PENDING_BYTES = 384

const PREVIOUS_STATES: Readonly<Record<GroupState, readonly GroupState[]>> = {
  Empty: ['PreparingRebalance', 'Dead'],
  PreparingRebalance: ['Empty', 'CompletingRebalance', 'Stable'],
  CompletingRebalance: ['PreparingRebalance'],
  Stable: ['CompletingRebalance'],
  Dead: ['Empty'],
}

export interface GroupTimers {
  /** Ends PreparingRebalance. */
  readonly join: Timer
  /** Removes the members that have joined but not sent SyncGroup. */
  readonly sync: Timer
}

export class ClassicGroup extends Group {
  readonly kind = 'classic'
  readonly timers: GroupTimers
  state: GroupState = 'Empty'
  /** Whether PreparingRebalance began in Empty. Then the group waits for more members. */
  isInitialRebalance = false
  generation = 0
  /** Null until a member joins. Until then the group only holds offsets. */
  protocolType: string | null = null
  protocolName: string | null = null
  leaderId: string | null = null
  /** The wall-clock time of the last transition, or -1 if it is unknown. */
  stateSinceMs: number
  /** The topics that the current generation subscribes to, or null if they are unknown. */
  #subscribedTopics: ReadonlySet<string> | null = null
  #subscribedBytes = 0
  /** The members, in the order in which they joined. */
  readonly members = new Map<string, GroupMember>()
  readonly memberIdOfInstance = new Map<string, string>()
  /** The member ids that were returned with MEMBER_ID_REQUIRED and have not joined yet (KIP-394). */
  readonly #pendingMembers = new Map<string, Timer>()
  readonly pendingSyncs = new Set<string>()
  awaitingJoinCount = 0
  /** A member has joined during the initial delay, so the delay is repeated. */
  newMemberAdded = false
  /** The current delay of the initial rebalance, and the time that remains after it. */
  initialDelayMs = 0
  initialRemainingMs = 0
  /** The generation whose assignment is being written, or -1. */
  storingGeneration = -1
  /** This generation's assignment lacks partitions that its coordinator did not know, so a rebalance has to follow. */
  isProvisional = false
  readonly #supporters = new Map<string, number>()

  /** The assignments from before the rebalance in progress, by instance id or member id. */
  assignmentsBefore: ReadonlyMap<string, Uint8Array> = new Map()

  constructor(home: GroupHome, stateSinceMs: number, timers: GroupTimers) {
    super(home)
    this.stateSinceMs = stateSinceMs
    this.timers = timers
  }

  get epoch(): number {
    return this.generation
  }

  get usesConsumerProtocol(): boolean {
    return this.protocolType === CONSUMER_PROTOCOL_TYPE
  }

  get isBlank(): boolean {
    return (
      this.state === 'Empty' &&
      this.generation === 0 &&
      this.protocolType === null &&
      this.#pendingMembers.size === 0 &&
      this.offsets.isEmpty
    )
  }

  /** The group was a consumer group, and has not rebalanced since. */
  get isConverted(): boolean {
    return [...this.members.values()].some(({ epoch }) => epoch !== null)
  }

  /** Returns the generation that the member's requests must have. */
  generationOf(memberId: string): number {
    return this.members.get(memberId)!.epoch ?? this.generation
  }

  transitionTo(state: GroupState, wallMs: number): void {
    assert(PREVIOUS_STATES[state].includes(this.state), `a group cannot go from ${this.state} to ${state}`)
    this.isInitialRebalance = state === 'PreparingRebalance' && this.state === 'Empty'
    this.state = state
    this.stateSinceMs = wallMs
  }

  /** Makes a stable generation of the members, which come from a consumer group. */
  restore(protocolType: string, generation: number): void {
    this.protocolType = protocolType
    this.generation = generation
    this.protocolName = this.selectProtocol()
    this.state = 'Stable'
    this.updateSubscriptions()
  }

  /**
   * Returns why this is not a member of the group, or None. A static member's id must also match its instance id
   * (KIP-345).
   */
  validateMember(memberId: string, instanceId: string | null): ErrorCode {
    if (instanceId !== null) {
      const current = this.memberIdOfInstance.get(instanceId)
      if (current === undefined) return ErrorCode.UnknownMemberId
      if (current !== memberId) return ErrorCode.FencedInstanceId
    }
    return this.members.has(memberId) ? ErrorCode.None : ErrorCode.UnknownMemberId
  }

  /**
   * In a transaction, a rebalance in progress is no error, because clients would treat it as fatal for the producer.
   */
  validateCommit({ memberId, instanceId, epoch, isTransactional }: Committer): ErrorCode {
    if (this.state === 'Dead') return ErrorCode.CoordinatorNotAvailable
    if (epoch < 0 && this.state === 'Empty') return ErrorCode.None
    if (epoch < 0 && memberId === '' && instanceId === null)
      return isTransactional ? ErrorCode.None : ErrorCode.UnknownMemberId
    const error = this.validateMember(memberId, instanceId)
    if (error !== ErrorCode.None) return error
    if (epoch !== this.generationOf(memberId)) return ErrorCode.IllegalGeneration
    return this.state === 'CompletingRebalance' && !isTransactional ? ErrorCode.RebalanceInProgress : ErrorCode.None
  }

  validateFetch(): ErrorCode {
    return ErrorCode.None
  }

  validateOffsetDelete(): ErrorCode {
    if (this.state === 'Dead') return ErrorCode.CoordinatorNotAvailable
    return this.state === 'Empty' || this.usesConsumerProtocol ? ErrorCode.None : ErrorCode.NonEmptyGroup
  }

  /** Retention counts from when the group became empty (KIP-211). */
  retainedSinceMs({ commitTimestampMs }: CommittedOffset): number | null {
    if (this.protocolType === null) return commitTimestampMs
    if (this.state === 'Empty') return this.stateSinceMs >= 0 ? this.stateSinceMs : commitTimestampMs
    return this.state === 'Stable' && this.#subscribedTopics !== null ? commitTimestampMs : null
  }

  add(member: GroupMember): void {
    const { id, instanceId } = member
    assert(!this.members.has(id), 'a member id is unique')
    if (instanceId !== null) {
      assert(!this.memberIdOfInstance.has(instanceId), 'an instance id names one member')
      this.memberIdOfInstance.set(instanceId, id)
    }
    this.leaderId ??= id
    this.members.set(id, member)
    this.memory.add(member.heldBytes)
    this.#count(member.protocols, 1)
    if (member.join) this.awaitingJoinCount++
  }

  /** The caller cancels the member's timer and responds to its waiting requests. */
  remove(member: GroupMember): void {
    this.members.delete(member.id)
    this.memory.add(-member.heldBytes)
    this.#count(member.protocols, -1)
    if (member.join) this.awaitingJoinCount--
    if (member.instanceId !== null) this.memberIdOfInstance.delete(member.instanceId)
    this.pendingSyncs.delete(member.id)
    if (this.leaderId === member.id) this.leaderId = this.members.keys().next().value ?? null
  }

  setJoin(member: GroupMember, join: GroupMember['join']): void {
    if (member.join && !join) this.awaitingJoinCount--
    if (!member.join && join) this.awaitingJoinCount++
    member.join = join
  }

  setProtocols(member: GroupMember, protocols: readonly JoinGroupRequestProtocol[]): void {
    this.memory.add(protocolsBytes(protocols) - protocolsBytes(member.protocols))
    this.#count(member.protocols, -1)
    member.protocols = protocols
    this.#count(protocols, 1)
  }

  setAssignment(member: GroupMember, assignment: Uint8Array): void {
    this.memory.add(assignment.length - member.assignment.length)
    member.assignment = assignment
  }

  isPending(memberId: string): boolean {
    return this.#pendingMembers.has(memberId)
  }

  get pendingCount(): number {
    return this.#pendingMembers.size
  }

  pendingIds(): IterableIterator<string> {
    return this.#pendingMembers.keys()
  }

  addPending(memberId: string, timer: Timer): void {
    this.#pendingMembers.set(memberId, timer)
    this.memory.add(PENDING_BYTES + textBytes(memberId))
  }

  /** Returns the pending member's timer, or undefined if the id was not pending. */
  removePending(memberId: string): Timer | undefined {
    const timer = this.#pendingMembers.get(memberId)
    if (timer && this.#pendingMembers.delete(memberId)) this.memory.add(-PENDING_BYTES - textBytes(memberId))
    return timer
  }

  get allHaveJoined(): boolean {
    return this.awaitingJoinCount === this.members.size && this.#pendingMembers.size === 0
  }

  /** Makes a member that has rejoined the leader, unless the leader has rejoined. Returns false if no member has. */
  electJoinedLeader(): boolean {
    if (this.leaderId === null) return false
    if (this.members.get(this.leaderId)!.join) return true
    for (const member of this.members.values()) {
      if (!member.join) continue
      this.leaderId = member.id
      return true
    }
    return false
  }

  rebalanceTimeoutMs(): number {
    let longest = 0
    for (const member of this.members.values()) longest = Math.max(longest, member.rebalanceTimeoutMs)
    return longest
  }

  /** Returns whether a member with these protocols is compatible with all current members. */
  supports(protocolType: string, protocols: readonly JoinGroupRequestProtocol[]): boolean {
    if (this.state === 'Empty') return protocolType !== '' && protocols.length > 0
    return (
      this.protocolType === protocolType &&
      protocols.some(({ name }) => (this.#supporters.get(name) ?? 0) === this.members.size)
    )
  }

  /** Returns the protocol that most members prefer, among those that all of them offer. */
  selectProtocol(): string {
    const votes = new Map<string, number>()
    for (const { protocols } of this.members.values()) {
      const choice = protocols.find(({ name }) => this.#supporters.get(name) === this.members.size)
      assert(choice !== undefined, 'members of a group have a protocol in common')
      votes.set(choice.name, (votes.get(choice.name) ?? 0) + 1)
    }
    let winner = ''
    for (const [name, count] of votes) if (count > (votes.get(winner) ?? 0)) winner = name
    return winner
  }

  startGeneration(wallMs: number): void {
    this.generation++
    this.isProvisional = false
    for (const member of this.members.values()) member.epoch = null
    this.protocolName = this.members.size > 0 ? this.selectProtocol() : null
    this.pendingSyncs.clear()
    this.updateSubscriptions()
    this.transitionTo(this.members.size > 0 ? 'CompletingRebalance' : 'Empty', wallMs)
  }

  updateSubscriptions(): void {
    this.memory.add(-this.#subscribedBytes)
    this.#subscribedTopics = this.usesConsumerProtocol ? this.#subscriptions() : null
    this.#subscribedBytes = 0
    for (const topic of this.#subscribedTopics ?? []) this.#subscribedBytes += VALUE_BYTES + textBytes(topic)
    this.memory.add(this.#subscribedBytes)
  }

  /** It is empty if the subscriptions are unknown. */
  get knownTopics(): Iterable<string> {
    return this.#subscribedTopics ?? []
  }

  isSubscribedTo(topic: string): boolean {
    return this.#subscribedTopics?.has(topic) ?? this.usesConsumerProtocol
  }

  #subscriptions(): ReadonlySet<string> | null {
    const topics = new Set<string>()
    for (const member of this.members.values()) {
      const subscribed = subscribedTopicsOf(member.metadataFor(this.protocolName))
      if (subscribed === null) return null
      for (const topic of subscribed) topics.add(topic)
      if (topics.size > SUBSCRIBED_TOPICS_MAX) return null
    }
    return topics
  }

  #count(protocols: readonly JoinGroupRequestProtocol[], by: number): void {
    for (const { name } of protocols) {
      const count = (this.#supporters.get(name) ?? 0) + by
      if (count === 0) this.#supporters.delete(name)
      else this.#supporters.set(name, count)
    }
  }
}
