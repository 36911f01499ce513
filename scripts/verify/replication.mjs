// Do two nodes that lead and follow each other go on while producers fill the memory of both?
//
//   node scripts/verify/replication.mjs [--times 10]
//
// Producers with acks=1 send each node many times what its memory holds. Beside them one producer for each node sends a record now and
// then that waits for both replicas. Its answers show how replication goes on: it must never stand still for a second.
import { setTimeout as sleep } from 'node:timers/promises'
import { createTopics } from '../../dist/client/apis.js'
import { Client, produce, readPartition, recordBatch } from './lib/client.mjs'
import { TestCluster } from './lib/test-cluster.mjs'
import { megabytes, verify } from './lib/verify.mjs'

const ARENA_BYTES = 64 << 20
const SETTINGS = {
  'millrace.arena.bytes': ARENA_BYTES,
  'millrace.journal.bytes': 16 << 20,
  'socket.request.max.bytes': 8 << 20,
}
const IDS = [1, 2]
const LOADERS = 6
const WINDOW = 4
const BATCH_BYTES = 500_000
const PROBE_MS = 50
const STANDSTILL_MS_MAX = 1000

await verify('replication', { times: { type: 'string', default: '10' } }, async (values, { directory, check, say }) => {
  const bytes = ARENA_BYTES * (values.small ? 3 : Number(values.times))
  const cluster = await TestCluster.start(directory, SETTINGS, { ids: IDS })
  const admin = await cluster.connect(1)
  // Each node leads one.
  const topics = IDS.map((id) => {
    const assignments = [{ partitionIndex: 0, brokerIds: [id, ...IDS.filter((each) => each !== id)] }]
    return { name: `led-by-${id}`, numPartitions: -1, replicationFactor: -1, assignments, configs: [] }
  })
  const created = await admin.request(createTopics, { topics, timeoutMs: 20_000, validateOnly: false })
  const refused = created.topics.find(({ errorCode }) => errorCode !== 0)
  if (refused !== undefined) throw new Error(`${refused.name}: ${refused.errorMessage}`)
  admin.close()

  const batch = recordBatch([Buffer.alloc(BATCH_BYTES, 'x')])
  let isLoading = true
  const startedAt = performance.now()
  const waits = IDS.map(probe)
  await Promise.all(IDS.flatMap((id) => Array.from({ length: LOADERS }, () => load(id))))
  isLoading = false
  const seconds = (performance.now() - startedAt) / 1000
  say(`${megabytes(bytes)} to each node in ${seconds.toFixed(1)} s`)
  for (const [i, wait] of waits.entries()) {
    const { count, standstillMs, waitMs } = await wait
    check(
      standstillMs < STANDSTILL_MS_MAX,
      `node ${IDS[i]}: replication stood still for ${standstillMs.toFixed(0)} ms at most (${STANDSTILL_MS_MAX} ms)`,
    )
    say(`  ${count} records with acks=all, answered after ${waitMs.toFixed(0)} ms at most`)
  }
  for (const id of IDS) {
    const client = await Client.connect(cluster.portOf(id))
    let count = 0
    const end = await readPartition(client, `led-by-${id}`, 0, () => count++)
    check(count === end, `node ${id} has all ${end} records`)
  }

  /** Sends its part of the load. */
  async function load(id) {
    const client = await connected(id)
    let left = bytes / LOADERS
    await Promise.all(
      Array.from({ length: WINDOW }, async () => {
        while (left > 0) {
          left -= BATCH_BYTES
          const { errorCode } = await produce(client, `led-by-${id}`, 0, 1, batch)
          if (errorCode !== 0) throw new Error(`node ${id}: error ${errorCode}`)
        }
      }),
    )
    client.close()
  }

  /** Resolves to how many records there were, the longest time between two answers, and the longest wait for one. */
  async function probe(id) {
    const client = await connected(id)
    const answers = []
    let standstillMs = 0
    let waitMs = 0
    let answeredAt = performance.now()
    const send = async () => {
      const sentAt = performance.now()
      const { errorCode } = await produce(client, `led-by-${id}`, 0, -1, recordBatch([Buffer.from('probe')]))
      if (errorCode !== 0) throw new Error(`node ${id}: error ${errorCode}`)
      const nowMs = performance.now()
      standstillMs = Math.max(standstillMs, nowMs - Math.max(answeredAt, sentAt))
      waitMs = Math.max(waitMs, nowMs - sentAt)
      answeredAt = nowMs
    }
    while (isLoading) {
      answers.push(send())
      await sleep(PROBE_MS)
    }
    await Promise.all(answers)
    client.close()
    return { count: answers.length, standstillMs, waitMs }
  }

  /** Resolves when the node knows that it leads. */
  async function connected(id) {
    const client = await Client.connect(cluster.portOf(id))
    while ((await produce(client, `led-by-${id}`, 0, 1, recordBatch([Buffer.from('first')]))).errorCode !== 0);
    return client
  }
})
