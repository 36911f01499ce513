// Appends rejected records, and those at the delivery count limit, to their group's dead-letter topic (KIP-1191). It
// retries for as long as it takes, so a record may arrive twice. Meanwhile the record stays open, and a notice says
// why. Letters count against the `producer_byte_rate` of the group's worker, and wait while that is used up.
//
// Owner: the shard. Each share partition has one append in flight.

import {
  DEAD_LETTERS_ENABLE,
  DEAD_LETTERS_PREFIX,
  settersOf,
  shortLifeOf,
  type TopicLimits,
  takesDeadLetters,
} from '../../../base/config/groups/dead-letter-topics.ts'
import type { TopicSettings } from '../../../base/config/topic-configs.ts'
import { nextBackoffMs } from '../../../base/lib/backoff.ts'
import type { Clock } from '../../../base/lib/env.ts'
import type { Caller } from '../../../base/model/caller.ts'
import { ErrorCode, errorName } from '../../../base/model/error-codes.ts'
import { QuotaKey } from '../../../base/model/quota.ts'
import { RESOURCE_GROUP } from '../../../cluster/metadata/configs.ts'
import { decoyKeyOf } from '../../../cluster/metadata/decoy-key.ts'
import type { ImageView } from '../../../cluster/metadata/image.ts'
import { dynamicSetting } from '../../../cluster/metadata/topic-defaults.ts'
import { noQuotas, type Quotas } from '../../../cluster/quota/quotas.ts'
import { type Authorizer, allowAll } from '../../../cluster/security/authorizer.ts'
import type { DeadLetter, OffsetRange, QueueNotice } from '../../../groups/share/contract.ts'
import type { Routes } from '../../../storage/shard-storage/routes.ts'
import { missingRight } from '../../api/dead-letter-rights.ts'
import type { InternalProducer } from '../produce/internal-producer.ts'
import { deadLetterBatch, type Origin } from './dead-letter-records.ts'

const AUTO_CREATE = 'errors.deadletterqueue.auto.create.topics.enable'
const RETRY_MS_MIN = 50
const RETRY_MS_MAX = 2000
/** A change of the topic's leader is over sooner, and is worth no warning. */
const QUIET_MS = 1000
/** A controller of Apache Kafka makes no secret, so the same one is asked only this often. */
const SECRET_RETRY_MS = 60_000

/** One share partition. It must be the same object in every call. */
export interface DeadLetterSource extends Origin {
  /**
   * Returns the group's current configs. With null it has no dead-letter topic any more, and its letters count as
   * appended.
   */
  target(): { readonly topic: string; readonly copiesRecords: boolean } | null
  /** Returns whose quota pays for the letters, if anybody's does. */
  payer(): Caller | undefined
  /** Once the share partition is dropped, its letters are forgotten. */
  isDropped(): boolean
  /** It is called after each failed attempt, once the failures have lasted. */
  onStuck(topic: string, problem: string): void
  /** A letter is written, but without its copy, or to a topic that will not keep it long enough. */
  onFlaw(cause: QueueNotice['cause'], text: string): void
  /** It is called outside a tick. */
  onAppended(ranges: readonly OffsetRange[]): void
}

export interface DeadLettersOptions {
  settings: Readonly<{
    'node.id': number
    [DEAD_LETTERS_PREFIX]: string
    [AUTO_CREATE]: boolean
  }>
  image: {
    readonly epoch: number
    readonly configs: ImageView['configs']
    readonly topics: Pick<ImageView['topics'], 'partitionCountOf'>
  }
  authorizer: Authorizer | undefined
  quotas: Pick<Quotas, 'charge' | 'burstOf'> | undefined
  routes: Pick<Routes, 'topicByName'>
  settingsOf: (
    topic: string,
  ) => Pick<TopicSettings, 'maxMessageBytes' | 'retentionMs' | 'cleanupPolicy' | 'retentionHold'>
  producer: Pick<InternalProducer, 'produce'>
  /** Creates the topic with `errors.deadletterqueue.group.enable`, and resolves to the error. */
  createDeadLetterTopic: ((name: string, source: TopicLimits) => Promise<number>) | undefined
  /** It is missing without an authorizer, where a seal would prove nothing that matters. */
  ensureSecret: (() => Promise<void>) | undefined
  clock: Clock
}

export class DeadLetters {
  readonly #options: DeadLettersOptions
  readonly #queues = new Map<DeadLetterSource, DeadLetter[]>()
  #secretRequest: { readonly done: Promise<void>; readonly untilMs: number; readonly epoch: number } | null = null

  constructor(options: DeadLettersOptions) {
    this.#options = options
  }

  append(source: DeadLetterSource, letters: readonly DeadLetter[]): void {
    const queue = this.#queues.get(source)
    if (queue !== undefined) for (const letter of letters) queue.push(letter)
    else if (letters.length > 0) void this.#drain(source, [...letters])
  }

  async #drain(source: DeadLetterSource, queue: DeadLetter[]): Promise<void> {
    this.#queues.set(source, queue)
    for (let retryMs = RETRY_MS_MIN; queue.length > 0 && !source.isDropped();) {
      const result = await this.#attempt(source, queue).catch((error: Error) => error.message)
      if (source.isDropped()) break
      if (typeof result === 'number') {
        retryMs = RETRY_MS_MIN
        source.onAppended(takeFirst(queue, result))
        continue
      }
      if (retryMs >= QUIET_MS) source.onStuck(source.target()?.topic ?? '', result)
      await this.#options.clock.sleep(retryMs)
      retryMs = nextBackoffMs(retryMs, RETRY_MS_MAX)
    }
    this.#queues.delete(source)
  }

  /** Resolves to the number of offsets that are done, or to the problem. */
  async #attempt(source: DeadLetterSource, queue: readonly DeadLetter[]): Promise<number | string> {
    const {
      settings,
      image,
      routes,
      settingsOf,
      producer,
      clock,
      authorizer = allowAll,
      quotas = noQuotas,
    } = this.#options
    const target = source.target()
    if (target === null)
      return queue.reduce((sum, { firstOffset, lastOffset }) => sum + lastOffset - firstOffset + 1, 0)
    const { topic, copiesRecords } = target
    if (topic.startsWith('__')) return 'the name of a dead-letter topic must not begin with two underscores'
    const prefix = dynamicSetting(image.configs, settings, DEAD_LETTERS_PREFIX)
    if (!topic.startsWith(prefix))
      return `the topic's name does not begin with ${DEAD_LETTERS_PREFIX}, which is ${prefix}`
    if (topic === source.topic) return 'the group reads that topic, so the letters would come back for ever'
    for (const caller of settersOf(image.configs.of(RESOURCE_GROUP, source.groupId))) {
      const missing = missingRight({ authorizer, caller }, source.topic, topic, copiesRecords)
      if (missing !== null) return missing
    }
    if (routes.topicByName(topic) === undefined) return this.#create(topic, source.topic)
    if (!takesDeadLetters(image.configs.ofTopic(topic))) return `the topic does not have ${DEAD_LETTERS_ENABLE}=true`
    const payer = source.payer()
    if (payer !== undefined && quotas.charge(payer, QuotaKey.Produce, 0) > 0)
      return `the workers have used up their ${QuotaKey.Produce}`
    const burstBytes = payer === undefined ? Number.POSITIVE_INFINITY : quotas.burstOf(payer, QuotaKey.Produce)
    const secret = copiesRecords ? await this.#secret() : undefined
    const rules = {
      copiesRecords,
      secret,
      burstBytes,
      bytesMax: settingsOf(topic).maxMessageBytes,
      timestampMs: clock.wallMs(),
    }
    const { records, bytes, oversizedOffset } = await deadLetterBatch(source, queue, rules)
    // A group that holds its records gives none up without its value either.
    const needsCopy = settingsOf(source.topic).retentionHold.unlimitedGroups.includes(source.groupId)
    if (oversizedOffset !== null && needsCopy) return `offset ${oversizedOffset} exceeds the topic's max.message.bytes`
    const route = routes.topicByName(topic)
    const count = image.topics.partitionCountOf(route?.image)
    if (route === undefined || count === 0) return 'the topic does not exist'
    const error = await producer.produce(route, source.partition % count, records)
    if (error !== ErrorCode.None) return errorName(error)
    // An attempt that fails is free, or a dead-letter topic that is down would slow the user's producers.
    if (payer !== undefined) quotas.charge(payer, QuotaKey.Produce, bytes)
    if (oversizedOffset !== null) {
      const text = `the dead letter of offset ${oversizedOffset} has no copy of its record, which exceeds the max.message.bytes of ${topic}`
      source.onFlaw('bare_letters', text)
    }
    const shortLife = shortLifeOf(topic, this.#limitsOf(topic), source.topic, this.#limitsOf(source.topic))
    if (shortLife !== null) source.onFlaw('short_lived_letters', shortLife)
    return records.length
  }

  #limitsOf(topic: string): TopicLimits {
    const { maxMessageBytes, retentionMs, cleanupPolicy } = this.#options.settingsOf(topic)
    return { maxMessageBytes, retentionMs: cleanupPolicy.delete ? retentionMs : Number.POSITIVE_INFINITY }
  }

  /** A letter does not wait for a secret that no controller makes: a redrive then reads its original. */
  async #secret(): Promise<string | undefined> {
    const { ensureSecret, image, clock } = this.#options
    if (ensureSecret === undefined) return undefined
    if (decoyKeyOf(image) === undefined) {
      // The metadata's epoch changes with the active controller.
      if (this.#secretRequest?.epoch !== image.epoch || this.#secretRequest.untilMs < clock.nowMs())
        this.#secretRequest = { done: ensureSecret(), untilMs: clock.nowMs() + SECRET_RETRY_MS, epoch: image.epoch }
      await this.#secretRequest.done
    }
    return decoyKeyOf(image)
  }

  /** Resolves to what keeps the present attempt from succeeding. */
  async #create(topic: string, sourceTopic: string): Promise<string> {
    const { settings, image, createDeadLetterTopic } = this.#options
    if (!dynamicSetting(image.configs, settings, AUTO_CREATE) || createDeadLetterTopic === undefined)
      return `the topic does not exist, and ${AUTO_CREATE} is false`
    const error = await createDeadLetterTopic(topic, this.#limitsOf(sourceTopic))
    return error === ErrorCode.None
      ? 'the topic is being created'
      : `the topic could not be created: ${errorName(error)}`
  }
}

/** Removes this many offsets from the front of the queue, and returns them. */
function takeFirst(queue: DeadLetter[], count: number): OffsetRange[] {
  const taken: OffsetRange[] = []
  let wholeCount = 0
  for (let left = count; left > 0;) {
    const letter = queue[wholeCount]!
    const lastOffset = Math.min(letter.lastOffset, letter.firstOffset + left - 1)
    taken.push({ firstOffset: letter.firstOffset, lastOffset })
    left -= lastOffset - letter.firstOffset + 1
    if (lastOffset < letter.lastOffset) queue[wholeCount] = { ...letter, firstOffset: lastOffset + 1 }
    else wholeCount++
  }
  queue.splice(0, wholeCount)
  return taken
}
