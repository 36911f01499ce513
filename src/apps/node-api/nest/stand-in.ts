// The NestJS transport of programs that do not pass Nest's module in. It stands in for Nest's server class, with the
// methods that Nest calls on a custom strategy. New programs use transport.ts.
import { isUtf8 } from 'node:buffer'
import { isRegExp, isUint8Array } from 'node:util/types'
import type { LogHeader } from '../../../client/log/records.ts'
import type { ConnectOptions } from '../connect.ts'
import type { Consumer } from '../consumer.ts'
import type { ConsumeOptions } from '../consuming.ts'
import type { ConsumedRecord, DeliveredRecord } from '../delivered.ts'
import { failureOf } from '../failure-text.ts'
import type { Log } from '../log.ts'
import { NestLog } from './nest-log.ts'

/** The options of `consume`. The topics are those of the application's handlers. */
export type NestTransportOptions = Omit<ConsumeOptions, 'topics'>

/** A record as Nest's Kafka transport shows it: texts are strings, and JSON objects and arrays are parsed. */
export interface NestMessage {
  /** The topic's name. */
  readonly topic: string
  /** The partition's number. */
  readonly partition: number
  /** The record's offset, in digits. */
  readonly offset: string
  /** The record's time in milliseconds since 1970, in digits. */
  readonly timestamp: string
  /** The record's key. */
  readonly key: unknown
  /** The record's value, which is also the handler's `@Payload()`. */
  readonly value: unknown
  /** The last header of each name. */
  readonly headers: Readonly<Record<string, unknown>>
}

/** A handler gets this context through `@Ctx()`. Its first four methods are those of Nest's `KafkaContext`. */
export interface NestContext {
  /** Returns the record. */
  getMessage(): NestMessage
  /** Returns the topic's name. */
  getTopic(): string
  /** Returns the partition's number. */
  getPartition(): number
  /** Returns a function that makes `handlerTimeoutMs` count anew. */
  getHeartbeat(): () => Promise<void>
  /** Returns the signal that aborts when the handler's result no longer counts. */
  getSignal(): AbortSignal
}

/** @inline */
type NestHandler = (payload: unknown, context: NestContext) => Promise<unknown>

interface Route {
  readonly pattern: string | RegExp
  readonly handler: NestHandler
  readonly isEvent: boolean
}

interface Observable {
  subscribe(observer: { next(value: unknown): void; error(error: unknown): void; complete(): void }): unknown
}

/** This is Nest's `Transport.KAFKA`, so that a handler which names that transport is served too. */
const KAFKA_TRANSPORT = 6
/** Nest's Kafka client asks for a reply, and reads it, by these headers. */
const CORRELATION_ID = 'kafka_correlationId'
const REPLY_TOPIC = 'kafka_replyTopic'
const REPLY_PARTITION = 'kafka_replyPartition'
const REPLY_ERROR = 'kafka_nest-err'
const REPLY_IS_LAST = 'kafka_nest-is-disposed'

/**
 * Calls a NestJS application's `@EventPattern` and `@MessagePattern` handlers for the records of their topics.
 * Give it to `NestFactory.createMicroservice` as the option `strategy`.
 *
 * @deprecated `nestTransport` builds on Nest's own server class.
 */
export class NestTransport {
  /** Nest gives it the handlers that name no transport, and those that name Kafka's. */
  transportId = KAFKA_TRANSPORT
  readonly #log: NestLog
  readonly #options: NestTransportOptions
  readonly #routes: Route[] = []
  #consumer: Consumer | null = null
  #isClosed = false

  /** Given the options of `connect`, it has a connection of its own. It never closes a log that it is given. */
  constructor(source: Log | ConnectOptions, options: NestTransportOptions) {
    this.#log = new NestLog(source)
    this.#options = options
  }

  /** Nest calls this for each handler. */
  addHandler(pattern: unknown, handler: NestHandler, isEvent = false): void {
    if (typeof pattern !== 'string' && !isRegExp(pattern)) {
      throw new TypeError(`the pattern ${JSON.stringify(pattern)} is neither a topic's name nor a regular expression`)
    }
    this.#routes.push({ pattern, handler, isEvent })
  }

  /** Nest calls this to start. It calls back when the consumer is ready, or with the reason why it has ended. */
  listen(callback: (error?: unknown) => void): void {
    this.#start().then(() => callback(), callback)
  }

  /** Nest calls this to stop. It waits for the running handlers, and commits their records. */
  async close(): Promise<void> {
    this.#isClosed = true
    try {
      await this.#consumer?.close()
    } finally {
      await this.#log.close()
    }
  }

  /** Returns the consumer, for its lag and its events. `app.unwrap()` calls this. */
  unwrap(): Consumer {
    if (this.#consumer === null) throw new Error('the transport has no consumer before app.listen()')
    return this.#consumer
  }

  async #start(): Promise<void> {
    if (this.#routes.length === 0) throw new Error('the application has no @EventPattern or @MessagePattern handler')
    const log = await this.#log.open()
    if (this.#isClosed) return
    const topics = this.#routes.map(({ pattern }) => pattern)
    try {
      this.#consumer = log.consume({ ...this.#options, topics }, (record, signal) => this.#handle(log, record, signal))
      await this.#consumer.ready()
    } catch (error) {
      if (this.#isClosed) return
      await this.close().catch(() => undefined)
      throw error
    }
  }

  /** A record is finished when all its handlers have succeeded. After a failure they are all called again. */
  async #handle(log: Log, record: DeliveredRecord, signal: AbortSignal): Promise<void> {
    const message = messageOf(record, this.#options.schema === true)
    const context: NestContext = {
      getMessage: () => message,
      getTopic: () => record.topic,
      getPartition: () => record.partition,
      getHeartbeat: () => async () => record.renew(),
      getSignal: () => signal,
    }
    const hasCorrelation = CORRELATION_ID in message.headers
    const isRequest = hasCorrelation && REPLY_TOPIC in message.headers
    const routes = this.#routesOf(record.topic)
    // A pattern may cover the reply topic of its own handler.
    const requestTopic = record.topic.replace(/\.reply$/, '')
    const isOwnReply = hasCorrelation && !isRequest && requestTopic !== record.topic
    if (isOwnReply && routes.some(({ pattern }) => isRegExp(pattern) && matches(pattern, requestTopic))) return

    for (const { handler, isEvent } of routes) {
      const returned = handler(message.value, context)
      if (isRequest && !isEvent) await reply(log, record, returned, (text) => this.#consumer!.reports.notify(text))
      else await forEachResult(returned, () => undefined)
    }
  }

  /** As in Nest, a topic's name wins over a regular expression, and the first of those over the later ones. */
  #routesOf(topic: string): Route[] {
    const matching = this.#routes.filter(({ pattern }) => matches(pattern, topic))
    const first = matching.find(({ pattern }) => pattern === topic) ?? matching[0]
    return matching.filter(({ pattern }) => `${pattern}` === `${first!.pattern}`)
  }
}

function matches(pattern: string | RegExp, topic: string): boolean {
  return typeof pattern === 'string' ? pattern === topic : topic.search(pattern) >= 0
}

function messageOf({ topic, partition, offset, timestamp, key, value, headers }: ConsumedRecord, isDecoded: boolean) {
  return {
    topic,
    partition,
    offset: `${offset}`,
    timestamp: `${timestamp}`,
    key: parsed(key),
    value: isDecoded ? value : parsed(value),
    headers: Object.fromEntries(headers.map((header) => [header.key, parsed(header.value)])),
  }
}

/** Bytes that begin with a zero have a schema id. They stay bytes, as do those that are no text. */
function parsed(bytes: Buffer | null): unknown {
  if (bytes === null || bytes[0] === 0 || !isUtf8(bytes)) return bytes
  const text = bytes.toString()
  try {
    return /^[{[]/.test(text) ? JSON.parse(text) : text
  } catch {
    return text
  }
}

/** Nest wraps a handler's error, and the results of its interceptors, in an RxJS observable. */
async function forEachResult(returned: Promise<unknown>, next: (value: unknown) => void): Promise<void> {
  const result = await returned
  if (typeof (result as Observable | null)?.subscribe !== 'function') return next(result)
  await new Promise<void>((complete, error) => (result as Observable).subscribe({ next, error, complete }))
}

/**
 * Sends each result of a request, and then its end or its error. A handler may ask for a retry before its first result.
 * A reply that cannot be sent is no reason to repeat its work.
 */
async function reply(log: Log, request: ConsumedRecord, returned: Promise<unknown>, notify: (text: string) => void) {
  const headerOf = (name: string) => request.headers.findLast(({ key }) => key === name)?.value ?? null
  const partition = headerOf(REPLY_PARTITION)
  const correlation: LogHeader = { key: CORRELATION_ID, value: headerOf(CORRELATION_ID) }
  const last: LogHeader = { key: REPLY_IS_LAST, value: Buffer.alloc(1) }
  let sending = Promise.resolve()

  function send(result: unknown, ending: LogHeader[]): void {
    const sendOne = async () => {
      const { key, value, headers = {} } = outgoingOf(result)
      const own = Object.entries(headers).map(([name, each]) => ({ key: name, value: bytesOf(each) }))
      const record = { key: bytesOf(key), value: bytesOf(value), headers: [...own, correlation, ...ending] }
      const topic = await log.topic(`${headerOf(REPLY_TOPIC)}`)
      await topic.send(record, partition === null ? {} : { partition: Number(`${partition}`) })
    }
    const where = `${request.topic}-${request.partition}: offset ${request.offset}`
    sending = sending.then(sendOne).catch((error) => notify(`${where} gets no reply: ${failureOf(error)}`))
  }

  // A result waits for the end of its turn, so that the last one can carry the mark of the end.
  const waiting: unknown[] = []
  let hasResult = false
  const flush = () => {
    for (const result of waiting.splice(0)) send(result, [])
  }
  try {
    await forEachResult(returned, (result) => {
      hasResult = true
      if (waiting.push(result) === 1) setImmediate(flush)
    })
    const [result = null] = waiting.splice(-1)
    flush()
    send(result, [last])
  } catch (error) {
    if (isRetriable(error) && !hasResult) throw error
    flush()
    send(null, [last, { key: REPLY_ERROR, value: Buffer.from(textOf(error) ?? '') }])
  }
  await sending
}

/** The class is known by its name, since nothing of Nest is imported. */
function isRetriable(error: unknown): boolean {
  for (let each = error; typeof each === 'object' && each !== null; each = Object.getPrototypeOf(each)) {
    if (each.constructor?.name === 'KafkaRetriableException') return true
  }
  return false
}

/** As in Nest, a result with `key` or `value` is a whole message, and any other is its value. */
function outgoingOf(result: unknown): { key?: unknown; value?: unknown; headers?: object } {
  const isMessage = typeof result === 'object' && result !== null && ('key' in result || 'value' in result)
  return isMessage ? result : { value: result }
}

function bytesOf(value: unknown): Uint8Array | string | null {
  if (isUint8Array(value)) return value
  const isInstance = typeof value === 'object' && value !== null && !Array.isArray(value)
  const hasOwnText = isInstance && typeof value.toString === 'function' && value.toString !== Object.prototype.toString
  return hasOwnText ? `${value}` : textOf(value)
}

function textOf(value: unknown): string | null {
  if (value === null || value === undefined) return null
  return typeof value === 'object' ? JSON.stringify(value) : `${value}`
}
