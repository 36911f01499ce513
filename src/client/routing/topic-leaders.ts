import { Alarm } from '../../base/lib/alarm.ts'
import { realClock } from '../../base/lib/real-env.ts'
import { ErrorCode } from '../../base/model/error-codes.ts'
import type { KeyHash } from '../../base/model/key-hashes.ts'
import type { MetadataResponse } from '../../base/wire/generated/03-metadata.ts'
import { type Client, hasCode, RefusedError, throwIfError } from '../client.ts'
import { UnreadableError } from '../unreadable.ts'
import { type Leadership, NO_LEADER, soleAddressOf, watchedMetadataOf } from './metadata.ts'
import { BACKOFF_MS, Failures, isTransient, pause, RETRY_TIMEOUT_MS } from './retries.ts'
import type { Router } from './router.ts'

const REFRESH_MS = 2000
const SERVICE_REFRESH_MS = 10_000
/** A leader that has not responded for this long may have been replaced. */
export const OVERDUE_MS = 1500
/** A broker or shard reports a new topic as unknown until it has the metadata. */
const CREATION_MS = 3000
/** The topic is certain to come if this client has created it. Java's producer waits as long. */
const OWN_CREATION_MS = 60_000

export class TopicLeaders {
  readonly topic: string
  readonly router: Router
  readonly #isProducer: boolean
  /** By partition. */
  readonly #leaderships: Leadership[] = []
  /** It is null before the first response that has the topic. */
  #topicId: string | null = null
  /** The id before the topic was last created again. A broker that lags may still show it. */
  #formerTopicId: string | null = null
  /** The error of the last refresh, if another one would fail too. */
  refusal: Error | null = null
  /** If this is set, it is asked whenever the topic is new or has more partitions, and before those are used. */
  lookUpHash: ((broker: Client, topic: string) => Promise<KeyHash | null>) | null = null
  /** The topic takes a key only in the partition that this hash gives it. */
  requiredHash: KeyHash | null = null
  /** For this long, every refresh has shown an earlier leader epoch than one that is known. */
  behindForMs = 0
  #behindSinceMs: number | null = null
  #turn = 0
  /** No broker has known the topic at any refresh that began between these times. It is null if the last one did. */
  #missing: { readonly sinceMs: number; readonly untilMs: number } | null = null
  #isClosed = false
  readonly #alarm = new Alarm()

  /**
   * A producer outlasts any outage while it has nothing to write.
   * A consumer ends when the topic or all brokers are gone.
   */
  constructor(router: Router, topic: string, role: 'producer' | 'consumer') {
    this.#isProducer = role === 'producer'
    this.topic = topic
    this.router = router
  }

  /** Looks the topic up. From then until the router closes, `onLost` is called if the caller cannot continue. */
  async open(
    onLost: (error: unknown) => void,
    mayBeNew = this.#isProducer,
    mayCreate = this.#isProducer,
  ): Promise<void> {
    await this.find(mayBeNew, mayCreate)
    this.#keepCurrent().catch((error) => this.#isClosed || onLost(error))
  }

  /** Only this look-up may have the brokers create the topic, so no write brings a deleted one back. */
  async find(mayBeNew: boolean, mayCreate: boolean): Promise<void> {
    const { notify, createdTopics } = this.router
    const failures = new Failures(
      this.topic,
      notify,
      createdTopics.has(this.topic) ? 2 * OWN_CREATION_MS : RETRY_TIMEOUT_MS,
    )
    const beganMs = realClock.nowMs()
    for (;;) {
      try {
        await this.refresh(mayCreate)
        break
      } catch (error) {
        const code = error instanceof RefusedError ? error.code : ErrorCode.None
        const creationMs = createdTopics.has(this.topic) ? OWN_CREATION_MS : mayBeNew ? CREATION_MS : 0
        const mayBeCreated = code === ErrorCode.UnknownTopicOrPartition && realClock.nowMs() - beganMs < creationMs
        if (!mayBeCreated && code !== ErrorCode.LeaderNotAvailable) throw error
        failures.add(error)
        await pause(BACKOFF_MS, this.router.closed)
      }
    }
    createdTopics.delete(this.topic)
  }

  get topicId(): string {
    return this.#topicId!
  }

  /** No broker knew the topic at the last refresh. */
  get isMissing(): boolean {
    return this.#missing !== null
  }

  /** Whether the topic was still missing after that time, and for longer than a broker takes to learn of a new one. */
  isDeletedAfter(timeMs: number): boolean {
    const missing = this.#missing
    if (missing === null || this.router.createdTopics.has(this.topic)) return false
    return missing.untilMs > timeMs && missing.untilMs - missing.sinceMs >= CREATION_MS
  }

  get partitionCount(): number {
    return this.#leaderships.length
  }

  leadershipOf(partition: number): Leadership {
    return this.#leaderships[partition] ?? { leaderId: NO_LEADER, leaderEpoch: -1 }
  }

  /** Sends a request to a leader, once. */
  async atLeader<Response>(
    leaderId: number,
    send: (leader: Client) => Promise<Response>,
    lane = `leader ${leaderId} ${this.topic}`,
  ): Promise<Response> {
    try {
      if (leaderId === NO_LEADER) throw new RefusedError(ErrorCode.LeaderNotAvailable, 'it has no leader')
      return await this.router.use(lane, this.router.addressOf(leaderId)!, send)
    } catch (error) {
      if (isTransient(error)) this.refreshSoon()
      throw error
    }
  }

  /** Repeats a request while the partition fails over, so it must be safe to repeat. */
  retryAtLeader<Response>(partition: number, signal: AbortSignal, send: (leader: Client) => Promise<Response>) {
    const failures = new Failures(`${this.topic}-${partition}`, this.router.notify)
    return failures.retry(signal, () => this.atLeader(this.leadershipOf(partition).leaderId, send))
  }

  /** Abandons the topic's requests in flight to the broker. */
  abandon(leaderId: number): void {
    this.router.drop(`leader ${leaderId} ${this.topic}`, 'it is no longer the leader')
  }

  readonly refreshSoon = (): void => {
    this.#alarm.ring()
  }

  /** Ends the refreshes before the router closes. */
  readonly close = (): void => {
    this.#isClosed = true
    this.router.closed.removeEventListener('abort', this.close)
    this.router.onHangUp.delete(this.refreshSoon)
    this.#alarm.ring()
  }

  async #keepCurrent(): Promise<void> {
    const { notify, closed, isService } = this.router
    const failures = new Failures(this.topic, notify, this.#isProducer ? Number.POSITIVE_INFINITY : RETRY_TIMEOUT_MS)
    closed.addEventListener('abort', this.close)
    this.router.onHangUp.add(this.refreshSoon)
    while (!closed.aborted && !this.#isClosed) {
      await this.#alarm.wait(isService ? SERVICE_REFRESH_MS : REFRESH_MS)
      if (this.#isClosed) return
      try {
        await this.refresh()
        failures.clear()
      } catch (error) {
        // A service's requests report their own errors. Only a consumer of a deleted topic would wait for ever.
        const isGone = !isTransient(error) || hasCode(error, ErrorCode.UnknownTopicOrPartition)
        if (isService && (this.#isProducer || !isGone)) failures.clear()
        else {
          failures.add(error)
          this.#alarm.ring()
        }
      }
      await pause(failures.backoffMs, closed)
    }
  }

  async refresh(mayCreate = false): Promise<void> {
    const askedMs = realClock.nowMs()
    const { response, sole, hash } = await this.router
      .atAny(this.#turn++, async (broker) => {
        const response = await watchedMetadataOf(broker, this.topic, mayCreate)
        this.#check(response)
        const { topicId, partitions } = response.topics[0]!
        const isKnown = topicId === this.#topicId && partitions.length <= this.partitionCount
        const sole = await soleAddressOf(broker, response)
        return { response, sole, hash: isKnown ? undefined : await this.lookUpHash?.(broker, this.topic) }
      })
      .catch((error) => {
        const isMissing = hasCode(error, ErrorCode.UnknownTopicOrPartition)
        this.#missing = isMissing ? { sinceMs: this.#missing?.sinceMs ?? askedMs, untilMs: askedMs } : null
        this.refusal = isTransient(error) ? null : error
        throw error
      })
    this.#missing = null
    this.refusal = null
    const { topicId, partitions } = response.topics[0]!
    if (topicId === this.#formerTopicId) return
    if (this.#topicId !== null && topicId !== this.#topicId) {
      // A command's offsets mean nothing in the new topic. The group of a service begins it anew.
      if (!this.#isProducer && !this.router.isService) throw recreatedError(this.topic)
      this.#formerTopicId = this.#topicId
      this.#leaderships.length = 0
      this.router.createdTopics.delete(this.topic)
    }
    this.#topicId = topicId
    if (hash !== undefined) this.requiredHash = hash
    this.router.learn(response, sole)
    this.#noteBehind(partitions.some((each) => each.leaderEpoch < this.leadershipOf(each.partitionIndex).leaderEpoch))
    for (const { partitionIndex, leaderId, leaderEpoch } of partitions) {
      const known = this.leadershipOf(partitionIndex)
      if (leaderEpoch < known.leaderEpoch || partitionIndex >= partitions.length) continue
      if (leaderId !== known.leaderId) this.abandon(known.leaderId)
      this.#leaderships[partitionIndex] = {
        leaderId: this.router.addressOf(leaderId) === undefined ? NO_LEADER : leaderId,
        leaderEpoch,
      }
    }
  }

  #noteBehind(isBehind: boolean): void {
    const nowMs = realClock.nowMs()
    this.#behindSinceMs = isBehind ? (this.#behindSinceMs ?? nowMs) : null
    this.behindForMs = nowMs - (this.#behindSinceMs ?? nowMs)
  }

  #check(response: MetadataResponse): void {
    this.router.requireSameCluster(response)
    const { errorCode = ErrorCode.UnknownTopicOrPartition, partitions = [] } = response.topics[0] ?? {}
    throwIfError(errorCode, this.#messageOf(errorCode))
    if (partitions.length === 0) throw new RefusedError(ErrorCode.LeaderNotAvailable, null)
  }

  #messageOf(errorCode: number): string | null {
    if (errorCode === ErrorCode.UnknownTopicOrPartition) return `there is no topic ${this.topic}`
    if (errorCode === ErrorCode.TopicAuthorizationFailed) return `the user has no right to the topic ${this.topic}`
    if (errorCode !== ErrorCode.InvalidTopicException) return null
    // The response has no message. A broker refuses a name of this form only because of another topic.
    if (!/^(?!\.\.?$)[\w.-]{1,249}$/.test(this.topic)) return `'${this.topic}' is not a valid topic name`
    return `'${this.topic}' collides with a topic whose name differs only in '.' and '_', or in letter case`
  }
}

export function recreatedError(topic: string): UnreadableError {
  return new UnreadableError(`${topic} was deleted and created again`)
}

/** A member's topics by name. Those of a subscription by pattern come and go. */
export type Topics = ReadonlyMap<string, TopicLeaders>

export function topicsByName(all: readonly TopicLeaders[]): Topics {
  return new Map(all.map((leaders) => [leaders.topic, leaders]))
}
