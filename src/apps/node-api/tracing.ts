// Publishes sends and handlers on `diagnostics_channel`. Callers ask `hasSubscribers` first, so nothing is built while
// nobody listens.
import { type TracingChannel, tracingChannel } from 'node:diagnostics_channel'
import type { LogHeader, RecordInput, SentRecord } from '../../client/log/records.ts'

/** The context of the tracing channel `millrace:send`. */
export interface SendTrace {
  /** The topic's name. */
  readonly topic: string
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
  /** The record or the job, or all records of a batch. */
  readonly records: readonly {
    /** The record's offset. */
    readonly offset: number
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
export async function traceSend<Given extends RecordInput<unknown>>(
  topic: string,
  record: Given,
  send: (record: Given) => Promise<SentRecord>,
): Promise<SentRecord> {
  // A malformed record gets its error from the send.
  const headers = record?.headers ?? []
  if (typeof record !== 'object' || record === null || !Array.isArray(headers)) return send(record)
  const trace: SendTrace = { topic, headers: [...headers] }
  // The record's class may have these as getters, which a spread leaves out.
  const { key, value, timestamp } = record
  const sendTraced = () => send({ ...record, key, value, timestamp, headers: trace.headers })
  return sendChannel.tracePromise(sendTraced, trace) as unknown as Promise<SentRecord>
}

/** @internal */
export async function traceHandler(
  group: string,
  records: readonly (HandleTrace['records'][number] & Pick<HandleTrace, 'topic' | 'partition'>)[],
  run: () => unknown,
): Promise<unknown> {
  const { topic, partition } = records[0]!
  const trace: HandleTrace = { group, topic, partition, records, run }
  return handleChannel.tracePromise(async () => trace.run(), trace)
}
