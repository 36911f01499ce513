// Turns the tracing channels into OpenTelemetry spans. The program passes the API in, so the package does not depend on
// it.
import { isUtf8 } from 'node:buffer'
import { isNativeError, isUint8Array } from 'node:util/types'
import { failureOf } from './failure-text.ts'
import { type HandleTrace, handleChannel, type SendTrace, sendChannel } from './tracing.ts'

/** The module `@opentelemetry/api`, as far as it is used. */
export interface OpenTelemetryApi {
  /** Its context API. */
  readonly context: object
  /** Its propagation API. */
  readonly propagation: object
  /** Its trace API. */
  readonly trace: object
}

type Context = unknown
type Carrier = Record<string, string>
type Headers = readonly SendTrace['headers'][number][]

interface Span {
  setAttributes(attributes: object): void
  recordException(error: unknown): void
  setStatus(status: { code: number; message: string }): void
  end(): void
}

interface Api {
  readonly context: { active(): Context; with(context: Context, run: () => unknown): unknown }
  readonly propagation: {
    inject(context: Context, carrier: Carrier): void
    extract(context: Context, carrier: Carrier): Context
  }
  readonly trace: {
    getTracer(name: string): { startSpan(name: string, options: object, parent: Context): Span }
    getSpanContext(context: Context): { readonly traceId: string } | undefined
    setSpan(context: Context, span: Span): Context
  }
  readonly ROOT_CONTEXT: Context
}

/** These are the numbers of the API's `SpanKind` and `SpanStatusCode`. */
const CLIENT = 2
const PRODUCER = 3
const CONSUMER = 4
const ERROR = 2
/** The SDK drops further links by default. */
const LINKS_MAX = 128

/**
 * Gives each `send` and each handler a span, and carries the context from one to the other in the record's headers.
 * Returns the function that ends this.
 *
 * `given` is the module `@opentelemetry/api`. The SDK's default propagator writes W3C trace context.
 */
export function traceWithOpenTelemetry(given: OpenTelemetryApi): () => void {
  const { context, propagation, trace, ROOT_CONTEXT } = given as Api
  if (typeof trace?.getTracer !== 'function')
    throw new TypeError('traceWithOpenTelemetry takes the module @opentelemetry/api')
  const tracer = trace.getTracer('millrace')
  const spans = new WeakMap<object, Span>()
  const contextIn = (headers: Headers) => propagation.extract(ROOT_CONTEXT, carrierOf(headers))

  /** A record that has a context keeps it, as one that is forwarded or comes from an outbox. Its span links to that. */
  function onSend(send: SendTrace): void {
    const { topic, server, key, isTombstone, headers } = send
    const carried = contextIn(headers)
    const creation = trace.getSpanContext(carried)
    const isActive = creation === undefined || trace.getSpanContext(context.active()) !== undefined
    const parent = isActive ? context.active() : carried
    const attributes = { ...attributesOf('send', topic, server), ...recordAttributesOf(key, isTombstone) }
    const kind = creation === undefined ? PRODUCER : CLIENT
    const links = creation === undefined ? [] : [{ context: creation }]
    const span = tracer.startSpan(`send ${topic}`, { kind, attributes, links }, parent)
    spans.set(send, span)
    if (creation !== undefined) return

    const carrier: Carrier = {}
    propagation.inject(trace.setSpan(parent, span), carrier)
    const others = headers.filter((header) => !Object.hasOwn(carrier, header.key.toLowerCase()))
    headers.splice(0, headers.length, ...others, ...Object.entries(carrier).map(([key, value]) => ({ key, value })))
  }

  /** The span links to the contexts of its records. It has one parent, so only that of a single record is its child. */
  function onHandle(handle: HandleTrace): void {
    const { group, topic, partition, server, isBatch, records, run } = handle
    const { offset, key, value } = records[0]!
    const origins = records.slice(0, LINKS_MAX).map(({ headers }) => contextIn(headers))
    const parent = records.length === 1 ? origins[0] : ROOT_CONTEXT
    const attributes = {
      ...attributesOf('process', topic, server),
      'messaging.consumer.group.name': group,
      'messaging.destination.partition.id': `${partition}`,
      ...(records.length === 1 && { 'messaging.kafka.offset': offset, ...recordAttributesOf(key, value === null) }),
      ...(isBatch && { 'messaging.batch.message_count': records.length }),
    }
    const links = origins.flatMap((origin) => trace.getSpanContext(origin) ?? []).map((each) => ({ context: each }))
    const span = tracer.startSpan(`process ${topic}`, { kind: CONSUMER, attributes, links }, parent)
    spans.set(handle, span)
    handle.run = () => context.with(trace.setSpan(parent, span), run)
  }

  function onSent(send: SendTrace): void {
    if (send.result) spans.get(send)?.setAttributes(placeOf(send.result.partition, send.result.offset))
    onEnd(send)
  }

  function onEnd(ended: SendTrace | HandleTrace): void {
    const span = spans.get(ended)
    if ('error' in ended) {
      const { error } = ended
      const message = failureOf(error)
      span?.setAttributes({ 'error.type': isNativeError(error) ? error.name : '_OTHER' })
      span?.recordException(isNativeError(error) ? error : message)
      span?.setStatus({ code: ERROR, message })
    }
    span?.end()
  }

  const subscriptions = [
    { channel: sendChannel.start, listener: onSend },
    { channel: sendChannel.asyncStart, listener: onSent },
    { channel: handleChannel.start, listener: onHandle },
    { channel: handleChannel.asyncStart, listener: onEnd },
  ]
  for (const { channel, listener } of subscriptions) channel.subscribe(listener as (message: unknown) => void)
  return () => {
    for (const { channel, listener } of subscriptions) channel.unsubscribe(listener as (message: unknown) => void)
  }
}

/** The names are those of OpenTelemetry's conventions for messaging. */
function attributesOf(operation: 'send' | 'process', topic: string, server: SendTrace['server']): object {
  return {
    'messaging.system': 'kafka',
    'messaging.operation.name': operation,
    'messaging.operation.type': operation,
    'messaging.destination.name': topic,
    ...(server !== undefined && { 'server.address': server.host, 'server.port': server.port }),
  }
}

/** Only a key that is text has a form that everybody agrees on. */
function recordAttributesOf(key: SendTrace['key'], isTombstone: boolean): object {
  const isText = typeof key === 'string' || (isUint8Array(key) && isUtf8(key))
  return {
    ...(isText && { 'messaging.kafka.message.key': textOf(key) }),
    ...(isTombstone && { 'messaging.kafka.message.tombstone': true }),
  }
}

/** W3C trace context allows any case in a header's name, and a list that is spread over several headers. */
function carrierOf(headers: Headers): Carrier {
  const carrier: Carrier = Object.create(null)
  for (const { key, value } of headers) {
    const name = key.toLowerCase()
    const isContinued = (name === 'tracestate' || name === 'baggage') && name in carrier
    carrier[name] = isContinued ? `${carrier[name]},${textOf(value)}` : textOf(value)
  }
  return carrier
}

function placeOf(partition: number, offset: number): object {
  return { 'messaging.destination.partition.id': `${partition}`, 'messaging.kafka.offset': offset }
}

function textOf(value: string | Uint8Array | null | undefined): string {
  return typeof value === 'string' ? value : Buffer.from(value ?? []).toString()
}
