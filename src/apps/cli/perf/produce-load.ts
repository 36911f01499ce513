// The load of `millrace perf produce`. Batches are built once and only get a new timestamp, so the command costs less
// than the broker.
import { randomBytes } from 'node:crypto'
import { compressedBatch } from '../../../base/compression/record-batches.ts'
import type { Crc32c } from '../../../base/lib/crc32c.ts'
import {
  BATCH_CRC_FROM,
  BATCH_HEADER_BYTES,
  batchMaxTimestamp,
  setBatchBaseTimestamp,
  setBatchCrc,
  setBatchMaxTimestamp,
} from '../../../base/wire/record-batch.ts'
import { produce } from '../../../client/apis.ts'
import { throwIfError } from '../../../client/client.ts'
import { produceRequest } from '../../../client/record-requests.ts'
import { batchOf } from '../../../client/records.ts'
import { runLanes } from '../../../client/routing/leader-lanes.ts'
import { pause } from '../../../client/routing/retries.ts'
import type { Run } from './measurement.ts'

/** These are `max.request.size` of Kafka's producer, and the bytes that a small record has beside its value. */
const REQUEST_BYTES_MAX = 1 << 20
const RECORD_BYTES = 9

export interface ProduceLoad {
  readonly records: number
  readonly recordBytes: number
  readonly batchBytes: number
  /** The records per second; Infinity for as many as the brokers take. */
  readonly rate: number
  readonly acks: number
  readonly inFlight: number
  readonly codec: number
  readonly crc32c: Crc32c
}

/**
 * With a rate, a request takes all records that are due, as Kafka's producer does. A record that is sent late counts
 * from the time when it was due, so a stall shows in every record that it has delayed.
 */
export function produceLoad(runs: readonly Run[], load: ProduceLoad): Promise<unknown> {
  const { rate, recordBytes, batchBytes } = load
  const fullCount = Math.max(1, Math.floor((batchBytes - BATCH_HEADER_BYTES) / (recordBytes + RECORD_BYTES)))
  const isPaced = Number.isFinite(rate)
  // The records of a millisecond are due together.
  const perStep = isPaced ? Math.min(fullCount, Math.ceil(rate / 1000)) : Number.POSITIVE_INFINITY
  const batchesMax = Math.max(1, Math.floor(REQUEST_BYTES_MAX / Math.max(batchBytes, recordBytes)))
  const stamped = batchMaker(load)
  const turns = new Map<number, number>()
  const startedMs = performance.now()
  let scheduled = 0
  let left = load.records

  const send = async ({ leaders, measurement, ending }: Run, leaderId: number, partitions: readonly number[]) => {
    const isCounted = measurement.isWarm
    const due = isPaced ? Math.floor(((performance.now() - startedMs) * rate) / 1000) + 1 - scheduled : 0
    const count = Math.min(
      due > perStep ? Math.max(perStep, due - (due % fullCount) + coarse(due % fullCount)) : perStep,
      fullCount * Math.min(batchesMax, partitions.length),
      isCounted ? left : Number.POSITIVE_INFINITY,
    )
    if (count === 0) return pause(10, ending.signal)
    if (isCounted) left -= count
    let fromMs = isPaced ? startedMs + (1000 * scheduled) / rate : performance.now()
    scheduled += count
    if (fromMs > performance.now()) {
      await pause(fromMs - performance.now(), ending.signal)
      if (ending.signal.aborted) return
      fromMs = performance.now()
    }
    const turn = turns.get(leaderId) ?? 0
    const batches = Array.from(
      { length: Math.ceil(count / fullCount) },
      (_, i) => [partitions[(turn + i) % partitions.length]!, Math.min(fullCount, count - i * fullCount)] as const,
    )
    turns.set(leaderId, turn + batches.length)
    try {
      const request = () =>
        produceRequest(
          leaders.topic,
          batches.map(([partition, records]) => [partition, stamped(records)]),
          load.acks,
        )
      const { responses } = await leaders.atLeader(leaderId, (leader) => leader.request(produce, request()))
      const { partitionResponses } = responses.at(0)
      for (let i = 0; i < partitionResponses.count; i++)
        throwIfError(partitionResponses.at(i).errorCode, partitionResponses.at(i).errorMessage)
    } catch (error) {
      if (isCounted) left += count
      scheduled -= count
      throw error
    }
    const latencyMs = performance.now() - fromMs
    for (let at = 0; isCounted && at < count; at += perStep) {
      const records = Math.min(perStep, count - at)
      measurement.add(records, records * recordBytes, latencyMs - (1000 * at) / rate)
    }
    if (measurement.records >= load.records) ending.abort()
  }
  return Promise.all(runs.map((run) => runLanes(run, load.inFlight, (...led) => send(run, ...led))))
}

/** Rounds down to four binary digits, so that batches of only a few sizes are built and kept. */
function coarse(count: number): number {
  return count & (-1 << Math.max(0, 28 - Math.clz32(count)))
}

/** Values are random capital letters, as in Kafka's own tool. */
export function fillerOf(bytes: number): Buffer {
  return Buffer.from(randomBytes(bytes).map((byte) => 65 + (byte % 26)))
}

/** A returned batch is valid until the next call. */
function batchMaker({ recordBytes, codec, crc32c }: ProduceLoad): (recordCount: number) => Uint8Array {
  const made = new Map<number, Uint8Array>()
  return (recordCount) => {
    if (!made.has(recordCount)) {
      const records = Array.from({ length: recordCount }, () => ({ value: fillerOf(recordBytes), timestampMs: 0 }))
      made.set(recordCount, compressedBatch(batchOf(records), codec, crc32c))
    }
    const batch = made.get(recordCount)!
    const view = new DataView(batch.buffer)
    const nowMs = Date.now()
    if (batchMaxTimestamp(view, 0) === nowMs) return batch
    setBatchBaseTimestamp(view, 0, nowMs)
    setBatchMaxTimestamp(view, 0, nowMs)
    setBatchCrc(view, 0, crc32c(batch, BATCH_CRC_FROM, batch.length - BATCH_CRC_FROM, 0))
    return batch
  }
}
