// Writes and reads large amounts of records over the kit's client. Unlike the kit's functions, these throw on an error
// code.
import { setTimeout as sleep } from 'node:timers/promises'
import { ErrorCode } from '../../../src/base/model/error-codes.ts'
import { EARLIEST } from '../../../src/base/model/offset-marks.ts'
import { loadNative } from '../../../src/base/native/load.ts'
import { initProducerIdApi } from '../../../src/base/wire/generated/22-init-producer-id.ts'
import { batchCompression, batchLastOffset } from '../../../src/base/wire/record-batch.ts'
import type { BatchOptions } from '../../../src/base/wire/record-batch-builder.ts'
import { throwIfError } from '../../../src/client/client.ts'
import { batchOf, forEachBatch, forEachRecord } from '../../kit/batches.ts'
import * as kit from '../../kit/client.ts'

/** The index of a codec is its id in the attributes of a batch. */
export const CODECS = ['none', 'gzip', 'snappy', 'lz4', 'zstd'] as const
const FETCH_BYTES = 4 << 20
/** A response can be empty below the high watermark: its shard was out of memory, or the records were just deleted. */
const EMPTY_RESPONSES_MAX = 20
const EMPTY_RESPONSE_BACKOFF_MS = 5

export const { crc32c } = loadNative()

type Bytes = string | Uint8Array

/** The value is a view of the fetch response. */
export type OnRecord = (value: Buffer, offset: number, baseOffset: number) => void

class OffsetOutOfRange extends Error {}

/** Builds a batch with the current time, so that retention keeps it. */
export function recordBatch(
  values: readonly Bytes[],
  { keys = [], ...options }: BatchOptions & { keys?: readonly Bytes[] } = {},
): Buffer {
  const timestampMs = Date.now()
  const records = values.map((value, i) => ({ key: keys[i] ?? null, value, timestampMs }))
  return batchOf(records, { ...options, crc: crc32c })
}

export async function createTopic(...parameters: Parameters<typeof kit.createTopic>): Promise<void> {
  throwIfError((await kit.createTopic(...parameters)).errorCode, `create ${parameters[1]}`)
}

/** `batches` has [partition, bytes] pairs. */
export async function append(...parameters: Parameters<typeof kit.produceAll>): Promise<void> {
  for (const { index, errorCode } of await kit.produceAll(...parameters))
    throwIfError(errorCode, `produce to ${parameters[1]}-${index}`)
}

/** Resolves to the identity of a new idempotent producer. */
export async function initProducerId(client: kit.Client): Promise<{ producerId: number; producerEpoch: number }> {
  const request = {
    transactionalId: null,
    transactionTimeoutMs: 60_000,
    producerId: -1,
    producerEpoch: -1,
    enable2Pc: false,
    keepPreparedTxn: false,
  }
  const { errorCode, producerId, producerEpoch } = await client.call(initProducerIdApi, request, 4)
  throwIfError(errorCode, 'InitProducerId')
  return { producerId, producerEpoch }
}

export async function logStartOffset(client: kit.Client, topic: string, partition: number): Promise<number> {
  const { errorCode, offset } = await kit.offsetAt(client, topic, partition, EARLIEST)
  throwIfError(errorCode, `ListOffsets for ${topic}-${partition}`)
  return offset
}

/**
 * Resolves to the codecs of the first batches of all partitions. Clients leave a batch uncompressed if it would not
 * shrink.
 */
export async function storedCodecs(client: kit.Client, topic: string, partitions: number): Promise<string> {
  const codecs = new Set<string>()
  for (let partition = 0; partition < partitions; partition++) {
    const { bytes } = await fetch(client, topic, partition, 0)
    forEachBatch(bytes, (view, at) => codecs.add(CODECS[batchCompression(view, at)]!))
  }
  if (codecs.size > 1) codecs.delete('none')
  return [...codecs].join(', ')
}

/** Reads an uncompressed partition from `start` on, validates every CRC, and resolves to the high watermark. */
export async function readPartition(
  client: kit.Client,
  topic: string,
  partition: number,
  onRecord: OnRecord,
  start = 0,
): Promise<number> {
  for (let next = start, emptyResponses = 0; ;) {
    const { highWatermark, bytes } = await fetch(client, topic, partition, next)
    if (next >= highWatermark) return highWatermark
    const end = forEachRecord(
      bytes,
      ({ valueOffset, valueLength, offsetDelta }, baseOffset) =>
        onRecord(bytes.subarray(valueOffset, valueOffset + valueLength), baseOffset + offsetDelta, baseOffset),
      { crc: crc32c },
    )
    forEachBatch(bytes, (view, at) => (next = batchLastOffset(view, at) + 1))
    emptyResponses = end === 0 ? emptyResponses + 1 : 0
    if (emptyResponses > EMPTY_RESPONSES_MAX)
      throw new Error(`${topic}-${partition}: nothing to read at ${next}, below the high watermark ${highWatermark}`)
    if (emptyResponses > 0) await sleep(EMPTY_RESPONSE_BACKOFF_MS)
  }
}

/**
 * Reads a partition from its log start offset. If retention overtakes the reader, it calls `begin` again and starts
 * over.
 */
export async function readWhole(
  client: kit.Client,
  topic: string,
  partition: number,
  begin: (start: number) => OnRecord,
): Promise<{ start: number; end: number }> {
  for (;;) {
    const start = await logStartOffset(client, topic, partition)
    try {
      return { start, end: await readPartition(client, topic, partition, begin(start), start) }
    } catch (error) {
      if (!(error instanceof OffsetOutOfRange)) throw error
    }
  }
}

async function fetch(client: kit.Client, topic: string, partition: number, offset: number): Promise<kit.Fetched> {
  const fetched = await kit.fetch(client, topic, partition, offset, { maxBytes: FETCH_BYTES })
  const request = `fetch from ${topic}-${partition} at ${offset}`
  if (fetched.errorCode === ErrorCode.OffsetOutOfRange) throw new OffsetOutOfRange(`${request}: out of range`)
  throwIfError(fetched.errorCode, request)
  return fetched
}
