// Everyday traffic: the loads of untuned clients, all with acks=all. Row 23 sends them to one node, and row 24 to
// three.
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { compressedBatch } from '../../src/base/compression/record-batches.ts'
import { crc32c } from '../../src/base/lib/crc32c.ts'
import { batchOf } from '../../test/kit/batches.ts'
import { seededFractions } from '../../test/kit/random.ts'
import type { Topic } from './admin.ts'
import type { Shape } from './peer.ts'
import type { Run, Workload } from './run.ts'
import {
  BYTE_MEASURES,
  byteValues,
  chargedCpu,
  DEVICE_MEASURES,
  latencyValues,
  less,
  p50,
  p99,
  p999,
  REQUEST_MEASURES,
  requestValues,
} from './values.ts'

/** The index is the codec's id in a batch. */
export const CODECS = ['none', 'gzip', 'snappy', 'lz4', 'zstd']
export const EVENTS_PER_BATCH = 200
const EVENT_BYTES = 200

const { throughput, cpuPerGb } = BYTE_MEASURES
const { requests, cpuPerRequest } = REQUEST_MEASURES
const SHARED = { p99, p999, max: less('maximum', 'ms'), ...DEVICE_MEASURES }
const BYTES = {
  pace: 'throughput',
  measures: { throughput, sustained: BYTE_MEASURES.sustained, cpuPerGb, ...SHARED },
  valuesOf: byteValues,
}
const REQUESTS = {
  pace: 'requests',
  measures: { requests, sustained: REQUEST_MEASURES.sustained, cpuPerRequest, ...SHARED },
  valuesOf: requestValues,
}
/** An open loop has no pace: a broker that falls behind shows it in its latencies. */
const LATENCY = {
  measures: { cores: chargedCpu('cores'), p50, ...SHARED },
  hasConsumers: true,
  valuesOf: latencyValues,
}

export type Traffic = { partitions: number; compression?: string } & {
  [key in
    | 'records'
    | 'recordBytes'
    | 'batchesPerRequest'
    | 'idempotent'
    | 'rate'
    | 'verify'
    | 'threads'
    | 'seconds'
    | 'warmUpSeconds']?: number
}

function variant(
  { valuesOf, ...kind }: typeof BYTES | typeof REQUESTS | typeof LATENCY,
  connections: number,
  inflight: number,
  load: Traffic,
) {
  const sample = async (run: Run, changes: Partial<Traffic> = {}) => {
    const sent = await send(run, { ...load, ...changes })
    return { ...sent, values: { ...valuesOf(sent).values, ...sent.load.latencyMs, ...sent.device } }
  }
  const shapes = [{ connections, inflight }]
  return { ...kind, shapes, skipsCalibration: true, load, sample } satisfies Workload & { load: Traffic }
}

/** The loads by name, for a row's `byVariant`. */
export const EVERYDAY = {
  java: variant(BYTES, 12, 5, { partitions: 12, records: 16, recordBytes: 1000 }),
  'java-idempotent': variant(BYTES, 12, 5, { partitions: 12, records: 16, recordBytes: 1000, idempotent: 1 }),
  'java-48': variant(BYTES, 48, 5, { partitions: 48, records: 16, recordBytes: 1000 }),
  wide: variant(BYTES, 12, 2, { partitions: 600, records: 4, recordBytes: 500, batchesPerRequest: 20 }),
  large: variant(BYTES, 6, 4, { partitions: 6, records: 128, recordBytes: 1000 }),
  'large-young': variant(BYTES, 6, 4, { partitions: 6, records: 128, recordBytes: 1000, warmUpSeconds: 0, seconds: 3 }),
  lz4: variant(BYTES, 12, 5, { partitions: 12, compression: 'lz4' }),
  zstd: variant(BYTES, 12, 5, { partitions: 12, compression: 'zstd' }),
  single: variant(REQUESTS, 100, 1, { partitions: 12, records: 1, recordBytes: 200 }),
  light: {
    ...variant(LATENCY, 6, 5, { partitions: 6, records: 1, recordBytes: 200, rate: 1000, verify: 1 }),
    writesLittle: true,
  },
  steady: variant(LATENCY, 12, 5, {
    partitions: 12,
    records: 16,
    recordBytes: 1000,
    rate: 32_000,
    verify: 1,
    seconds: 20,
  }),
}

export function bytesInFlight({ records = 1, recordBytes = 0, batchesPerRequest = 1 }: Traffic, shape: Shape): number {
  return shape.connections * shape.inflight * batchesPerRequest * records * recordBytes
}

export function topicFor({ partitions }: Traffic, nodes: number): Topic {
  return { partitions, replicationFactor: nodes, configs: nodes > 1 ? { 'min.insync.replicas': 2 } : {} }
}

/** Returns the generator's mode, and its options without any times. A compressed batch is written to `directory`. */
export function generatorLoadOf({ seconds: _, warmUpSeconds: __, ...load }: Traffic, directory: string) {
  return {
    mode: load.rate === undefined ? 'produce' : 'end-to-end',
    options: { ...load, acks: -1, batch: load.compression && writeEvents(directory, load.compression) },
  }
}

async function send(run: Run, load: Traffic) {
  const { seconds = 6, warmUpSeconds = 3 } = load
  const { mode, options } = generatorLoadOf(load, run.options.directory)
  return run.charged(mode, {
    topic: await run.topic(topicFor(load, run.options.row.nodes ?? 1)),
    ...options,
    ...run.shape,
    seconds: run.size(seconds, 0.5),
    ...(load.rate === undefined && { warmUpSeconds: run.size(warmUpSeconds, warmUpSeconds / 30) }),
  })
}

/** Builds a batch with the present time, which retention leaves alone. */
export function batchNow(values: readonly (string | Uint8Array)[]): Buffer {
  const timestampMs = Date.now()
  return batchOf(values.map((value) => ({ value, timestampMs })))
}

export function compressed(batch: Uint8Array, codec: string): Uint8Array {
  return compressedBatch(batch, CODECS.indexOf(codec), crc32c)
}

/** Returns JSON events of 200 bytes, the same each time. */
export function jsonEvents(count: number): Buffer[] {
  const random = seededFractions(1)
  const pick = (count: number) => Math.floor(random() * count)
  const words = Array.from({ length: 100 }, () => pick(36 ** 6).toString(36))
  const word = () => words[Math.floor(random() ** 2 * words.length)]
  return Array.from({ length: count }, (_, index) => {
    const event = {
      time: 1.8e12 + index * 7,
      id: pick(2 ** 48).toString(16),
      user: pick(1e6),
      type: ['view', 'click', 'order'][pick(3)],
      path: `/${word()}/${word()}`,
      text: '',
    }
    const text = Array.from({ length: EVENT_BYTES }, word).join(' ')
    return Buffer.from(JSON.stringify({ ...event, text: text.slice(0, EVENT_BYTES - JSON.stringify(event).length) }))
  })
}

/** Writes one compressed batch of JSON events, and returns the file's path. */
export function writeEvents(directory: string, compression: string): string {
  const path = join(directory, `events.${compression}`)
  writeFileSync(path, compressed(batchNow(jsonEvents(EVENTS_PER_BATCH)), compression))
  return path
}
