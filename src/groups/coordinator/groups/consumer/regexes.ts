// Resolves the regular expressions that members subscribe to, in slices that do not hold up the shard.
//
// An expression matches only the topics that one subscriber may describe. It is resolved again when a topic is created
// or deleted, and after `group.consumer.regex.refresh.interval.ms`, which is when changed ACLs take effect. If its
// subscribers are different users, it waits for the next heartbeat and takes that member's rights, as in Apache Kafka.
import { type LinearPattern, linearPattern } from '../../../../base/lib/linear-pattern.ts'
import { isSameValue } from '../../../../base/lib/same-value.ts'
import type { Caller } from '../../../../base/model/caller.ts'
import { ErrorCode } from '../../../../base/model/error-codes.ts'
import { Timer, type Turn } from '../../turn.ts'
import type { GroupMachineOptions } from '../contract.ts'
import type { Groups } from '../groups.ts'
import { type Cause, rebalanceMember } from '../history.ts'
import type { ConsumerGroup } from './group.ts'
import type { Member } from './member.ts'
import type { Membership } from './membership.ts'

/** Clients join all their patterns into one. */
const REGEX_CHARACTERS_MAX = 4000
/** The work of a slice: characters of names, times the size of the compiled pattern. */
const SLICE_WORK = 40_000
/**
 * A new result is hashed and stored whole, in one turn, which takes about 5 µs for each topic. A rest of ten times that
 * leaves the shard to others while topics are created in a row.
 */
const REST_MS_PER_TOPIC = 0.05
/** Apache Kafka waits this long between any two resolutions of a group. */
const REST_MS_MAX = 10_000

interface Subscriber {
  caller: Caller
  hasSeveralUsers: boolean
  /** The count of changes to topics when the last resolution began, or -1 if none has. */
  topicsVersion: number
  resolvedMs: number
  /** Its job gets no slice before this time. */
  restsUntilMs: number
}

interface Job {
  readonly group: ConsumerGroup
  readonly regex: string
  readonly subscriber: Subscriber
  readonly caller: Caller
  readonly cause: Cause
  readonly matched: string[]
  /** The job has these from its first slice on. */
  work?: { readonly names: Iterator<string>; readonly pattern: LinearPattern | null }
}

export function isValidRegex(regex: string): boolean {
  return linearPattern(regex, REGEX_CHARACTERS_MAX) !== null
}

export class Regexes {
  readonly #turn: Turn
  readonly #groups: Groups
  readonly #membership: Membership
  readonly #options: GroupMachineOptions
  readonly #subscribers = new WeakMap<ConsumerGroup, Map<string, Subscriber>>()
  /** A subscriber has one job at most. They are in the order of their turns. */
  readonly #jobs = new Map<Subscriber, Job>()
  readonly #timer = new Timer(() => this.#onTimer())

  constructor(turn: Turn, groups: Groups, membership: Membership, options: GroupMachineOptions) {
    this.#turn = turn
    this.#groups = groups
    this.#membership = membership
    this.#options = options
  }

  /** Returns whether the member waits for its expression to be resolved. */
  onHeartbeat(group: ConsumerGroup, { id, subscription }: Member, caller: Caller): boolean {
    const regex = subscription.subscribedTopicRegex
    if (!regex) return false
    const subscribers = this.#subscribers.get(group) ?? new Map<string, Subscriber>()
    const subscriber = subscribers.get(regex) ?? newSubscriber(caller)
    if (!subscribers.has(regex)) {
      for (const known of subscribers.keys()) if (!group.regexes.has(known)) subscribers.delete(known)
      this.#subscribers.set(group, subscribers.set(regex, subscriber))
      this.#groups.watchingTopics.add(group)
    }
    subscriber.hasSeveralUsers ||= subscriber.caller.principal !== caller.principal
    subscriber.caller = caller
    const isResolved = group.resolved.has(regex)
    const isOld =
      this.#turn.nowMs - subscriber.resolvedMs >= this.#options.settings.consumerGroup(group.id).regexRefreshMs
    if (isResolved && !isOld && subscriber.topicsVersion === this.#groups.topics.version) return false
    const kind =
      group.home.history.open === null && group.members.get(id)!.current.previousEpoch <= 0 ? 'join' : 'subscription'
    const own = { kind, member: rebalanceMember(id, subscription), reason: 'it has a new regular expression' } as const
    this.#begin(group, regex, subscriber, isResolved ? MATCHES_CHANGED : own)
    return !isResolved
  }

  onTopicsChanged(groups: readonly ConsumerGroup[]): void {
    for (const group of groups)
      for (const [regex, subscriber] of this.#subscribers.get(group) ?? [])
        if (!subscriber.hasSeveralUsers) this.#begin(group, regex, subscriber, MATCHES_CHANGED)
  }

  #begin(group: ConsumerGroup, regex: string, subscriber: Subscriber, cause: Cause): void {
    if (this.#jobs.has(subscriber)) return
    this.#jobs.set(subscriber, { group, regex, subscriber, caller: subscriber.caller, cause, matched: [] })
    this.#turn.schedule(this.#timer, 0)
  }

  #onTimer(): void {
    const { nowMs } = this.#turn
    let nextMs = Number.POSITIVE_INFINITY
    for (const [{ restsUntilMs }, job] of this.#jobs) {
      nextMs = Math.min(nextMs, restsUntilMs)
      if (restsUntilMs > nowMs) continue
      this.#runSlice(job)
      break
    }
    if (this.#jobs.size > 0) this.#turn.schedule(this.#timer, Math.max(1, nextMs - nowMs))
  }

  #runSlice(job: Job): void {
    const { topics } = this.#options
    const { group, regex, subscriber, matched } = job
    this.#jobs.delete(subscriber)
    if (this.#groups.find(group.id) === group && group.regexes.has(regex)) {
      if (job.work === undefined) {
        job.work = { names: topics.names()[Symbol.iterator](), pattern: linearPattern(regex, REGEX_CHARACTERS_MAX) }
        subscriber.topicsVersion = this.#groups.topics.version
      }
      const { names, pattern } = job.work
      // Apache Kafka may have accepted an expression that is too large here. It keeps the topics that it has.
      let isDone = pattern === null
      for (let work = 0; work < SLICE_WORK && !isDone;) {
        const next = names.next()
        if (next.done) isDone = true
        else {
          work += next.value.length * pattern!.size
          if (pattern!.matches(next.value) && topics.mayDescribe(job.caller, next.value)) matched.push(next.value)
        }
      }
      if (!isDone) this.#jobs.set(subscriber, job)
      else this.#finish(job, pattern === null ? (group.resolved.get(regex)?.topics ?? []) : matched)
    }
  }

  /** After a failure, the next heartbeat begins anew. */
  #finish({ group, regex, subscriber, cause }: Job, matched: readonly string[]): void {
    subscriber.resolvedMs = this.#turn.nowMs
    subscriber.restsUntilMs = this.#turn.nowMs + Math.min(REST_MS_MAX, Math.floor(matched.length * REST_MS_PER_TOPIC))
    const topics = [...new Set(matched)].sort()
    const old = group.resolved.get(regex)
    const isSame = isSameValue([...(old?.topics ?? [])].sort(), topics)
    if (old !== undefined && isSame) return
    const edit = this.#membership.edit(group)
    const { heldBytes } = group.home.memory
    // With a version of -1, Apache Kafka resolves the expression again when it takes over.
    edit.resolve(regex, { topics, version: -1, timestamp: this.#turn.wallMs })
    if (!isSame) edit.causes.push(cause)
    edit.advanceEpoch()
    if (this.#membership.commit(edit, heldBytes) !== ErrorCode.None) subscriber.topicsVersion = -1
  }
}

function newSubscriber(caller: Caller): Subscriber {
  return { caller, hasSeveralUsers: false, topicsVersion: -1, resolvedMs: 0, restsUntilMs: 0 }
}

const MATCHES_CHANGED: Cause = {
  kind: 'topics',
  member: null,
  reason: 'a regular expression matches other topics than before',
}
