// Everyday traffic: what clients send when nobody has tuned them. All of it has acks=all. Rows 23 and 24 send it to one node and to three.
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { compressedBatch } from '../../dist/compression/record-batches.js'
import { CODECS, crc32c, recordBatch } from '../../scripts/verify/lib/client.mjs'
import { seededRandom } from '../../scripts/verify/lib/verify.mjs'
import { produceValues, requestValues } from './values.mjs'

const EVENTS_A_BATCH = 200
const EVENT_BYTES = 200

const OF_BYTES = {
  pace: 'throughput',
  measures: {
    throughput: { title: 'throughput', unit: 'MB/s', better: 'more' },
    cpuPerGb: { title: 'CPU, write-back included', unit: 's/GB', better: 'less' },
    p99: { title: 'p99', unit: 'ms', better: 'less' },
  },
  values: produceValues,
}

const OF_REQUESTS = {
  pace: 'requests',
  measures: {
    requests: { title: 'requests', unit: '/s', better: 'more' },
    cpuPerRequest: { title: 'CPU, write-back included', unit: 'µs a request', better: 'less' },
    p99: { title: 'p99', unit: 'ms', better: 'less' },
  },
  values: requestValues,
}

/** An open loop has no pace: a broker that falls behind shows it in its latencies. */
const OF_LATENCY = {
  measures: {
    p50: { title: 'p50', unit: 'ms', better: 'less' },
    p99: { title: 'p99', unit: 'ms', better: 'less' },
    cores: { title: 'CPU, write-back included', unit: 'cores', better: 'less' },
  },
  values: ({ latencyMs: { p50, p99 } }, cpu) => ({ p50, p99, cores: cpu.charged / cpu.seconds }),
  writesLittle: true,
}

function variant(kind, connections, inflight, load) {
  return { ...kind, shapes: [{ connections, inflight }], load }
}

/** The loads by name, as a row's `byVariant` takes them. */
export const EVERYDAY = {
  java: variant(OF_BYTES, 12, 5, { partitions: 12, records: 16, recordBytes: 1000 }),
  'java-48': variant(OF_BYTES, 48, 5, { partitions: 48, records: 16, recordBytes: 1000 }),
  wide: variant(OF_BYTES, 12, 2, { partitions: 600, records: 4, recordBytes: 500, batchesPerRequest: 20 }),
  large: variant(OF_BYTES, 6, 4, { partitions: 6, records: 128, recordBytes: 1000 }),
  lz4: variant(OF_BYTES, 12, 5, { partitions: 12, compression: 'lz4' }),
  zstd: variant(OF_BYTES, 12, 5, { partitions: 12, compression: 'zstd' }),
  single: variant(OF_REQUESTS, 100, 1, { partitions: 12, records: 1, recordBytes: 200 }),
  light: variant(OF_LATENCY, 6, 5, { partitions: 6, records: 1, recordBytes: 200, rate: 1000, verify: 1 }),
}

export async function sampleEveryday(run) {
  const { nodes = 1, load: options, values } = run.row
  const configs = nodes > 1 ? { 'min.insync.replicas': 2 } : {}
  const topic = await run.topic({ partitions: options.partitions, replicas: nodes, configs })
  const { load, cpu } = await run.charged(options.rate === undefined ? 'produce' : 'end-to-end', {
    topic,
    ...options,
    ...run.shape,
    acks: -1,
    batch: options.compression && writeEvents(run.machineDirectory, options.compression),
    seconds: run.size(6, 0.5),
    ...(options.rate === undefined && { warmUpSeconds: run.size(3, 0.1) }),
  })
  return { values: values(load, cpu), load, cpu }
}

/** Writes one compressed batch of JSON events, the same each time, and returns the file's path. */
export function writeEvents(directory, compression) {
  const random = seededRandom(1)
  const pick = (count) => Math.floor(random() * count)
  const words = Array.from({ length: 100 }, () => pick(36 ** 6).toString(36))
  const word = () => words[Math.floor(random() ** 2 * words.length)]
  const events = Array.from({ length: EVENTS_A_BATCH }, (_, index) => {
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
  const path = join(directory, `events.${compression}`)
  writeFileSync(path, compressedBatch(recordBatch(events), CODECS.indexOf(compression), crc32c))
  return path
}
