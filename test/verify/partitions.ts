// What do 100,000 partitions cost on one node, idle and with one record each?
//
//   npm run verify -- partitions [--topics 1000] [--small]
//
// Topics of 100 partitions are created, left idle, and recovered after kill -9. Then each partition gets one record
// while another topic takes 50 MB/s, enough to wrap the journal three times. Each partition must have its record after
// another kill -9, and after a clean stop, which must end before a service manager would time out.
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { runLoad } from '../../bench/load/generator.ts'
import { LATEST } from '../../src/base/model/offset-marks.ts'
import * as apis from '../../src/client/apis.ts'
import { createTopics, withClient } from '../kit/admin.ts'
import { type BrokerProcess, startBroker } from '../kit/broker-process.ts'
import { Client } from '../kit/client.ts'
import { append, createTopic, recordBatch } from './lib/records.ts'
import { cpuSeconds, fileDescriptors, residentBytes } from './lib/usage.ts'
import { megabytes, type Report, verify } from './lib/verify.ts'

const PARTITIONS = Array.from({ length: 100 }, (_, partition) => partition)
const SHARDS = 2
const BUSY_BYTES_PER_SECOND = 50e6
/** The busy topic has this many partitions, because one with many bytes waiting would be written once. */
const BUSY_PARTITIONS = 16
/** The busy topic wraps each journal of 64 MiB three times within this time. */
const BUSY_SECONDS = 12
const DESCRIPTORS_MAX = 200
const IDLE_CPU_SHARE_MAX = 0.02
/** The partitions may add this much to the start of an empty broker, which is measured in the same run. */
const RESTART_SECONDS_MAX = 3
const STOP_SECONDS_MAX = 10

await verify('partitions', { topics: { type: 'string', default: '1000' } }, async ({ small, ...flags }, report) => {
  const { directory, check, say } = report
  const topics = Array.from({ length: small ? 100 : Number(flags.topics) }, (_, i) => `many-${i}`)
  const count = topics.length * PARTITIONS.length
  const options = { directory: join(directory, 'data'), shards: SHARDS }
  const startedMs = performance.now()
  let broker = await startBroker(options)
  const emptySeconds = Math.round(performance.now() - startedMs) / 1000
  const stop = async () => {
    const seconds = await timed(() => broker.stop())
    check(seconds <= STOP_SECONDS_MAX, `a clean stop takes ${seconds} s`)
  }
  const restart = async (after: string) => {
    const seconds = await timed(async () => (broker = await startBroker(options)))
    check(seconds - emptySeconds <= RESTART_SECONDS_MAX, `ready ${seconds} s after ${after}: ${usage(broker)}`)
  }
  const checkRecords = async () => {
    const found = await countWithOneRecord(broker, topics)
    check(found === count, `${found} of ${count} partitions have their record`)
  }

  say(`empty, and ready after ${emptySeconds} s: ${usage(broker)}`)
  const seconds = await timed(() =>
    withClient(broker, async (client) => {
      const all = topics.map((name) => ({ name, partitions: PARTITIONS.length }))
      while (all.length > 0) await createTopics(client, all.splice(0, 10))
    }),
  )
  say(`${count} partitions created in ${seconds} s: ${usage(broker)}`)
  await checkIdle(broker, small ? 3 : 10, report)
  await broker.kill()
  await restart('kill -9 without records')
  await writeBesideLoad(broker, topics, small ? 3 : BUSY_SECONDS, report)
  await checkRecords()
  await broker.kill()
  await restart('kill -9')
  await checkRecords()
  await stop()
  await restart('a clean stop')
  await checkRecords()
  await stop()
})

async function checkIdle(broker: BrokerProcess, seconds: number, { check }: Report): Promise<void> {
  await sleep(2000)
  const cpuBefore = cpuSeconds(broker.pid)
  await sleep(seconds * 1000)
  const share = (cpuSeconds(broker.pid) - cpuBefore) / seconds
  check(fileDescriptors(broker.pid) <= DESCRIPTORS_MAX, `idle: ${usage(broker)}`)
  check(share < IDLE_CPU_SHARE_MAX, `idle: ${(share * 100).toFixed(1)} % of a core`)
}

async function writeBesideLoad(broker: BrokerProcess, topics: string[], seconds: number, { check, say }: Report) {
  const client = await Client.connect(broker.port)
  await createTopic(client, 'busy', BUSY_PARTITIONS)
  let descriptors = 0
  const watching = setInterval(() => (descriptors = Math.max(descriptors, fileDescriptors(broker.pid))), 100)
  const load = runLoad({
    mode: 'produce',
    port: broker.port,
    topic: 'busy',
    partitions: BUSY_PARTITIONS,
    connections: SHARDS,
    inflight: 64,
    records: 16,
    recordBytes: 1000,
    rate: BUSY_BYTES_PER_SECOND / 1000,
    acks: -1,
    seconds,
  })
  const batches = PARTITIONS.map((partition) => [partition, recordBatch(['one'])] as const)
  const startedMs = performance.now()
  for (const [i, topic] of topics.entries()) {
    await append(client, topic, batches)
    await sleep(Math.max(0, startedMs + ((seconds - 2) * 1000 * i) / topics.length - performance.now()))
  }
  const { bytes, latency } = (await load).produced!
  clearInterval(watching)
  const [p50, p99, max] = [latency.p50Ns, latency.p99Ns, latency.maxNs].map((ns) => (ns / 1e6).toFixed(1))
  say(`beside it the busy topic took ${megabytes(bytes / seconds)}/s: p50 ${p50} ms, p99 ${p99} ms, at most ${max} ms`)
  check(descriptors <= DESCRIPTORS_MAX + 2 * SHARDS, `at most ${descriptors} file descriptors while writing`)
}

function countWithOneRecord(broker: BrokerProcess, topics: string[]): Promise<number> {
  const partitions = PARTITIONS.map((partitionIndex) => ({ partitionIndex, currentLeaderEpoch: -1, timestamp: LATEST }))
  return withClient(broker, async (client) => {
    let found = 0
    for (const name of topics) {
      const request = { replicaId: -1, isolationLevel: 0, topics: [{ name, partitions }], timeoutMs: 30_000 }
      const response = await client.request(apis.listOffsets, request)
      found += response.topics[0]!.partitions.filter(({ offset }) => offset === 1).length
    }
    return found
  })
}

function usage({ pid }: BrokerProcess): string {
  return `${megabytes(residentBytes(pid))} resident, ${fileDescriptors(pid)} file descriptors, ${cpuSeconds(pid)} s of CPU`
}

/** Resolves to the seconds that the action took. */
async function timed(action: () => Promise<unknown>): Promise<number> {
  const startedMs = performance.now()
  await action()
  return Math.round(performance.now() - startedMs) / 1000
}
