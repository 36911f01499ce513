// The NestJS client that emits events and sends requests. It is Nest's own `ClientKafka` with a `Log` in the place of
// kafkajs. The program passes Nest's module in.
//
// It reads its replies without a group: from the end of one partition of each reply topic, which it names in its
// requests. Clients that share a partition ignore each other's replies, so there may be more clients than partitions.
import { checkOptions } from '../../../base/config/options.ts'
import { realRandom } from '../../../base/lib/real-env.ts'
import { EngineClosedError, OffsetOutOfRangeError } from '../../../client/log/errors.ts'
import { pause } from '../../../client/routing/retries.ts'
import type { ConnectOptions } from '../connect.ts'
import type { Log } from '../log.ts'
import type { Topic } from '../topic.ts'
import {
  keepBytes,
  messageOf,
  type NestParser,
  type NestSerializer,
  producerOf,
  refuseMissingValues,
} from './kafkajs-shapes.ts'
import { checkModule, NestLog, type NestMessageOptions, type NestMicroservices } from './nest-log.ts'

/** This keeps a lasting failure from spinning, and was chosen, not measured. */
const REREAD_MS = 1000

/** The part of Nest's `ClientKafka` that its subclass uses. */
interface ClientKafka {
  readonly responsePatterns: readonly string[]
  /** By reply topic, the partition that requests name. */
  readonly consumerAssignments: Record<string, number>
  readonly parser: NestParser
  readonly serializer: NestSerializer
  readonly logger: { error(error: unknown): void }
  readonly _status$: { next(status: string): void }
  _producer: object | null
  createResponseCallback(): (payload: object) => Promise<unknown>
  /** Fails the requests that wait. Earlier releases of Nest lack it. */
  handleClose?(): void
}

/**
 * Returns a `ClientKafka`, to be provided in a module. `nest` is the module `@nestjs/microservices`. Given the options
 * of `connect`, it has a connection of its own.
 */
export function nestClient<Nest extends NestMicroservices>(
  nest: Nest,
  source: Log | ConnectOptions,
  options: NestMessageOptions = {},
): InstanceType<Nest['ClientKafka']> {
  checkModule('nestClient', nest)
  checkOptions('nestClient', options, { parser: ['object'], serializer: null, deserializer: null })
  const nestLog = new NestLog(source)
  const Base = nest.ClientKafka as unknown as new (options: object) => ClientKafka

  class Client extends Base {
    /** By reply topic, this resolves when the client knows where its replies begin. */
    readonly #subscriptions = new Map<string, Promise<void>>()
    #closing = new AbortController()
    #log: Log | null = null

    /** Nest calls this before each event and request. */
    async connect(): Promise<object> {
      const log = await nestLog.open((status) => this._status$.next(status))
      if (this.#log !== log) this._status$.next('connected')
      this.#log = log
      this._producer ??= producerOf(log)
      await Promise.all(
        this.responsePatterns.map((name) => this.#subscriptions.get(name) ?? this.#subscribe(log, name)),
      )
      return this._producer
    }

    async close(): Promise<void> {
      this.handleClose?.()
      this.#closing.abort()
      this.#closing = new AbortController()
      this.#subscriptions.clear()
      this.#log = null
      this._producer = null
      await nestLog.close()
    }

    /** Nest calls this for a provider when the application stops. */
    onApplicationShutdown(): Promise<void> {
      return this.close()
    }

    unwrap(): Log {
      if (this.#log === null) throw new Error('the client has no log before connect()')
      return this.#log
    }

    #subscribe(log: Log, name: string): Promise<void> {
      const { signal } = this.#closing
      const subscribing = log.topic(name).then(async (topic) => {
        const partition = realRandom.uint32() % topic.partitions
        const { end } = await topic.offsets(partition)
        this.consumerAssignments[name] = partition
        void this.#readReplies(topic, partition, end, signal)
      })
      this.#subscriptions.set(name, subscribing)
      subscribing.catch(() => this.#subscriptions.delete(name))
      return subscribing
    }

    async #readReplies(topic: Topic, partition: number, start: number, signal: AbortSignal): Promise<void> {
      const onReply = this.createResponseCallback()
      let from: number | { time: number } = start
      while (!signal.aborted) {
        try {
          for await (const record of topic.tail(partition, { from, signal })) {
            from = record.offset + 1
            await onReply({ topic: topic.name, partition, message: messageOf(record) })
          }
        } catch (error) {
          if (signal.aborted || error instanceof EngineClosedError) return
          if (error instanceof OffsetOutOfRangeError) from = { time: 0 }
          this.logger.error(error)
          await pause(REREAD_MS, signal)
        }
      }
    }
  }

  const client = new Client(options)
  keepBytes(client.parser)
  if (options.serializer === undefined) refuseMissingValues(client.serializer)
  return client as never
}
