// Publishes sends and handlers on `diagnostics_channel`. Callers ask `hasSubscribers` first, so nothing is built while
// nobody listens.
import { type TracingChannel, tracingChannel } from 'node:diagnostics_channel'
import type { Address } from '../../client/connection.ts'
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
export const sendChannel: TracingChannel<unknown, SendTrace> = tracingChannel('millrace:send')
/** @internal */
export const handleChannel: TracingChannel<unknown, HandleTrace> = tracingChannel('millrace:handle')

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

/** @internal */
export async function traceHandler(
  { server }: TracedServer,
  group: string,
  records: readonly (HandleTrace['records'][number] & Pick<HandleTrace, 'topic' | 'partition'>)[],
  isBatch: boolean,
  run: () => unknown,
): Promise<unknown> {
  const { topic, partition } = records[0]!
  const trace: HandleTrace = { group, topic, partition, server, isBatch, records, run }
  return handleChannel.tracePromise(async () => trace.run(), trace)
}
