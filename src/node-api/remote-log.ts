// A `Log` behind Kafka's protocol: a cluster, or the engine's own shards for its groups and transactions.
import { EngineClosedError, type EngineError, InvalidTopicError, TransactionError } from '../client/log/errors.ts'
import { IdempotentIdentity } from '../client/producer/identity.ts'
import { accumulatorWithin, Sender, type SenderOptions } from '../client/producer/sender.ts'
import type { SecuredAddress } from '../client/routing/connect.ts'
import type { Dial } from '../client/routing/connections.ts'
import { metadataOf } from '../client/routing/metadata.ts'
import { Router } from '../client/routing/router.ts'
import type { TopicLeaders } from '../client/routing/topic-leaders.ts'
import { PLAINTEXT } from '../client/security.ts'
import { checkOptions, checkWholeNumber } from '../config/options.ts'
import { asyncDispose } from '../lib/async-dispose.ts'
import { Codec } from '../model/codec.ts'
import type { Consumer, ConsumerContext, Handler } from './consumer.ts'
import {
  type BatchOptions,
  type ConsumedBatch,
  type ConsumedRecord,
  type ConsumeOptions,
  consume,
  consumeBatches,
} from './consuming.ts'
import type { Log, LogTopicOptions } from './log.ts'
import { namedValues, Opening } from './opening.ts'
import { LeaderReads } from './partition-reads.ts'
import { Schemas } from './schemas.ts'
import { Topic, type TopicParts } from './topic.ts'
import { type Transaction, TransactionalProducer, type TransactionOptions } from './transaction.ts'
import { type Job, type WorkOptions, work } from './working.ts'

/** The options of a topic in a cluster. With none of `partitions`, `replicas` and `config`, the brokers decide whether to create it. */
export interface RemoteTopicOptions extends LogTopicOptions {
  /** The replication factor of a new topic. The default is the brokers'. */
  readonly replicas?: number
}

/** @internal */
export interface RemoteSettings {
  readonly bootstrap: readonly SecuredAddress[]
  readonly dial: Dial
  readonly clientId: string
  readonly schemas?: Schemas
  readonly memoryBytes: number
  readonly sendTimeoutMs: number
  readonly codec?: number
  readonly onNotice?: ((message: string) => void) | undefined
  readonly beforeJoin?: ConsumerContext['beforeJoin']
}

/** @internal */
export const TOPIC_OPTIONS = { partitions: null, config: ['object'], schema: ['boolean', 'object'] } as const
const TRANSACTIONAL_IDS_MAX = 1000
const CLOSED = 'the log is closed'

/** A connection to a cluster of millrace or Apache Kafka; `connect` makes it. It keeps the process alive until it is closed. */
export class RemoteLog implements Log {
  /** @internal */
  readonly opening: Opening
  readonly #context: ConsumerContext
  readonly #sending: SenderOptions
  readonly #sender: Sender
  readonly #leaders = new Map<string, Promise<TopicLeaders>>()
  readonly #producers = new Map<string, TransactionalProducer>()
  #closed: Promise<void> | null = null

  /** @internal */
  constructor(settings: RemoteSettings) {
    const { bootstrap, dial, clientId, memoryBytes, sendTimeoutMs, beforeJoin } = settings
    const { codec = Codec.None, onNotice: notify = warn, schemas = new Schemas([], PLAINTEXT) } = settings
    const router = new Router(bootstrap, { clientId, notify, dial, closedMessage: CLOSED, isService: true })
    // Fetched records have their own half, so that they cannot keep a handler from sending.
    const bytesMax = Math.floor(memoryBytes / 2)
    this.#context = { router, schemas, beforeJoin, budget: { bytesMax, usedBytes: 0 }, open: new Set() }
    this.#sending = { router, codec, timeoutMs: sendTimeoutMs, accumulator: accumulatorWithin(bytesMax) }
    this.#sender = new Sender(this.#sending, new IdempotentIdentity(router))
    this.opening = new Opening(router, router.closed, sendTimeoutMs)
  }

  async topic<Value = Uint8Array | string>(name: string, options: RemoteTopicOptions = {}): Promise<Topic<Value>> {
    this.#check()
    checkTopic('log.topic', name, options, { ...TOPIC_OPTIONS, replicas: null })
    const { partitions, replicas, config, schema } = options
    if (replicas !== undefined) checkWholeNumber('replicas', replicas, 1, 32_767)
    const encode = await this.#context.schemas.encoderOf(name, schema)
    if ((partitions ?? replicas ?? config) !== undefined)
      await this.opening.createIfMissing(name, {
        partitions,
        replicationFactor: replicas,
        config: namedValues(config ?? {}),
      })
    const topic = new Topic<Value>({ ...(await this.partsOf(name)), encode })
    // The topic may have grown, or have been created again, since it was first opened.
    if (partitions !== undefined && partitions !== topic.partitions)
      await this.opening.retry(name, async () => (await this.#leaders.get(name)!).refresh())
    if (partitions !== undefined && partitions !== topic.partitions)
      throw new InvalidTopicError(`${name} has ${topic.partitions} partitions, not ${partitions}`)
    return topic
  }

  consume<Value = Buffer>(options: ConsumeOptions, handler: Handler<ConsumedRecord<Value>>): Consumer {
    return consume(this.#joining, options, handler)
  }

  consumeBatches<Value = Buffer>(options: BatchOptions, handler: Handler<ConsumedBatch<Value>>): Consumer {
    return consumeBatches(this.#joining, options, handler)
  }

  work<Value = Buffer>(options: WorkOptions, handler: Handler<Job<Value>>): Consumer {
    return work(this.#joining, options, handler)
  }

  async transaction<Result>(
    id: string,
    body: (tx: Transaction) => Result | Promise<Result>,
    options: TransactionOptions = {},
  ): Promise<Result> {
    this.#check()
    if (typeof id !== 'string' || id === '' || typeof body !== 'function')
      throw new TypeError('transaction takes a transactional id and a function')
    checkOptions('transaction', options, { timeoutMs: null })
    const { timeoutMs = 60_000 } = options
    checkWholeNumber('timeoutMs', timeoutMs, 1, 2 ** 30)
    return (this.#producers.get(id) ?? this.#addProducer(id)).run(body, timeoutMs)
  }

  ready(): Promise<void> {
    return this.#sending.accumulator.room()
  }

  /**
   * Closes the consumers, and waits for transactions and unacknowledged records. Rejects if a consumer could not commit, or if
   * an `append` has failed that no `flush` has reported. It is safe to call this twice.
   */
  close(): Promise<void> {
    this.#closed ??= this.#close()
    return this.#closed
  }

  /** Closes it, at the end of a block with `await using log = await connect(…)`. */
  [asyncDispose](): Promise<void> {
    return this.close()
  }

  /** @internal Resolves when a broker has responded. */
  async reach(): Promise<void> {
    const { router } = this.#context
    await router.atAny(0, async (broker, address) => router.learn(await metadataOf(broker, []), address))
  }

  /** @internal Ends everything at once. */
  abort(reason: EngineError): void {
    for (const consumer of this.#context.open) consumer.fail(reason)
    this.#sending.accumulator.refuse(reason)
    void this.#sender.close(reason)
    this.#context.router.close()
  }

  /** @internal */
  async partsOf(name: string, sender = this.#sender): Promise<TopicParts> {
    if (!this.#leaders.has(name)) {
      const opened = this.opening.leadersOf(name, 'producer', () => undefined)
      this.#leaders.set(name, opened)
      opened.catch(() => this.#leaders.delete(name))
    }
    const leaders = await this.#leaders.get(name)!
    return {
      targets: sender.targetsOf(leaders),
      encode: null,
      decode: (record) => this.#context.schemas.decode(name, record),
      readsOf: ({ partition }, isolation) => new LeaderReads(leaders, partition, isolation, this.#check),
    }
  }

  /** A producer is never dropped, because it would forget that it is fenced. */
  #addProducer(id: string): TransactionalProducer {
    if (this.#producers.size >= TRANSACTIONAL_IDS_MAX)
      throw new TransactionError(
        `a log takes ${TRANSACTIONAL_IDS_MAX} transactional ids: use each for many transactions`,
      )
    const producer = new TransactionalProducer(id, this.#sending, async (...of) => new Topic(await this.partsOf(...of)))
    this.#producers.set(id, producer)
    return producer
  }

  get #joining(): ConsumerContext {
    if (this.#closed !== null) throw new EngineClosedError(CLOSED)
    return this.#context
  }

  readonly #check = (): void => this.#sending.accumulator.check()

  /** The handlers that are still running may send. */
  async #close(): Promise<void> {
    const { accumulator } = this.#sending
    const closing = new EngineClosedError(CLOSED)
    const ends = await Promise.allSettled(Array.from(this.#context.open, (consumer) => consumer.close()))
    await Promise.all(Array.from(this.#producers.values(), (producer) => producer.close(closing)))
    accumulator.refuse(closing)
    await accumulator.settled()
    this.abort(closing)
    for (const { unreported } of this.#sender.topics.values()) if (unreported !== null) throw unreported
    for (const end of ends) if (end.status === 'rejected') throw end.reason
  }
}

/** @internal */
export function checkTopic(
  call: string,
  name: string,
  options: LogTopicOptions,
  kinds: Parameters<typeof checkOptions>[2],
): void {
  if (typeof name !== 'string') throw new TypeError('the name of a topic is a string')
  checkOptions(call, options, kinds)
  if (options.partitions !== undefined) checkWholeNumber('partitions', options.partitions, 1, 100_000)
}

/** @internal */
export function warn(message: string): void {
  process.emitWarning(message, 'MillraceWarning')
}
