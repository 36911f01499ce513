// A transport for NestJS microservices. It is Nest's own Kafka server with a millrace consumer in the place of kafkajs,
// so routing, parsing, the context and replies are Nest's. The program passes Nest's module in.
import { isNativeError } from 'node:util/types'
import type { ConnectOptions } from '../connect.ts'
import type { Consumer } from '../consumer.ts'
import type { ConsumeOptions } from '../consuming.ts'
import type { DeliveredRecord } from '../delivered.ts'
import type { Delivery } from '../delivery.ts'
import { failureOf } from '../failure-text.ts'
import type { Log } from '../log.ts'
import type { JsonOptions } from '../values.ts'
import { keepBytes, messageOf, type NestParser, producerOf } from './kafkajs-shapes.ts'
import { checkModule, NestLog, type NestMessageOptions, type NestMicroservices } from './nest-log.ts'

/** The options of `consume`, whose topics are those of the application's handlers, and those of Nest's messages. */
export interface NestServerOptions extends Omit<ConsumeOptions, 'topics'>, Partial<JsonOptions>, NestMessageOptions {}

/** A transport has this besides what Nest's own has. */
export interface NestServerAdditions {
  /**
   * Nest replaces a handler's error by "Internal server error". Pass this to `app.useGlobalInterceptors`, and `onError`
   * and dead letters get the error itself.
   */
  readonly errorInterceptor: {
    /** Nest calls this for each message. */
    // biome-ignore lint/suspicious/noExplicitAny: Nest's types are not at hand, and it must pass for a NestInterceptor.
    intercept(host: any, next: any): any
  }
}

/** The part of Nest's `ServerKafka` that its subclass uses. */
interface ServerKafka {
  readonly messageHandlers: Map<string | RegExp, unknown>
  readonly parser: NestParser
  readonly _status$: { next(status: string): void }
  consumer: Consumer | null
  producer: object | null
  handleMessage(payload: object): Promise<unknown>
  getPublisher(topic: unknown, partition: unknown, id: unknown, context?: object): (packet: object) => unknown
  /** Earlier releases of Nest lack it. */
  waitForHandlersInFlight?(): Promise<void>
}

interface Observer {
  next(value: unknown): void
  error(error: unknown): void
  complete(): void
}

interface Observable {
  subscribe(observer: Observer): unknown
}

interface Handling {
  readonly record: DeliveredRecord
  readonly signal: AbortSignal
  /** The handler has thrown this, before Nest's filters have replaced it. */
  error: unknown
  isReleased: boolean
  /** If the handler has rejected a request, this is the error of its reply. */
  refusal: string | null
  /** It is null unless the handler has read it. */
  stopping: AbortSignal | null
}

/** Nest copies a message with its symbols, and a logger leaves them out. */
const HANDLING = Symbol('millrace handling')

/** Returns the words of a handler, and its signal, from the `@Ctx()` of a `nestTransport`. */
export function nestDeliveryOf(context: { getMessage(): object }): Delivery & {
  /** This is the `signal` of the record that is being handled. */
  readonly signal: AbortSignal
} {
  const handling = handlingOf(context)
  if (handling === undefined) throw new TypeError('nestDeliveryOf takes the context of a handler of nestTransport')
  const { record, signal } = handling
  const { deliveryCount, renew } = record
  const release: Delivery['release'] = (options) => {
    record.release(options)
    handling.isReleased = true
  }
  const reject: Delivery['reject'] = (cause) => {
    record.reject(cause)
    handling.isReleased = false
    handling.refusal = cause === undefined ? 'the request is rejected' : failureOf(cause)
  }
  const stopping = () => {
    handling.stopping ??= record.stopping
    return handling.stopping
  }
  const words = { deliveryCount, release, reject, renew, signal }
  return Object.defineProperty(words, 'stopping', { get: stopping }) as typeof words & Delivery
}

/**
 * Returns the `strategy` for `NestFactory.createMicroservice`. `nest` is the module `@nestjs/microservices`. Given the
 * options of `connect`, it has a connection of its own.
 */
export function nestTransport<Nest extends NestMicroservices>(
  nest: Nest,
  source: Log | ConnectOptions,
  options: NestServerOptions,
): InstanceType<Nest['ServerKafka']> & NestServerAdditions {
  checkModule('nestTransport', nest)
  const { parser, serializer, deserializer, ...consuming } = options
  const nestLog = new NestLog(source)
  const Base = nest.ServerKafka as unknown as new (options: object) => ServerKafka

  class Transport extends Base {
    readonly errorInterceptor = { intercept: noteErrors }
    #isClosed = false

    async listen(callback: (error?: unknown) => void): Promise<void> {
      await this.#start().then(() => callback(), callback)
    }

    /** Replies that are still being sent need the log, so that closes last. */
    async close(): Promise<void> {
      this.#isClosed = true
      try {
        await this.consumer?.close()
        await this.waitForHandlersInFlight?.()
      } finally {
        await nestLog.close()
        this._status$.next('stopped')
      }
    }

    /** A request that will be delivered again gets its reply then. The caller would take the first for final. */
    override getPublisher(topic: unknown, partition: unknown, id: unknown, context?: object) {
      const publish = super.getPublisher(topic, partition, id, context)
      const handling = handlingOf(context)
      const comesAgain = () => handling?.isReleased || handling?.stopping?.aborted || handling?.signal.aborted
      return (packet: object) => {
        if (comesAgain()) return undefined
        return publish(
          handling?.refusal ? { err: { status: 'error', message: handling.refusal }, isDisposed: true } : packet,
        )
      }
    }

    unwrap(): Consumer {
      if (this.consumer === null) throw new Error('the transport has no consumer before app.listen()')
      return this.consumer
    }

    async #start(): Promise<void> {
      const topics = [...this.messageHandlers.keys()]
      if (topics.length === 0) throw new Error('the application has no @EventPattern or @MessagePattern handler')
      const log = await nestLog.open((status) => this._status$.next(status))
      if (this.#isClosed) return

      try {
        this.producer = producerOf(log)
        this.consumer = log.consume({ ...consuming, topics }, (record, signal) => this.#handle(record, signal))
        await this.consumer.ready()
        this._status$.next('connected')
      } catch (error) {
        if (this.#isClosed) return
        await this.close().catch(() => undefined)
        throw error
      }
    }

    /**
     * A request is finished when its handler has a result. Nest logs a reply that cannot be sent, and repeats nothing.
     */
    async #handle(record: DeliveredRecord, signal: AbortSignal): Promise<void> {
      const { topic, partition, renew } = record
      const handling: Handling = { record, signal, error: undefined, isReleased: false, refusal: null, stopping: null }
      const message = { ...messageOf(record), [HANDLING]: handling }
      try {
        await this.handleMessage({ topic, partition, message, heartbeat: async () => renew() })
      } catch (error) {
        throw isNativeError(error) ? error : (handling.error ?? error)
      }
    }
  }

  // A value that is decoded already must pass the parser unchanged.
  const parsing = consuming.schema || consuming.json ? { ...parser, keepBinary: true } : parser
  const transport = new Transport({ parser: parsing, serializer, deserializer })
  keepBytes(transport.parser)
  return transport as never
}

function handlingOf(context: { getMessage?(): object } | undefined): Handling | undefined {
  return (context?.getMessage?.() as { [HANDLING]?: Handling } | undefined)?.[HANDLING]
}

/** An application's other transports, such as HTTP, pass this interceptor too. */
function noteErrors(host: { getArgByIndex(index: number): object | undefined }, next: { handle(): Observable }) {
  const handling = handlingOf(host.getArgByIndex(1))
  const results = next.handle()
  if (handling === undefined) return results

  // RxJS is not at hand, so its class comes from the observable.
  const Observable = results.constructor as new (subscribe: (observer: Observer) => unknown) => Observable
  return new Observable((observer) =>
    results.subscribe({
      next: (value) => observer.next(value),
      complete: () => observer.complete(),
      error(error) {
        handling.error = error
        observer.error(error)
      },
    }),
  )
}
