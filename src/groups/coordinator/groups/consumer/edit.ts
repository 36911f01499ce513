// The steps by which a consumer group changes, beyond those in modern/edit.ts.
import type { Uuid } from '../../../../base/model/uuid.ts'
import type { Change } from '../change.ts'
import type { GroupMachineOptions, TopicShape } from '../contract.ts'
import { ModernEdit } from '../modern/edit.ts'
import { isReconciled } from '../modern/member.ts'
import type { Partitions } from '../modern/partitions.ts'
import { reconcile } from '../modern/reconcile.ts'
import type { GroupPolicy } from '../policy.ts'
import { ASSIGNORS } from './assignors.ts'
import type { ConsumerGroup, ResolvedRegex } from './group.ts'
import type { Member, Subscription } from './member.ts'
import * as records from './records.ts'

export class Edit extends ModernEdit<ConsumerGroup> {
  readonly #defaultAssignor: string
  readonly #policy: GroupPolicy

  constructor(group: ConsumerGroup, { topics, settings }: GroupMachineOptions, change: Change, policy: GroupPolicy) {
    super(group, records, topics, change)
    this.#policy = policy
    this.#defaultAssignor = settings.consumerGroup(group.id).assignors[0]!
  }

  /** The name of the assignor that computes the next targets. */
  get assignor(): string {
    const preferred = this.group.preferredAssignor ?? ''
    return ASSIGNORS.has(preferred) ? preferred : this.#defaultAssignor
  }

  override subscribe(id: string, subscription: Subscription): void {
    const old = this.group.members.get(id)
    super.subscribe(id, subscription)
    this.#dropIfUnused(old?.subscription.subscribedTopicRegex ?? null)
  }

  override remove(id: string): void {
    const { subscription } = this.member(id)
    super.remove(id)
    this.#dropIfUnused(subscription.subscribedTopicRegex)
  }

  resolve(regex: string, resolved: ResolvedRegex | undefined): void {
    const { group, change } = this
    const old = group.resolved.get(regex)
    group.setResolved(regex, resolved)
    change.onUndo(() => group.setResolved(regex, old))
    change.write(records.regexRecord(group.id, regex, resolved))
  }

  /** Takes a member towards its target. `owned` is what it says it has, or null. */
  reconcile(id: string, owned: Partitions | null): void {
    const { group } = this
    const member = this.member(id)
    const hasSameSubscription = !this.before.has(id) || this.before.get(id)?.subscription === member.subscription
    if (hasSameSubscription && isReconciled(member, group.epochs.targetEpoch)) return
    const names = new Set(group.topicsOf(member))
    const isSubscribed = (topicId: Uuid) => {
      const name = this.topics.nameOf(topicId)
      return name !== undefined && names.has(name)
    }
    this.assign(id, reconcile(group, member, isSubscribed, owned))
  }

  protected targetsOf(members: readonly Member[]): readonly Partitions[] {
    const topicsOf = this.#sharedTopics()
    const { assignor } = this
    const candidates = members.map((member) => ({
      ...member,
      instanceId: member.subscription.instanceId,
      topics: topicsOf(member),
    }))
    return this.#policy.adjustTargets(this.group, assignor, candidates, ASSIGNORS.get(assignor)!(candidates))
  }

  /** Returns a function that gives equal subscriptions the same array, and a topic the same object. */
  #sharedTopics(): (member: Member) => readonly TopicShape[] {
    const shapes = new Map(Array.from(this.group.topics.keys(), (name) => [name, this.topics.shapeOf(name)]))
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

  #dropIfUnused(regex: string | null): void {
    if (regex && !this.group.regexes.has(regex) && this.group.resolved.has(regex)) this.resolve(regex, undefined)
  }
}
