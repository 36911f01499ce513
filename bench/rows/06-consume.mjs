// What does a consumer cost a broker: at the tail, beside the producer that feeds it; as the first reader of records that nobody followed;
// and catching up from the page cache?
import { seen } from '../compare/durability.mjs'
import { GB } from '../compare/values.mjs'

const PARTITIONS = 4
/** One reading takes the broker so little CPU that the kernel's ticks would show. */
const READINGS = 10
const produced = { partitions: PARTITIONS, acks: 1, records: 128, recordBytes: 1000 }
const fetched = { partitions: PARTITIONS, connections: PARTITIONS, maxBytes: 1 << 20 }

export default {
  number: 6,
  name: 'consume',
  title: 'Consuming 1 KB records: at the tail, for the first time, and from the page cache',
  durability: seen,
  floor: 'sendfile; at the tail also to receive, check the CRC and write to the page cache',
  floors: ['produce 128 x 1 KB written', 'fetch 1 MB by sendfile'],
  ceiling: 'fetch 1 MB',
  target: 'throughput ≥ 1.1×, CPU ≥ 2.5× at the tail and ≥ 1.4× catching up',
  byVariant: {
    tail: { targets: { throughput: { ratio: 1.1 }, cpuPerGb: { ratio: 2.5 } } },
    'first-read': { targets: {} },
    'catch-up': { targets: { throughput: { ratio: 1.1 }, cpuPerGb: { ratio: 1.4 } } },
  },
  measures: {
    throughput: { title: 'consumed', unit: 'MB/s', better: 'more' },
    cpuPerGb: { title: 'CPU, write-back included', unit: 's/GB', better: 'less' },
    processCpuPerGb: { title: 'CPU of the process', unit: 's/GB', better: 'less' },
  },
  /** At the tail a GB costs what it costs to take it in and to give it out. */
  variants: ['tail', 'first-read', 'catch-up'],
  keepsServer: true,
  pace: 'throughput',
  shapes: [
    { connections: 4, inflight: 2 },
    { connections: 2, inflight: 1 },
  ],
  async sample(run) {
    const bytes = run.size(2 * GB, GB / 16)
    const topic = await run.topic({ partitions: PARTITIONS })
    const { load, cpu } = await (run.variant === 'tail' ? tail : catchUp)(run, topic, bytes)
    const gigabytes = load.bytes / GB
    const values = {
      throughput: load.bytes / 1e6 / load.seconds,
      cpuPerGb: cpu.charged / gigabytes,
      processCpuPerGb: cpu.process / gigabytes,
    }
    return { values, load, cpu }
  },
}

/** Producer and consumers at once; the consumers end when they have what was produced. */
async function tail(run, topic, bytes) {
  const charge = run.charge()
  const consuming = run.load('fetch', { topic, ...fetched, follow: 1, bytesMax: bytes })
  const [consumed, made] = await Promise.all([
    consuming,
    run.load('produce', { topic, ...produced, ...run.shape, verify: 1, bytesMax: bytes }),
  ])
  const cpu = charge.end()
  await run.readBack({ topic, ...produced }, made)
  return { load: consumed, cpu }
}

async function catchUp(run, topic, bytes) {
  const made = await run.load('produce', { topic, ...produced, ...run.shape, verify: 1, bytesMax: bytes })
  run.settle()
  const first = run.variant === 'first-read' && (await run.charged('fetch', { topic, ...fetched }))
  await run.readBack({ topic, ...produced }, made)
  return first || (await run.charged('fetch', { topic, ...fetched, repeat: 1, bytesMax: READINGS * bytes }))
}
