// The state of a consumer group (KIP-848). Records and responses are left to edit.ts and the files beside it.
//
//   group epoch    rises when a subscription or a subscribed topic changes, or a member goes
//   target epoch   the group epoch for which the members' targets were computed
//   member epoch   the target epoch that a member has reached, having given up what is no longer its own
//
// Invariant: a partition has one owner at most, who has it as assigned or as being revoked.
import { ErrorCode } from '../../../model/error-codes.ts'
import type { Uuid } from '../../../model/uuid.ts'
import type { ConsumerGroupRegularExpressionValue } from '../../../wire/generated/consumer-group-records.ts'
import { textBytes, VALUE_BYTES } from '../../memory.ts'
import { CONSUMER_PROTOCOL_TYPE } from '../classic/consumer-protocol.ts'
import { EMPTY_HASH } from '../contract.ts'
import { type Committer, Group } from '../group.ts'
import type { CommittedOffset } from '../offsets.ts'
import { isClassic, isReconciled, type Member, memberBytes } from './member.ts'
import { areSame, each } from './partitions.ts'

const MEMBER_EPOCH_COMMITS_FROM = 9
const TOPIC_NAME_BYTES = 96

export type ResolvedRegex = Readonly<ConsumerGroupRegularExpressionValue>

/** The group's own records. */
export interface Epochs {
  readonly epoch: number
  /** The hash of the subscribed topics at that epoch, as Apache Kafka computes it. */
  readonly metadataHash: string
  readonly targetEpoch: number
  /** When the targets were computed, by the wall clock. It is 0 if they never were. */
  readonly targetTimestamp: number
}

export class ConsumerGroup extends Group {
  readonly kind = 'consumer'
  readonly protocolType = CONSUMER_PROTOCOL_TYPE
  epochs: Epochs = { epoch: 1, metadataHash: EMPTY_HASH, targetEpoch: 1, targetTimestamp: 0 }
  /** The subscribed topics may have changed since the hash was computed. */
  isHashStale = true
  readonly #members = new Map<string, Member>()
  readonly #idOfInstance = new Map<string, string>()
  readonly #owners = new Map<Uuid, Map<number, string>>()
  /** The members that do not have exactly their targets. */
  readonly #unsettled = new Set<string>()
  readonly #resolved = new Map<string, ResolvedRegex>()
  /** These count members. A topic also counts each regular expression that matches it. */
  readonly #topics = new Tally()
  readonly #regexes = new Tally()
  readonly #assignors = new Tally()
  readonly #classicProtocols = new Tally()
  #classicCount = 0

  get epoch(): number {
    return this.epochs.epoch
  }

  get members(): ReadonlyMap<string, Member> {
    return this.#members
  }

  get resolved(): ReadonlyMap<string, ResolvedRegex> {
    return this.#resolved
  }

  get topics(): ReadonlyMap<string, number> {
    return this.#topics
  }

  get regexes(): ReadonlyMap<string, number> {
    return this.#regexes
  }

  get state(): 'Empty' | 'Assigning' | 'Reconciling' | 'Stable' {
    const { epoch, targetEpoch } = this.epochs
    if (this.#members.size === 0) return 'Empty'
    if (epoch > targetEpoch) return 'Assigning'
    for (const member of this.#members.values()) if (!isReconciled(member, targetEpoch)) return 'Reconciling'
    return 'Stable'
  }

  /** Whether every partition is where it should be. Members that keep all theirs may not have heard of the epoch yet. */
  get isSettled(): boolean {
    return this.#members.size === 0 || (this.epochs.epoch === this.epochs.targetEpoch && this.#unsettled.size === 0)
  }

  get isBlank(): boolean {
    return false
  }

  get hasOnlyClassicMembers(): boolean {
    return this.#classicCount > 0 && this.#classicCount === this.#members.size
  }

  /** The assignor that most members ask for, or null if none asks. */
  get preferredAssignor(): string | null {
    let winner: string | null = null
    for (const [name, votes] of this.#assignors)
      if (winner === null || votes > this.#assignors.get(winner)!) winner = name
    return winner
  }

  staticMember(instanceId: string): Member | undefined {
    return this.#members.get(this.#idOfInstance.get(instanceId) ?? '')
  }

  ownerOf(topicId: Uuid, partition: number): string | undefined {
    return this.#owners.get(topicId)?.get(partition)
  }

  /** Returns the member's topics by name and by regular expression. A name may come twice. */
  topicsOf({ subscription: { subscribedTopicNames, subscribedTopicRegex } }: Member): readonly string[] {
    const matched = this.#resolved.get(subscribedTopicRegex ?? '')?.topics
    return matched === undefined ? subscribedTopicNames : subscribedTopicNames.concat(matched)
  }

  supportsClassic(protocolName: string): boolean {
    return (this.#classicProtocols.get(protocolName) ?? 0) === this.#classicCount
  }

  /** Adds, replaces or, with undefined, removes a member. */
  setMember(id: string, member: Member | undefined): void {
    const old = this.#members.get(id)
    if (old?.subscription !== member?.subscription) {
      if (member !== undefined) this.#countSubscription(member, 1)
      if (old !== undefined) this.#countSubscription(old, -1)
      if (old?.subscription.instanceId && this.#idOfInstance.get(old.subscription.instanceId) === id)
        this.#idOfInstance.delete(old.subscription.instanceId)
      if (member?.subscription.instanceId) this.#idOfInstance.set(member.subscription.instanceId, id)
    }
    if (old?.current !== member?.current) {
      if (old !== undefined) this.#release(old)
      if (member !== undefined) this.#acquire(member)
    }
    if (member === undefined) this.#members.delete(id)
    else this.#members.set(id, member)
    if (member === undefined || (member.current.revoking.size === 0 && areSame(member.current.assigned, member.target)))
      this.#unsettled.delete(id)
    else this.#unsettled.add(id)
    this.memory.add((member ? memberBytes(member) : 0) - (old ? memberBytes(old) : 0))
  }

  setResolved(regex: string, resolved: ResolvedRegex | undefined): void {
    const old = this.#resolved.get(regex)
    this.#countTopics(resolved?.topics ?? [], 1)
    this.#countTopics(old?.topics ?? [], -1)
    if (resolved === undefined) this.#resolved.delete(regex)
    else this.#resolved.set(regex, resolved)
    this.memory.add(resolvedBytes(resolved) - resolvedBytes(old))
  }

  /** The current epoch may commit any partition. An older one may commit those that the member has held since then (KIP-1251). */
  validateCommit(committer: Committer): ErrorCode {
    const { memberId, instanceId, epoch, isTransactional, apiVersion } = committer
    if (epoch < 0 && this.#members.size === 0) return ErrorCode.None
    if (isTransactional && epoch < 0 && memberId === '' && instanceId === null) return ErrorCode.None
    const member = this.#members.get(memberId)
    if (member === undefined) return ErrorCode.UnknownMemberId
    if (!isTransactional && !isClassic(member) && apiVersion < MEMBER_EPOCH_COMMITS_FROM)
      return ErrorCode.UnsupportedVersion
    const { assigned, revoking } = member.current
    const hasHeld = (topicId: Uuid, partition: number) =>
      epoch >=
      (assigned.get(topicId)?.get(partition) ?? revoking.get(topicId)?.get(partition) ?? Number.POSITIVE_INFINITY)
    if (epoch === member.current.epoch || (epoch < member.current.epoch && committer.every(hasHeld)))
      return ErrorCode.None
    return isTransactional || isClassic(member) ? ErrorCode.IllegalGeneration : ErrorCode.StaleMemberEpoch
  }

  validateFetch(memberId: string | null, epoch: number): ErrorCode {
    if (memberId === null && epoch < 0) return ErrorCode.None
    const member = this.#members.get(memberId ?? '')
    if (member === undefined) return ErrorCode.UnknownMemberId
    if (epoch === member.current.epoch) return ErrorCode.None
    return isClassic(member) ? ErrorCode.IllegalGeneration : ErrorCode.StaleMemberEpoch
  }

  validateOffsetDelete(): ErrorCode {
    return ErrorCode.None
  }

  isSubscribedTo(topic: string): boolean {
    return this.#topics.has(topic)
  }

  /** Nothing expires while a regular expression is unresolved, because its topics look unsubscribed. */
  retainedSinceMs({ commitTimestampMs }: CommittedOffset): number | null {
    return [...this.#regexes.keys()].every((regex) => this.#resolved.has(regex)) ? commitTimestampMs : null
  }

  #countSubscription({ subscription }: Member, by: number): void {
    const { subscribedTopicNames, subscribedTopicRegex, serverAssignor, classicMemberMetadata } = subscription
    this.#countTopics(subscribedTopicNames, by)
    if (subscribedTopicRegex) this.#regexes.add(subscribedTopicRegex, by)
    if (serverAssignor !== null) this.#assignors.add(serverAssignor, by)
    if (classicMemberMetadata === null) return
    this.#classicCount += by
    for (const { name } of classicMemberMetadata.supportedProtocols) this.#classicProtocols.add(name, by)
  }

  #countTopics(names: readonly string[], by: number): void {
    const before = this.#topics.size
    for (const name of names) this.#topics.add(name, by)
    if (this.#topics.size !== before) this.isHashStale = true
  }

  /** A compacted log may give a partition to two members for a moment. Then it belongs to the later epoch. */
  #acquire({ id, current }: Member): void {
    for (const [topicId, partition] of [...each(current.assigned), ...each(current.revoking)]) {
      const owners = this.#owners.get(topicId) ?? new Map<number, string>()
      const rival = this.#members.get(owners.get(partition) ?? '')
      if (rival === undefined || rival.current.epoch <= current.epoch)
        this.#owners.set(topicId, owners.set(partition, id))
    }
  }

  #release({ id, current }: Member): void {
    for (const [topicId, partition] of [...each(current.assigned), ...each(current.revoking)]) {
      const owners = this.#owners.get(topicId)
      if (owners?.get(partition) === id) owners.delete(partition)
      if (owners?.size === 0) this.#owners.delete(topicId)
    }
  }
}

class Tally extends Map<string, number> {
  add(key: string, by: number): void {
    const sum = (this.get(key) ?? 0) + by
    if (sum === 0) this.delete(key)
    else this.set(key, sum)
  }
}

function resolvedBytes(resolved: ResolvedRegex | undefined): number {
  return resolved?.topics.reduce((sum, name) => sum + TOPIC_NAME_BYTES + textBytes(name), VALUE_BYTES) ?? 0
}
