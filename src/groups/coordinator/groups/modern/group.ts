// The state of a group whose coordinator assigns: a consumer, streams or share group. Kafka calls them modern groups.
//
//   group epoch    rises when a subscription or a subscribed topic changes, or a member goes
//   target epoch   the group epoch for which the members' targets were computed
//   member epoch   the target epoch that a member has reached, having given up what is no longer its own
//
// Invariant: a partition has one owner at most, who has it as assigned or as being revoked. In a share group it has
// none, and sharers.
import { ErrorCode } from '../../../../base/model/error-codes.ts'
import type { Uuid } from '../../../../base/model/uuid.ts'
import { EMPTY_HASH } from '../contract.ts'
import { type Committer, Group } from '../group.ts'
import { type BaseSubscription, baseBytes, isReconciled, type ModernMember } from './member.ts'
import { areSame, each } from './partitions.ts'

const MEMBER_EPOCH_COMMITS_FROM = 9

/** The group's own records. */
export interface Epochs {
  readonly epoch: number
  /** The hash of the subscribed topics at that epoch, as Apache Kafka computes it. */
  readonly metadataHash: string
  readonly targetEpoch: number
  /** When the targets were computed, by the wall clock. It is 0 if they never were, or the group is empty. */
  readonly targetTimestamp: number
}

export const FIRST_EPOCHS: Epochs = { epoch: 1, metadataHash: EMPTY_HASH, targetEpoch: 1, targetTimestamp: 0 }

export type MemberOf<Of extends ModernGroup> = ReturnType<Of['newMember']>

export abstract class ModernGroup<Subscription extends BaseSubscription = BaseSubscription> extends Group {
  epochs = FIRST_EPOCHS
  /** The version of the topics for which the hash was computed, or -1 if the subscriptions have changed since. */
  #hashedVersion = -1
  readonly #members = new Map<string, ModernMember<Subscription>>()
  readonly #idOfInstance = new Map<string, string>()
  /** The owners' ids, by claim and partition. */
  readonly #owners = new Map<string, Map<number, string>>()
  /** The members that do not have exactly their targets. */
  readonly #unsettled = new Set<string>()

  abstract newMember(id: string): ModernMember<Subscription>

  /** Returns the topics of the hash. */
  abstract topicNames(): Iterable<string>

  /** Returns the key under which a member has the partitions that it reads of a topic. */
  protected abstract keyOfTopic(topicId: Uuid, name: string): string

  /** A subscription has come, with 1, or has gone, with -1. `members` is up to date. */
  protected abstract countSubscription(member: ModernMember<Subscription>, by: number): void

  get epoch(): number {
    return this.epochs.epoch
  }

  /** The subscribed topics may have changed since the hash was computed. */
  get isHashStale(): boolean {
    return this.#hashedVersion !== this.home.topics.version
  }

  set isHashStale(isStale: boolean) {
    this.#hashedVersion = isStale ? -1 : this.home.topics.version
  }

  get members(): ReadonlyMap<string, ModernMember<Subscription>> {
    return this.#members
  }

  get state(): string {
    const { epoch, targetEpoch } = this.epochs
    if (this.#members.size === 0) return 'Empty'
    if (epoch > targetEpoch) return 'Assigning'
    for (const member of this.#members.values()) if (!isReconciled(member, targetEpoch)) return 'Reconciling'
    return 'Stable'
  }

  /**
   * Whether every partition is where it should be. Members that keep all theirs may not have heard of the epoch yet.
   */
  get isSettled(): boolean {
    return this.#members.size === 0 || (this.epochs.epoch === this.epochs.targetEpoch && this.#unsettled.size === 0)
  }

  get isBlank(): boolean {
    return false
  }

  staticMember(instanceId: string): ModernMember<Subscription> | undefined {
    return this.#members.get(this.#idOfInstance.get(instanceId) ?? '')
  }

  /** Returns whether the member speaks the classic protocol. */
  isClassic(_: ModernMember<Subscription>): boolean {
    return false
  }

  /**
   * Returns what the member claims with a partition under this key. No two members have the same claim to a partition.
   */
  claimOf(_: ModernMember<Subscription>, key: string): string {
    return key
  }

  ownerOf(claim: string, partition: number): string | undefined {
    return this.#owners.get(claim)?.get(partition)
  }

  /** Returns how many members have the partition without owning it. */
  sharersOf(_topicId: Uuid, _partition: number): number {
    return 0
  }

  /** Returns whether no other member keeps this one from taking the partition. */
  isFreeFor({ id }: ModernMember<Subscription>, key: string, partition: number): boolean {
    return (this.ownerOf(key, partition) ?? id) === id
  }

  /** Adds, replaces or, with undefined, removes a member. */
  setMember(id: string, member: ModernMember<Subscription> | undefined): void {
    const old = this.#members.get(id)
    if (member === undefined) this.#members.delete(id)
    else this.#members.set(id, member)
    const oldInstance = old?.subscription.instanceId
    const instance = member?.subscription.instanceId
    const isResubscribed = old?.subscription !== member?.subscription
    if (oldInstance && oldInstance !== instance && this.#idOfInstance.get(oldInstance) === id)
      this.#idOfInstance.delete(oldInstance)
    if (isResubscribed && instance) this.#idOfInstance.set(instance, id)
    if (isResubscribed && member !== undefined) this.countSubscription(member, 1)
    if (isResubscribed && old !== undefined) this.countSubscription(old, -1)
    if (isResubscribed || old?.current !== member?.current) {
      if (old !== undefined) this.release(old)
      if (member !== undefined) this.acquire(member)
    }
    if (member === undefined || (member.current.revoking.size === 0 && areSame(member.current.assigned, member.target)))
      this.#unsettled.delete(id)
    else this.#unsettled.add(id)
    this.memory.add((member ? baseBytes(member) : 0) - (old ? baseBytes(old) : 0))
  }

  /**
   * The current epoch may commit any partition. An older one may commit those that the member has held since then
   * (KIP-1251).
   */
  validateCommit(committer: Committer): ErrorCode {
    const { memberId, instanceId, epoch, isTransactional, apiVersion } = committer
    if (epoch < 0 && this.#members.size === 0) return ErrorCode.None
    if (isTransactional && epoch < 0 && memberId === '' && instanceId === null) return ErrorCode.None
    const member = this.#members.get(memberId)
    if (member === undefined) return ErrorCode.UnknownMemberId
    if (!isTransactional && !this.isClassic(member) && apiVersion < MEMBER_EPOCH_COMMITS_FROM)
      return ErrorCode.UnsupportedVersion
    const { assigned, revoking } = member.current
    const hasHeld = (topicId: Uuid, partition: number, name: string) => {
      const key = this.keyOfTopic(topicId, name)
      return (
        epoch >= (assigned.get(key)?.get(partition) ?? revoking.get(key)?.get(partition) ?? Number.POSITIVE_INFINITY)
      )
    }
    if (epoch === member.current.epoch || (epoch < member.current.epoch && committer.every(hasHeld)))
      return ErrorCode.None
    return this.isClassic(member) ? ErrorCode.IllegalGeneration : ErrorCode.StaleMemberEpoch
  }

  validateFetch(memberId: string | null, epoch: number): ErrorCode {
    if (memberId === null && epoch < 0) return ErrorCode.None
    const member = this.#members.get(memberId ?? '')
    if (member === undefined) return ErrorCode.UnknownMemberId
    if (epoch === member.current.epoch) return ErrorCode.None
    return this.isClassic(member) ? ErrorCode.IllegalGeneration : ErrorCode.StaleMemberEpoch
  }

  validateOffsetDelete(): ErrorCode {
    return ErrorCode.None
  }

  /** A compacted log may give a partition to two members for a moment. Then it belongs to the later epoch. */
  protected acquire(member: ModernMember<Subscription>): void {
    const { id, current } = member
    for (const [key, partition] of [...each(current.assigned), ...each(current.revoking)]) {
      const claim = this.claimOf(member, key)
      const owners = this.#owners.get(claim) ?? new Map<number, string>()
      const rival = this.#members.get(owners.get(partition) ?? '')
      if (rival === undefined || rival.current.epoch <= current.epoch)
        this.#owners.set(claim, owners.set(partition, id))
    }
  }

  protected release(member: ModernMember<Subscription>): void {
    const { id, current } = member
    for (const [key, partition] of [...each(current.assigned), ...each(current.revoking)]) {
      const claim = this.claimOf(member, key)
      const owners = this.#owners.get(claim)
      if (owners?.get(partition) === id) owners.delete(partition)
      if (owners?.size === 0) this.#owners.delete(claim)
    }
  }
}
