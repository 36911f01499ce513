// Turns the tracing channels into OpenTelemetry spans. The program passes the API in, so the package does not depend on
// it.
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
  const contextIn = (headers: SendTrace['headers'] | HandleTrace['records'][number]['headers']) =>
    propagation.extract(ROOT_CONTEXT, Object.fromEntries(headers.map(({ key, value }) => [key, textOf(value)])))

  function onSend(send: SendTrace): void {
    const { topic, headers } = send
    // A record that is passed on, as by `forward` or as a dead letter, stays in the trace that it came with.
    const carried = contextIn(headers)
    const traceId = trace.getSpanContext(carried)?.traceId
    const isActive = traceId === undefined || traceId === trace.getSpanContext(context.active())?.traceId
    const parent = isActive ? context.active() : carried
    const span = tracer.startSpan(`send ${topic}`, { kind: PRODUCER, attributes: attributesOf('send', topic) }, parent)
    spans.set(send, span)

    const carrier: Carrier = {}
    propagation.inject(trace.setSpan(parent, span), carrier)
    const others = headers.filter(({ key }) => !Object.hasOwn(carrier, key))
    headers.splice(0, headers.length, ...others, ...Object.entries(carrier).map(([key, value]) => ({ key, value })))
  }

  /** A span has one parent, so that of a batch links to its sends instead. */
  function onHandle(handle: HandleTrace): void {
    const { group, topic, partition, records, run } = handle
    const origins = records.slice(0, LINKS_MAX).map(({ headers }) => contextIn(headers))
    const parent = records.length === 1 ? origins[0] : ROOT_CONTEXT
    const linked = records.length === 1 ? [] : origins.flatMap((origin) => trace.getSpanContext(origin) ?? [])
    const attributes = {
      ...attributesOf('process', topic),
      ...placeOf(partition, records[0]!.offset),
      'messaging.consumer.group.name': group,
      ...(records.length > 1 && { 'messaging.batch.message_count': records.length }),
    }
    const links = linked.map((each) => ({ context: each }))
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
      span?.recordException(ended.error)
      span?.setStatus({ code: ERROR, message: `${(ended.error as Error)?.message ?? ended.error}` })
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
function attributesOf(operation: 'send' | 'process', topic: string): object {
  return {
    'messaging.system': 'kafka',
    'messaging.operation.name': operation,
    'messaging.operation.type': operation,
    'messaging.destination.name': topic,
  }
}

function placeOf(partition: number, offset: number): object {
  return { 'messaging.destination.partition.id': `${partition}`, 'messaging.kafka.offset': offset }
}

function textOf(value: string | Uint8Array | null | undefined): string {
  return typeof value === 'string' ? value : Buffer.from(value ?? []).toString()
}
