// The steps by which a consumer group changes. Each changes the state at once, and adds its record and its undoing to one `Change`.
import type { Uuid } from '../../../model/uuid.ts'
import { Change } from '../change.ts'
import type { ConsumerGroupSettings, GroupTopics, TopicShape } from '../contract.ts'
import type { Cause } from '../history.ts'
import { ASSIGNORS } from './assignors.ts'
import type { ConsumerGroup, Epochs, ResolvedRegex } from './group.ts'
import { type Assignment, isReconciled, type Member, newMember, type Subscription } from './member.ts'
import { areSame, type Partitions } from './partitions.ts'
import { reconcile } from './reconcile.ts'
import * as records from './records.ts'

export class Edit {
  readonly group: ConsumerGroup
  readonly change: Change
  /** The causes of a new epoch. */
  readonly causes: Cause[] = []
  /** What each changed member was before, by id. It is undefined for a new one. */
  readonly before = new Map<string, Member | undefined>()
  /** The members that have taken the place of a static one. Their partitions have not moved. */
  readonly successors = new Set<string>()
  readonly #topics: GroupTopics
  #advancedCauses = 0

  constructor(group: ConsumerGroup, topics: GroupTopics, change = new Change()) {
    this.group = group
    this.change = change
    this.#topics = topics
  }

  member(id: string): Member {
    return this.group.members.get(id)!
  }

  /** Adds the member if it is new. */
  subscribe(id: string, subscription: Subscription): void {
    const old = this.group.members.get(id) ?? newMember(id)
    const member = this.#set({ ...old, subscription })
    this.change.write(records.subscriptionRecord(this.group.id, member))
    this.#dropIfUnused(old.subscription.subscribedTopicRegex)
  }

  assign(id: string, current: Assignment): void {
    if (current !== this.member(id).current)
      this.change.write(records.currentRecord(this.group.id, this.#set({ ...this.member(id), current })))
  }

  remove(id: string): void {
    const { subscription } = this.member(id)
    this.#remove(id)
    this.#dropIfUnused(subscription.subscribedTopicRegex)
  }

  /** A static member's successor takes its subscription and its partitions under another id, without a new epoch. */
  succeed(old: Member, id: string): void {
    this.#remove(old.id)
    const member = this.#set({ ...old, id, current: { ...old.current, epoch: 0, previousEpoch: 0 } })
    for (const record of [records.subscriptionRecord, records.targetRecord, records.currentRecord])
      this.change.write(record(this.group.id, member))
    this.successors.add(id)
  }

  resolve(regex: string, resolved: ResolvedRegex | undefined): void {
    const { group, change } = this
    const old = group.resolved.get(regex)
    group.setResolved(regex, resolved)
    change.onUndo(() => group.setResolved(regex, old))
    change.write(records.regexRecord(group.id, regex, resolved))
  }

  /** Raises the group epoch if there is a new cause, or if a subscribed topic has changed. */
  advanceEpoch(): void {
    const { group, change, causes } = this
    const { epochs, isHashStale } = group
    const metadataHash = isHashStale ? this.#topics.hashOf(group.topics.keys()) : epochs.metadataHash
    group.isHashStale = false
    change.onUndo(() => (group.isHashStale ||= isHashStale))
    if (causes.length === this.#advancedCauses) {
      if (metadataHash === epochs.metadataHash) return
      causes.push({ kind: 'topics', member: null, reason: 'a subscribed topic was created or deleted, or has changed' })
    }
    this.#advancedCauses = causes.length
    this.#setEpochs({ epoch: epochs.epoch + 1, metadataHash })
    change.write(records.epochRecord(group))
  }

  /**
   * Computes the targets for the group epoch, at most once an assignment interval. A member learns of its target only at its next
   * heartbeat, so where the assignor has a choice, it takes the members whose heartbeats are due first.
   */
  advanceTarget(settings: ConsumerGroupSettings, wallMs: number, heartbeatDueMs: (id: string) => number): void {
    const { group, change } = this
    const { epoch, targetEpoch, targetTimestamp } = group.epochs
    // The wall clock may have gone back.
    const isTooSoon =
      targetTimestamp !== 0 && wallMs >= targetTimestamp && wallMs < targetTimestamp + settings.assignmentIntervalMs
    if (targetEpoch >= epoch || isTooSoon) return
    const members = [...group.members.values()].sort((a, b) => heartbeatDueMs(a.id) - heartbeatDueMs(b.id))
    const topicsOf = this.#sharedTopics()
    const assignor = ASSIGNORS.get(group.preferredAssignor ?? '') ?? ASSIGNORS.get(settings.assignors[0]!)!
    const targets = assignor(
      members.map((member) => ({ ...member, instanceId: member.subscription.instanceId, topics: topicsOf(member) })),
    )
    for (const [i, member] of members.entries()) {
      if (!areSame(member.target, targets[i]!))
        change.write(records.targetRecord(group.id, this.#set({ ...member, target: targets[i]! })))
    }
    this.#setEpochs({ targetEpoch: epoch, targetTimestamp: wallMs })
    change.write(records.targetEpochRecord(group))
  }

  /** Takes a member towards its target. `owned` is what it says it has, or null. */
  reconcile(id: string, owned: Partitions | null): void {
    const { group } = this
    const member = this.member(id)
    const hasSameSubscription = !this.before.has(id) || this.before.get(id)?.subscription === member.subscription
    if (hasSameSubscription && isReconciled(member, group.epochs.targetEpoch)) return
    const names = new Set(group.topicsOf(member))
    const isSubscribed = (topicId: Uuid) => {
      const name = this.#topics.nameOf(topicId)
      return name !== undefined && names.has(name)
    }
    this.assign(id, reconcile(group, member, isSubscribed, owned))
  }

  /** Returns a function that gives equal subscriptions the same array, and a topic the same object. */
  #sharedTopics(): (member: Member) => readonly TopicShape[] {
    const shapes = new Map(Array.from(this.group.topics.keys(), (name) => [name, this.#topics.shapeOf(name)]))
    const known = new Map<string, readonly TopicShape[]>()
    return (member) => {
      const key = JSON.stringify([member.subscription.subscribedTopicNames, member.subscription.subscribedTopicRegex])
      if (!known.has(key))
        known.set(
          key,
          records.distinct(this.group.topicsOf(member)).flatMap((name) => shapes.get(name) ?? []),
        )
      return known.get(key)!
    }
  }

  #set(member: Member): Member {
    this.#put(member.id, member)
    return member
  }

  #remove(id: string): void {
    this.#put(id, undefined)
    this.change.write(...records.memberTombstones(this.group.id, id))
  }

  #put(id: string, member: Member | undefined): void {
    const { group } = this
    const old = group.members.get(id)
    if (!this.before.has(id)) this.before.set(id, old)
    group.setMember(id, member)
    this.change.onUndo(() => group.setMember(id, old))
  }

  #setEpochs(changed: Partial<Epochs>): void {
    const { group } = this
    const old = group.epochs
    group.epochs = { ...old, ...changed }
    this.change.onUndo(() => (group.epochs = old))
  }

  #dropIfUnused(regex: string | null): void {
    if (regex && !this.group.regexes.has(regex) && this.group.resolved.has(regex)) this.resolve(regex, undefined)
  }
}
