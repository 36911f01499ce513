// Nodes in processes of their own, each broker and controller, with partitions of one replica.
import { mkdirSync, readdirSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { createMany } from '../../../bench/compare/admin.mjs'
import { apis, Client } from '../../../dist/client/index.js'
import { describeTopicPartitionsApi } from '../../../dist/wire/generated/75-describe-topic-partitions.js'
import { TestCluster } from '../lib/test-cluster.mjs'
import { readThreads, watched } from '../lib/thread-watch.mjs'

const SHARDS = 2
const WAIT_MS_MAX = 120_000
const POLL_MS = 50
/** Whatever comes after an answer is over by then. */
const SETTLED_MS = 1000
/** Kafka takes no more in one request. */
const PARTITIONS_A_REQUEST = 10_000
/** So little that a node which stands still for a while needs a snapshot. */
const SNAPSHOT_LOG_BYTES = 2 << 20
const METADATA = '__cluster_metadata-0'
const ALL_TOPICS = {
  topics: null,
  allowAutoTopicCreation: false,
  includeClusterAuthorizedOperations: false,
  includeTopicAuthorizedOperations: false,
}

export async function measureNodes(
  ids,
  directory,
  { topics, partitions, nodeRestarts: restarts },
  { row, say, growth },
) {
  let count = 0
  /** By thread: the control thread, then the shards. */
  const longest = new Array(1 + SHARDS).fill(0)
  let killed = 0
  const watches = new Map(ids.map((id) => [id, join(directory, `watch-${id}`)]))
  for (const path of watches.values()) mkdirSync(path)
  const cluster = await TestCluster.start(
    directory,
    { 'metadata.log.max.record.bytes.between.snapshots': SNAPSHOT_LOG_BYTES },
    { ids, launch: (id) => ({ shards: SHARDS, ...watched(watches.get(id)) }) },
  )
  await untilAll(ids.length)
  await readAll()
  const empty = await heaps()

  await measure(`create, ${PARTITIONS_A_REQUEST} partitions a request`, () => create('many-', topics))
  const fresh = await heaps()
  say(`  bytes a partition: ${describeHeaps(empty, fresh)}`)

  await measure('Metadata of all topics', () => {
    return withClient(ids[0], (client) => client.request(apis.metadata, ALL_TOPICS))
  })
  await measure('DescribeTopicPartitions of all topics', describeAll)

  if (ids.length === 1) {
    await measure('stop', () => cluster.stop(1))
    await measure('start', () => start(1))
  } else {
    await measure('stop a follower and start it', async () => {
      const id = await followerId()
      await cluster.stop(id)
      await start(id)
    })
    await measure('kill a follower: it is fenced', async () => {
      const id = await followerId()
      await cluster.kill(id)
      await untilAll(ids.length - 1)
      killed = id
    })
    await measure('it comes back', async () => {
      await start(killed)
      await untilAll(ids.length)
    })
    await measure('kill the active controller', async () => {
      killed = await leaderId()
      await cluster.kill(killed)
      await untilAll(ids.length - 1)
    })
    await measure('it comes back', async () => {
      await start(killed)
      await untilAll(ids.length)
    })
    await snapshotWhileRunning()
  }
  await measure(`restart all in turn, ${restarts} times`, async () => {
    for (let i = 0; i < restarts; i++) {
      for (const id of ids) {
        await readAll()
        await cluster.stop(id)
        await start(id)
        await untilAll(ids.length)
      }
    }
  })
  const old = await heaps()
  for (const [thread, name] of ['the control thread', 'a shard'].entries()) {
    growth(
      name,
      (fresh[thread] - empty[thread]) / (topics * partitions),
      (old[thread] - empty[thread]) / count,
      restarts,
    )
  }
  await Promise.all(ids.map((id) => cluster.stop(id)))

  /** What a node does before clients can connect holds nobody up. */
  async function start(id) {
    await cluster.start(id)
    await readThreads(cluster.processOf(id), watches.get(id), SHARDS)
  }

  /** A node is stopped until the log that it lacks is gone, and goes on. */
  async function snapshotWhileRunning() {
    const id = await followerId()
    cluster.processOf(id).signal('SIGSTOP')
    const others = ids.filter((each) => each !== id)
    // Else new partitions would be led by it.
    await untilAll(others.length, others)
    const end = await withClient(others[0], async (client) => {
      const topics = [{ topicName: '__cluster_metadata', partitions: [{ partitionIndex: 0 }] }]
      const [{ partitions: found }] = (await client.request(apis.describeQuorum, { topics })).topics
      return found[0].currentVoters.find(({ replicaId }) => replicaId === id).logEndOffset
    })
    for (let round = 0; others.some((each) => oldestRecord(each) <= end); round++) {
      await create(`round-${round}-`, Math.max(1, Math.floor(topics / 5)), others)
      await sleep(SETTLED_MS)
    }
    cluster.processOf(id).signal('SIGCONT')
    // The time in which it was stopped does not count.
    await readThreads(cluster.processOf(id), watches.get(id), SHARDS)
    await measure('a node takes a snapshot while it runs', async () => {
      while (oldestRecord(id) <= end) await sleep(POLL_MS)
      await untilAll(ids.length)
    })
  }

  /** Where a node's log of the metadata begins. */
  function oldestRecord(id) {
    const names = readdirSync(join(cluster.dataOf(id), METADATA)).filter((name) => name.endsWith('.log'))
    return Math.min(...names.map((name) => Number(name.slice(0, 20))))
  }

  async function measure(what, work) {
    await readAll()
    longest.fill(0)
    const startedAt = performance.now()
    await work()
    const ms = performance.now() - startedAt
    await sleep(SETTLED_MS)
    await readAll()
    row(what, ms, longest[0], `a shard ${Math.max(...longest.slice(1)).toFixed(0)} ms`)
  }

  /** Collects how long each thread stood still since the last time. */
  async function readAll(withHeap = false) {
    const all = []
    for (const id of cluster.running) {
      const threads = await readThreads(cluster.processOf(id), watches.get(id), SHARDS, withHeap)
      for (const [thread, { standStillMs }] of threads.entries()) {
        longest[thread] = Math.max(longest[thread], standStillMs)
      }
      all.push(threads.map(({ heapBytes }) => heapBytes))
    }
    return all
  }

  /** By thread, the largest of all nodes. */
  async function heaps() {
    const all = await readAll(true)
    return all[0].map((_, thread) => Math.max(...all.map((threads) => threads[thread])))
  }

  function describeHeaps(before, after) {
    const [control, ...shards] = after.map((bytes, thread) => Math.round((bytes - before[thread]) / count))
    return `${control} on the control thread, ${shards.join(', ')} on the shards`
  }

  function create(prefix, topicCount, by = ids) {
    const server = { port: cluster.portOf(by[0]), servers: by.map((id) => `127.0.0.1:${cluster.portOf(id)}`) }
    const atOnce = Math.max(1, Math.floor(PARTITIONS_A_REQUEST / partitions))
    count += topicCount * partitions
    return createMany(server, { prefix, topics: topicCount, partitions, atOnce, msMax: 600_000 })
  }

  async function describeAll() {
    await withClient(ids[0], async (client) => {
      let cursor = null
      do {
        const question = { topics: [], responsePartitionLimit: 2000, cursor }
        cursor = (await client.request(describeTopicPartitionsApi, question)).nextCursor
      } while (cursor !== null)
    })
  }

  /** Each of these nodes knows of so many brokers that serve. */
  async function untilAll(brokers, nodes = cluster.running) {
    const deadlineMs = performance.now() + WAIT_MS_MAX
    for (const id of nodes) {
      await withClient(id, async (client) => {
        while ((await client.request(apis.metadata, { ...ALL_TOPICS, topics: [] })).brokers.length !== brokers) {
          if (performance.now() > deadlineMs) throw new Error(`node ${id} does not know of ${brokers} brokers`)
          await sleep(POLL_MS)
        }
      })
    }
  }

  function leaderId() {
    return withClient(cluster.running[0], async (client) => {
      for (;;) {
        const found = await cluster.quorumBy(client)
        if (found !== null) return found.leaderId
        await sleep(POLL_MS)
      }
    })
  }

  async function followerId() {
    const leader = await leaderId()
    return ids.findLast((id) => id !== leader)
  }

  async function withClient(id, work) {
    const client = await Client.connect({ host: '127.0.0.1', port: cluster.portOf(id) }, { timeoutMs: WAIT_MS_MAX })
    try {
      return await work(client)
    } finally {
      client.close()
    }
  }
}
