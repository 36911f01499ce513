// The state of a consumer group (KIP-848) beyond that in modern/group.ts: subscriptions and regular expressions.
import type { Uuid } from '../../../../base/model/uuid.ts'
import type { ConsumerGroupRegularExpressionValue } from '../../../../base/wire/generated/consumer-group-records.ts'
import { textBytes, VALUE_BYTES } from '../../memory.ts'
import { CONSUMER_PROTOCOL_TYPE } from '../classic/consumer-protocol.ts'
import { ModernGroup } from '../modern/group.ts'
import { Tally } from '../modern/tally.ts'
import type { CommittedOffset } from '../offsets.ts'
import { isClassic, type Member, newMember, type Subscription, subscriptionBytes } from './member.ts'

const TOPIC_NAME_BYTES = 96

export type ResolvedRegex = Readonly<ConsumerGroupRegularExpressionValue>

export class ConsumerGroup extends ModernGroup<Subscription> {
  readonly kind = 'consumer'
  readonly protocolType = CONSUMER_PROTOCOL_TYPE
  readonly #resolved = new Map<string, ResolvedRegex>()
  /** These count members. A topic also counts each regular expression that matches it. */
  readonly #topics = new Tally()
  readonly #regexes = new Tally()
  readonly #assignors = new Tally()
  readonly #classicProtocols = new Tally()
  #classicCount = 0

  get resolved(): ReadonlyMap<string, ResolvedRegex> {
    return this.#resolved
  }

  get topics(): ReadonlyMap<string, number> {
    return this.#topics
  }

  get regexes(): ReadonlyMap<string, number> {
    return this.#regexes
  }

  get hasOnlyClassicMembers(): boolean {
    return this.#classicCount > 0 && this.#classicCount === this.members.size
  }

  /** The assignor that most members ask for, or null if none asks. A tie goes by the name, not by who came first. */
  get preferredAssignor(): string | null {
    let winner: string | null = null
    for (const [name, votes] of this.#assignors) {
      const lead = winner === null ? 1 : votes - this.#assignors.get(winner)!
      if (lead > 0 || (lead === 0 && name > winner!)) winner = name
    }
    return winner
  }

  /** Returns the member's topics by name and by regular expression. A name may come twice. */
  topicsOf({ subscription: { subscribedTopicNames, subscribedTopicRegex } }: Member): readonly string[] {
    const matched = this.#resolved.get(subscribedTopicRegex ?? '')?.topics
    return matched === undefined ? subscribedTopicNames : subscribedTopicNames.concat(matched)
  }

  supportsClassic(protocolName: string): boolean {
    return (this.#classicProtocols.get(protocolName) ?? 0) === this.#classicCount
  }

  newMember(id: string): Member {
    return newMember(id)
  }

  topicNames(): Iterable<string> {
    return this.#topics.keys()
  }

  override isClassic(member: Member): boolean {
    return isClassic(member)
  }

  setResolved(regex: string, resolved: ResolvedRegex | undefined): void {
    const old = this.#resolved.get(regex)
    this.#countTopics(resolved?.topics ?? [], 1)
    this.#countTopics(old?.topics ?? [], -1)
    if (resolved === undefined) this.#resolved.delete(regex)
    else this.#resolved.set(regex, resolved)
    this.memory.add(resolvedBytes(resolved) - resolvedBytes(old))
  }

  isSubscribedTo(topic: string): boolean {
    return this.#topics.has(topic)
  }

  /** Nothing expires while a regular expression is unresolved, because its topics look unsubscribed. */
  retainedSinceMs({ commitTimestampMs }: CommittedOffset): number | null {
    return [...this.#regexes.keys()].every((regex) => this.#resolved.has(regex)) ? commitTimestampMs : null
  }

  protected keyOfTopic(topicId: Uuid): string {
    return topicId
  }

  protected countSubscription({ subscription }: Member, by: number): void {
    this.memory.add(by * subscriptionBytes(subscription))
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
}

function resolvedBytes(resolved: ResolvedRegex | undefined): number {
  return resolved?.topics.reduce((sum, name) => sum + TOPIC_NAME_BYTES + textBytes(name), VALUE_BYTES) ?? 0
}
