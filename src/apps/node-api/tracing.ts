// Publishes sends and handlers on `diagnostics_channel`. Callers ask `hasSubscribers` first, so nothing is built while
// nobody listens.
import { type TracingChannel, tracingChannel } from 'node:diagnostics_channel'
import type { Address } from '../../client/connection.ts'
import type { HandlerCall } from '../../client/handling/handler-call.ts'
import type { LogHeader, RecordInput, SentRecord } from '../../client/log/records.ts'

/** The context of the tracing channel `millrace:send`. */
export interface SendTrace {
  /** The topic's name. */
  readonly topic: string
  /** The first bootstrap address. The engine has none. */
  readonly server: Address | undefined
  /** The record's key, as it was given. */
  readonly key: RecordInput['key']
  /** The record has no value. */
  readonly isTombstone: boolean
  /** The record's headers. A subscriber of `start` may change the array, for example to add `traceparent`. */
  readonly headers: NonNullable<RecordInput['headers']>[number][]
  /** Where the record is stored, once it is. */
  readonly result?: SentRecord
  /** Why the send has failed, if it has. */
  readonly error?: unknown
}

/** The context of the tracing channel `millrace:handle`. */
export interface HandleTrace {
  /** The group's id. */
  readonly group: string
  /** The topic's name. */
  readonly topic: string
  /** The partition's number. */
  readonly partition: number
  /** The first bootstrap address. The engine has none. */
  readonly server: Address | undefined
  /** The handler is one of `consumeBatches`. */
  readonly isBatch: boolean
  /** The record or the job, or all records of a batch. */
  readonly records: readonly {
    /** The record's offset. */
    readonly offset: number
    /** Its key. */
    readonly key: Buffer | null
    /** Its value, which is null for a tombstone. */
    readonly value: unknown
    /** Its headers. */
    readonly headers: readonly LogHeader[]
  }[]
  /** Calls the handler. A subscriber of `start` may wrap it, for example to make a span the active one. */
  run: () => unknown
  /** The handler has thrown this error, if it has failed. */
  readonly error?: unknown
}

/** @internal */
export const sendChannel: TracingChannel<SendTrace, SendTrace> = tracingChannel('millrace:send')
/** @internal */
export const handleChannel: TracingChannel<HandleTrace, HandleTrace> = tracingChannel('millrace:handle')

/** @internal */
export interface TracedServer {
  readonly server: Address | undefined
}

/** @internal The record's shape must have been checked. */
export function traceSend<Value>(
  cluster: TracedServer | undefined,
  topic: string,
  { key, value, timestamp, headers = [] }: RecordInput<Value>,
  send: (record: RecordInput<Value>) => Promise<SentRecord>,
): Promise<SentRecord> {
  const isTombstone = value === null || value === undefined
  const trace: SendTrace = { topic, server: cluster?.server, key, isTombstone, headers: [...headers] }
  const sendTraced = () => send({ key, value, timestamp, headers: trace.headers })
  return sendChannel.tracePromise(sendTraced, trace) as unknown as Promise<SentRecord>
}

interface TracedHandler extends Pick<HandleTrace, 'group' | 'isBatch' | 'run'> {
  readonly records: readonly (HandleTrace['records'][number] & Pick<HandleTrace, 'topic' | 'partition'>)[]
}

/** @internal Settles as the handler does. The trace of a handler that is aborted ends at once, with that error. */
export async function traceHandler(
  { server }: TracedServer,
  call: HandlerCall,
  traced: TracedHandler,
): Promise<unknown> {
  const { topic, partition } = traced.records[0]!
  const trace: HandleTrace = { ...traced, topic, partition, server }
  let running: Promise<unknown> | undefined
  const run = () =>
    new Promise((resolve, reject) => {
      call.onAbandoned = (reason) => reject(reason ?? new DOMException('its result no longer counts', 'AbortError'))
      running = (async () => trace.run())()
      running.then(resolve, reject)
    })
  await (handleChannel.tracePromise(run, trace) as unknown as Promise<unknown>).catch(() => undefined)
  return running
}
