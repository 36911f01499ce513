// Batches that are rejected because of some of their records, and the errors of those records (KIP-467).
//
// The codes of base/model/append-results.ts replace Kafka's between shards, and never reach the wire. The connection's
// shard still holds the records when it gets one, so it can find the invalid ones for the response.

import { decompressedBatch } from '../../base/compression/record-batches.ts'
import { LIMITS } from '../../base/config/limits.ts'
import type { TopicSettings } from '../../base/config/topic-configs.ts'
import { assert } from '../../base/lib/assert.ts'
import {
  NO_SCHEMA_REGISTRY,
  RECORDS_WITH_INVALID_TIMESTAMP,
  RECORDS_WITH_UNKNOWN_SCHEMA,
  RECORDS_WITHOUT_KEY,
  REFUSALS,
} from '../../base/model/append-results.ts'
import { Codec } from '../../base/model/codec.ts'
import { ErrorCode } from '../../base/model/error-codes.ts'
import type { BatchIndexAndErrorMessage } from '../../base/wire/generated/00-produce.ts'
import {
  batchAttributes,
  batchBaseTimestamp,
  batchCompression,
  LOG_APPEND_TIME,
  NO_TIMESTAMP,
} from '../../base/wire/record-batch.ts'
import { RecordCursor } from '../../base/wire/record-cursor.ts'

export type RecordError = Pick<BatchIndexAndErrorMessage, 'batchIndex' | 'batchIndexErrorMessage'>

const REASONS_MAX = 16
const refusals = new Set<number>()

/**
 * Returns a code by which a policy of a log refuses a whole batch. The client gets `code`, and `RequestPolicy.explain`
 * tells the reasons with the same code apart by their numbers. All features share those, so a thread with one that is
 * taken twice does not start.
 */
export function refusal(code: ErrorCode, reason: number): number {
  assert(code > 0 && reason >= 0 && reason < REASONS_MAX, 'a refusal has an error and a small reason')
  const error = REFUSALS - code * REASONS_MAX - reason
  assert(!refusals.has(error), `the error ${code} has a refusal with the reason ${reason} already`)
  refusals.add(error)
  return error
}

export const TOO_MANY_SEGMENTS = refusal(ErrorCode.PolicyViolation, 0)
export const TOO_MANY_SEGMENTS_MESSAGE =
  `The partition has reached the limit of ${LIMITS.partitionSegmentsMax} segments. Raise segment.bytes, segment.ms or ` +
  "segment.index.bytes of the topic, whichever ends its segments, or shorten the topic's retention."

export const FORGOTTEN_PRODUCER = refusal(ErrorCode.InvalidProducerIdMapping, 0)
export const FORGOTTEN_PRODUCER_MESSAGE =
  'The partition has forgotten producers to stay within its limits, and may have this batch already. ' +
  'Create a new producer. The operator can raise millrace.producers.max.'

const MESSAGES: Readonly<Record<number, string>> = {
  [RECORDS_WITHOUT_KEY]: 'The topic is compacted, and records of the batch have no key.',
  [RECORDS_WITH_INVALID_TIMESTAMP]: 'The batch has records with an invalid timestamp.',
  [RECORDS_WITH_UNKNOWN_SCHEMA]:
    "The topic validates schemas, and a record has no schema id that is registered under the topic's subject.",
  [NO_SCHEMA_REGISTRY]: 'The topic validates schemas, and its leader has no millrace.schema.registry.listener.',
}

/** The limit on decompressing a batch to find its invalid records, which blocks the shard. */
const DECOMPRESSED_BYTES_MAX = 1 << 20

export function isRefusal(error: number): boolean {
  return error <= REFUSALS
}

export function isRecordError(error: number): boolean {
  return error <= RECORDS_WITHOUT_KEY && error >= NO_SCHEMA_REGISTRY
}

/** Maps an internal code to the one that the client gets. */
export function errorOnWire(error: number): number {
  if (error >= ErrorCode.UnknownServerError) return error
  if (!isRecordError(error)) return isRefusal(error) ? Math.floor((REFUSALS - error) / REASONS_MAX) : error
  return error === RECORDS_WITH_INVALID_TIMESTAMP ? ErrorCode.InvalidTimestamp : ErrorCode.InvalidRecord
}

/** The location of a batch. */
export interface BatchPlace {
  readonly bytes: Uint8Array
  readonly view: DataView
  readonly at: number
  readonly end: number
}

/** The rules and the time that the records were validated against. */
export interface Validation {
  readonly settings: TopicSettings
  readonly validatedAtMs: number
}

/** Returns the errors of up to `countMax` records. It finds none in a large compressed batch. */
export function recordErrorsOf(
  error: number,
  batch: BatchPlace,
  validation: Validation,
  countMax: number,
): RecordError[] {
  const errors: RecordError[] = []
  const isKeyless = error === RECORDS_WITHOUT_KEY
  if (!isKeyless && error !== RECORDS_WITH_INVALID_TIMESTAMP) return errors
  const plain = decompressed(batch)
  if (plain === null) return errors
  const { bytes, view, at, end } = plain
  const isLogAppendTime = !isKeyless && (batchAttributes(view, at) & LOG_APPEND_TIME) !== 0
  const baseTimestamp = batchBaseTimestamp(view, at)
  const cursor = new RecordCursor()
  cursor.reset(bytes, view, at, end)
  for (let index = 0; errors.length < countMax && cursor.next(); index++) {
    const message = isKeyless
      ? validateKey(cursor)
      : validateTimestamp(baseTimestamp + cursor.timestampDelta, isLogAppendTime, validation)
    if (message !== null) errors.push({ batchIndex: index, batchIndexErrorMessage: message })
  }
  return errors
}

/** Returns the message for the whole batch. */
export function recordErrorMessage(error: number): string {
  return MESSAGES[error]!
}

function decompressed(batch: BatchPlace): BatchPlace | null {
  const { bytes, view, at, end } = batch
  if (batchCompression(view, at) === Codec.None) return batch
  try {
    const plain = decompressedBatch(bytes.subarray(at, end), DECOMPRESSED_BYTES_MAX)
    return { bytes: plain, view: new DataView(plain.buffer), at: 0, end: plain.length }
  } catch {
    return null
  }
}

function validateKey({ keyLength }: RecordCursor): string | null {
  return keyLength < 0 ? 'The topic is compacted, and the record has no key.' : null
}

function validateTimestamp(
  timestamp: number,
  isLogAppendTime: boolean,
  { settings, validatedAtMs }: Validation,
): string | null {
  const { logAppendTime, messageTimestampBeforeMaxMs, messageTimestampAfterMaxMs } = settings
  if (isLogAppendTime && (logAppendTime || timestamp === NO_TIMESTAMP)) {
    return 'A producer must not set the timestamp type to LogAppendTime.'
  }
  const earliest = validatedAtMs - messageTimestampBeforeMaxMs
  const latest = validatedAtMs + messageTimestampAfterMaxMs
  if (timestamp > latest)
    return `The timestamp ${timestamp} is later than ${latest}, the latest that message.timestamp.after.max.ms allows.`
  if (timestamp >= earliest || timestamp === NO_TIMESTAMP) return null
  return `The timestamp ${timestamp} is earlier than ${earliest}, the earliest that message.timestamp.before.max.ms allows.`
}
