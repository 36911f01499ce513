// A transport for NestJS microservices, in place of its Kafka transport. It has the methods that Nest calls on a custom
// strategy, and imports nothing of Nest.
import { isRegExp, isUint8Array } from 'node:util/types'
import type { LogHeader } from '../../client/log/records.ts'
import { type ConnectOptions, connect } from './connect.ts'
import type { Consumer } from './consumer.ts'
import type { ConsumeOptions } from './consuming.ts'
import type { ConsumedRecord } from './delivered.ts'
import type { Log } from './log.ts'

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

/** A handler gets this context through `@Ctx()`. Its first three methods are those of Nest's `KafkaContext`. */
export interface NestContext {
  /** Returns the record. */
  getMessage(): NestMessage
  /** Returns the topic's name. */
  getTopic(): string
  /** Returns the partition's number. */
  getPartition(): number
  /** Returns the signal that aborts when the handler's result no longer counts. */
  getSignal(): AbortSignal
}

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
 */
export class NestTransport {
  /** Nest gives it the handlers that name no transport, and those that name Kafka's. */
  transportId = KAFKA_TRANSPORT
  readonly #source: Log | ConnectOptions
  readonly #options: NestTransportOptions
  readonly #routes: Route[] = []
  #ownLog: Promise<Log> | null = null
  #consumer: Consumer | null = null
  #isClosed = false

  /** Given the options of `connect`, it has a connection of its own. It never closes a log that it is given. */
  constructor(source: Log | ConnectOptions, options: NestTransportOptions) {
    this.#source = source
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
    const ownLog = await this.#ownLog?.catch(() => null)
    await (ownLog ?? this.#consumer)?.close()
  }

  /** Returns the consumer, for its lag and its events. `app.unwrap()` calls this. */
  unwrap(): Consumer {
    if (this.#consumer === null) throw new Error('the transport has no consumer before app.listen()')
    return this.#consumer
  }

  async #start(): Promise<void> {
    const source = this.#source
    if (this.#routes.length === 0) throw new Error('the application has no @EventPattern or @MessagePattern handler')
    if (!('consume' in source)) this.#ownLog = connect(source)
    const log = (await this.#ownLog) ?? (source as Log)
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
  async #handle(log: Log, record: ConsumedRecord, signal: AbortSignal): Promise<void> {
    const message = messageOf(record, this.#options.schema === true)
    const context: NestContext = {
      getMessage: () => message,
      getTopic: () => record.topic,
      getPartition: () => record.partition,
      getSignal: () => signal,
    }
    for (const { pattern, handler, isEvent } of this.#routes) {
      if (typeof pattern === 'string' ? pattern !== record.topic : record.topic.search(pattern) < 0) continue
      const results = resultsOf(handler(message.value, context))
      const isRequest = !isEvent && REPLY_TOPIC in message.headers && CORRELATION_ID in message.headers
      await (isRequest ? reply(log, record, results) : results)
    }
  }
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

/** Bytes that begin with a zero have a schema id, and stay bytes. */
function parsed(bytes: Buffer | null): unknown {
  if (bytes === null || bytes[0] === 0) return bytes
  const text = bytes.toString()
  try {
    return /^[{[]/.test(text) ? JSON.parse(text) : text
  } catch {
    return text
  }
}

/** Nest wraps a handler's error, and the results of its interceptors, in an RxJS observable. */
async function resultsOf(returned: Promise<unknown>): Promise<unknown[]> {
  const result = await returned
  if (typeof (result as Observable | null)?.subscribe !== 'function') return [result]
  const values: unknown[] = []
  return new Promise((resolve, reject) => {
    const observer = { next: (value: unknown) => values.push(value), error: reject, complete: () => resolve(values) }
    ;(result as Observable).subscribe(observer)
  })
}

/** A request's error is its reply, unless the handler asks for a retry. */
async function reply(log: Log, request: ConsumedRecord, results: Promise<unknown[]>): Promise<void> {
  const headerOf = (name: string) => request.headers.findLast(({ key }) => key === name)?.value ?? null
  const correlation: LogHeader = { key: CORRELATION_ID, value: headerOf(CORRELATION_ID) }
  const ending: LogHeader[] = [{ key: REPLY_IS_LAST, value: Buffer.alloc(1) }]
  const values = await results.catch((error) => {
    if (isRetriable(error)) throw error
    ending.push({ key: REPLY_ERROR, value: Buffer.from(textOf(error) ?? '') })
    return [] as unknown[]
  })
  if (values.length === 0) values.push(null)

  const topic = await log.topic(`${headerOf(REPLY_TOPIC)}`)
  const partition = headerOf(REPLY_PARTITION)
  for (const [i, value] of values.entries()) {
    const message = outgoingOf(value)
    const own = Object.entries(message.headers ?? {}).map(([key, each]) => ({ key, value: bytesOf(each) }))
    const headers = [...own, correlation, ...(i === values.length - 1 ? ending : [])]
    const record = { key: bytesOf(message.key), value: bytesOf(message.value), headers }
    await topic.send(record, partition === null ? {} : { partition: Number(`${partition}`) })
  }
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
