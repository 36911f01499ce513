// Produces and fetches records through the client, encoding and decoding their batches.

import { isUint8Array } from 'node:util/types'
import { decompressedBatch, isUndecodable } from '../base/compression/record-batches.ts'
import { checkValueless } from '../base/config/options.ts'
import { crc32c } from '../base/lib/crc32c.ts'
import { realClock } from '../base/lib/real-env.ts'
import { viewOf } from '../base/lib/view-of.ts'
import { ErrorCode } from '../base/model/error-codes.ts'
import {
  BATCH_HEADER_BYTES,
  batchBytes,
  batchCompression,
  batchIsControl,
  batchLastOffset,
} from '../base/wire/record-batch.ts'
import { type BatchOptions, RecordBatchBuilder } from '../base/wire/record-batch-builder.ts'
import { encodeText } from '../base/wire/text.ts'
import { produce } from './apis.ts'
import { type Client, RefusedError, throwIfError } from './client.ts'
import type { FetchedRecord, RecordHeader } from './fetched-record.ts'
import { detached, RecordReader } from './record-reader.ts'
import { FETCH_BYTES_MAX, type FetchBounds, fetchRequest, produceRequest } from './record-requests.ts'
import { fetchWithinQuota } from './within-quota.ts'

export type { FetchedRecord, RecordHeader }

const RECORD_FIELDS = ['key', 'value', 'timestampMs', 'headers']
/** A fetch below the high watermark waits only while the broker downloads evicted records. */
const EVICTED_WAIT_MS = 20_000
/** The limit for the decompressed records of a batch. */
const DECOMPRESSED_BYTES_MAX = 256 << 20

/** A record for `produceRecords`. Text is written as UTF-8. */
export interface RecordToProduce {
  /** The key. The default is null. */
  readonly key?: string | Uint8Array | null
  /** The value. Null makes a tombstone. */
  readonly value: string | Uint8Array | null
  /** The timestamp in milliseconds since 1970. The default is the current time. */
  readonly timestampMs?: number
  /** The headers. The default is none. */
  readonly headers?: readonly RecordHeader[]
}

/**
 * Appends the records as one batch, with acks=all. Resolves to the offset of the first; rejects with a `RefusedError`
 * if the broker rejects them.
 */
export async function produceRecords(
  client: Client,
  topic: string,
  partition: number,
  records: readonly RecordToProduce[],
): Promise<number> {
  return produceBatch(client, topic, partition, batchOf(records))
}

/** @internal Encodes the records as one batch, for an idempotent producer if `options` name one. */
export function batchOf(records: readonly RecordToProduce[], options: BatchOptions = {}): Uint8Array {
  const builder = new RecordBatchBuilder(crc32c).begin(options)
  for (const record of records) {
    if (record?.value === undefined) checkValueless('a record', record, RECORD_FIELDS)
    const { key = null, value, timestampMs = realClock.wallMs(), headers = [] } = record
    builder.add({ timestampMs, key: bytesOf(key), value: bytesOf(value), headers })
  }
  return builder.finish()
}

/** @internal */
export async function produceBatch(
  client: Client,
  topic: string,
  partition: number,
  batch: Uint8Array,
): Promise<number> {
  const { responses } = await client.request(produce, produceRequest(topic, [[partition, batch]]))
  const partitionResponse = responses.at(0).partitionResponses.at(0)
  throwIfError(partitionResponse.errorCode, partitionResponse.errorMessage)
  return partitionResponse.baseOffset
}

/**
 * Fetches the records from `offset` up to the high watermark, 16 MiB at most. At the high watermark it resolves to none
 * if none arrive within `maxWaitMs`. Rejects with a `RefusedError` if the offset is out of range or the partition does
 * not exist.
 */
export async function fetchRecords(
  client: Client,
  topic: string,
  partition: number,
  offset: number,
  maxWaitMs = 0,
): Promise<FetchedRecord[]> {
  const first = await fetchOnce(client, topic, partition, offset, { maxWaitMs })
  const pieces = [first.records]
  let bytesLeft = FETCH_BYTES_MAX - first.byteLength
  // A response ends where its segment ends, or where the records in memory begin. The next call reports what fails from
  // here on.
  for (let nextOffset = Math.max(offset, first.nextOffset); nextOffset < first.highWatermark && bytesLeft > 0;) {
    const more = await fetchOnce(client, topic, partition, nextOffset, {
      maxBytes: bytesLeft,
      maxWaitMs: EVICTED_WAIT_MS,
    }).catch(() => null)
    if (more === null || (more.byteLength > bytesLeft && nextOffset > offset) || more.nextOffset <= nextOffset) break
    pieces.push(more.records)
    bytesLeft -= more.byteLength
    nextOffset = more.nextOffset
  }
  return pieces.flat().map(detached)
}

/** @internal The records share the memory of the response. */
export async function fetchOnce(client: Client, topic: string, partition: number, offset: number, bounds: FetchBounds) {
  const { bytes, data } = await fetchWithinQuota(client, fetchRequest(topic, [[partition, offset]], bounds))
  const { errorCode, recordsOffset, recordsLength, highWatermark } = data
  throwIfError(errorCode)
  const byteLength = Math.max(0, recordsLength)
  try {
    const { records, nextOffset } = recordsIn(bytes, recordsOffset, recordsOffset + byteLength)
    return { records: records.filter((record) => record.offset >= offset), nextOffset, byteLength, highWatermark }
  } catch (error) {
    if (!isUndecodable(error)) throw error
    const message = `${topic}-${partition} has a batch at or after offset ${offset} that cannot be decoded: ${error.message}`
    throw Object.assign(new RefusedError(ErrorCode.InvalidRecord, message), { cause: error })
  }
}

/**
 * @internal Decodes the complete batches in the range. It also returns the next offset, because the last batch may have
 * no records.
 */
export function recordsIn(
  bytes: Uint8Array,
  from: number,
  end: number,
): { records: FetchedRecord[]; nextOffset: number } {
  const records: FetchedRecord[] = []
  let nextOffset = -1
  for (const { batch, view } of batchesIn(bytes.subarray(from, end))) {
    if (!batchIsControl(view, 0)) addRecords(records, batch)
    nextOffset = batchLastOffset(view, 0) + 1
  }
  return { records, nextOffset }
}

/**
 * @internal Yields the complete batches among fetched bytes. The last batch may be truncated: the next fetch returns it
 * in full.
 */
export function* batchesIn(bytes: Uint8Array): Generator<{ batch: Uint8Array; view: DataView }> {
  const view = viewOf(bytes)
  for (let at = 0; at + BATCH_HEADER_BYTES <= bytes.length; at += batchBytes(view, at)) {
    const length = batchBytes(view, at)
    if (length < BATCH_HEADER_BYTES) throw new Error(`${length} is not a valid batch length`)
    if (at + length > bytes.length) return
    const batch = bytes.subarray(at, at + length)
    yield { batch, view: viewOf(batch) }
  }
}

/** @internal Returns the batch itself if it is not compressed. */
export function plainBatch(batch: Uint8Array): Uint8Array {
  return batchCompression(viewOf(batch), 0) === 0 ? batch : decompressedBatch(batch, DECOMPRESSED_BYTES_MAX)
}

/** @internal The records share the memory of the batch, or of its decompressed copy. */
export function addRecords(records: FetchedRecord[], batch: Uint8Array): void {
  for (const reader = new RecordReader(plainBatch(batch)); reader.next();) {
    const { offset, timestampMs, key, value, headers } = reader
    records.push({ offset, timestampMs, key, value, headers })
  }
}

/** @internal */
function bytesOf(text: string | Uint8Array | null): Uint8Array | null {
  if (typeof text === 'string') return encodeText(text)
  if (text === null || text === undefined || isUint8Array(text)) return text
  throw new TypeError('a key or value must be a Uint8Array, a string or null')
}
