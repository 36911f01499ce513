// Measures nodes in separate processes, each broker and controller. Partitions have one replica.
import { readdirSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { LATEST } from '../../../src/base/model/offset-marks.ts'
import { describeTopicPartitionsApi } from '../../../src/base/wire/generated/75-describe-topic-partitions.ts'
import * as apis from '../../../src/client/apis.ts'
import type { Client } from '../../../src/client/client.ts'
import { createTopics, describeQuorum, metadataOf } from '../../kit/admin.ts'
import { startCluster } from '../../kit/cluster.ts'
import { until } from '../../kit/until.ts'
import { readThreads, watched } from '../lib/thread-watch.ts'
import type { Table } from './table.ts'

const SHARDS = 2
const TIMEOUT_MS = 600_000
const ALL_TOPICS = {
  topics: null,
  allowAutoTopicCreation: false,
  includeClusterAuthorizedOperations: false,
  includeTopicAuthorizedOperations: false,
}

export async function measureNodes(table: Table, ids: readonly number[]): Promise<void> {
  const { topics, partitions, restarts, isSmall } = table.size
  const { directory } = table.report
  /** The work that follows a response is over after this time. */
  const settleMs = isSmall ? 200 : 1000
  const watchOf = (id: number) => join(directory, `watch-${id}`)
  const cluster = await startCluster(directory, {
    ids,
    // Snapshots are so frequent that a node which is suspended for a while needs one.
    settings: { 'metadata.log.max.record.bytes.between.snapshots': isSmall ? 256 << 10 : 2 << 20 },
    launch: (id) => ({ shards: SHARDS, ...watched(watchOf(id)) }),
  })
  const on = <Result>(id: number, action: (client: Client) => Promise<Result>) =>
    cluster.withClient(id, action, TIMEOUT_MS)
  let partitionCount = 0
  /** The longest stall of the control thread, followed by those of the shards. */
  const stallsMs = new Array<number>(1 + SHARDS).fill(0)
  await untilBrokers()
  const empty = await heaps()
  const bytesPerPartition = async () => (await heaps()).map((bytes, i) => (bytes - empty[i]!) / partitionCount)

  await measure('create, 10,000 partitions a request', () => create('many-', topics))
  const fresh = await bytesPerPartition()
  await measure('Metadata of all topics', () => on(1, (client) => client.request(apis.metadata, ALL_TOPICS)))
  await measure('DescribeTopicPartitions of all topics', () => on(1, describeAll))
  if (ids.length === 1) {
    await measure('stop', () => cluster.stop(1))
    await measure('start', () => start(1))
  } else {
    await measure('restart a standby controller', async () => restart(await standby()))
    await killAndStart('a standby controller', await standby())
    await killAndStart('the active controller', await cluster.activeController())
    await fetchSnapshot(await standby())
  }
  await measure(`${restarts} rolling restarts`, async () => {
    for (let i = 0; i < restarts; i++) for (const id of ids) await readAll().then(() => restart(id))
  })
  const aged = await bytesPerPartition()
  for (const [i, thread] of ['the control thread', 'a shard'].entries()) table.growth(thread, fresh[i]!, aged[i]!)
  await Promise.all(ids.map((id) => cluster.stop(id)))

  /** It discards the stalls of the start, since they delay nobody. */
  async function start(id: number) {
    await cluster.start(id)
    await read(id)
    await untilBrokers()
  }

  function restart(id: number) {
    return cluster.stop(id).then(() => start(id))
  }

  async function killAndStart(role: string, id: number) {
    await measure(`kill ${role}: it is fenced`, () => cluster.kill(id).then(() => untilBrokers()))
    await measure('start it', () => start(id))
  }

  /** The node is suspended until the others have deleted the records that it lacks. */
  async function fetchSnapshot(id: number) {
    cluster.processOf(id).signal('SIGSTOP')
    const others = ids.filter((each) => each !== id)
    // Until it is fenced, it would lead new partitions.
    await untilBrokers(others)
    const { currentVoters } = await on(others[0]!, describeQuorum)
    const { logEndOffset } = currentVoters.find(({ replicaId }) => replicaId === id)!
    for (let round = 0; others.some((each) => logStartOffset(each) <= logEndOffset); round++) {
      await create(`round-${round}-`, Math.ceil(topics / 5), others)
      await sleep(settleMs)
    }
    cluster.processOf(id).signal('SIGCONT')
    await read(id)
    await measure('a running node loads a snapshot', async () => {
      await until(() => logStartOffset(id) > logEndOffset, TIMEOUT_MS)
      await untilBrokers()
    })
  }

  function logStartOffset(id: number): number {
    const names = readdirSync(join(cluster.dataOf(id), '__cluster_metadata-0')).filter((name) => name.endsWith('.log'))
    return Math.min(...names.map((name) => Number.parseInt(name, 10)))
  }

  async function measure(step: string, work: () => Promise<unknown>) {
    await readAll()
    stallsMs.fill(0)
    const startedMs = performance.now()
    await work()
    const ms = performance.now() - startedMs
    await sleep(settleMs)
    await readAll()
    table.row(step, ms, stallsMs[0], `a shard ${Math.max(...stallsMs.slice(1)).toFixed(0)} ms`)
  }

  function read(id: number, withHeap = false) {
    return readThreads(cluster.processOf(id), watchOf(id), SHARDS, withHeap)
  }

  async function readAll() {
    for (const threads of await Promise.all(cluster.running.map((id) => read(id))))
      for (const [i, { stallMs }] of threads.entries()) stallsMs[i] = Math.max(stallsMs[i]!, stallMs)
  }

  /** Resolves to the largest heap among the nodes, for each thread. */
  async function heaps() {
    const nodes = await Promise.all(cluster.running.map((id) => read(id, true)))
    return stallsMs.map((_, i) => Math.max(...nodes.map((threads) => threads[i]!.heapBytes)))
  }

  /** Resolves when the brokers serve every partition of the last topic. */
  async function create(prefix: string, count: number, brokers = ids) {
    partitionCount += count * partitions
    for (const names of table.names(prefix, count)) {
      const created = names.map((name) => ({ name, partitions, replicationFactor: 1 }))
      await on(brokers[0]!, (client) => createTopics(client, created, TIMEOUT_MS))
    }
    const all = Array.from({ length: partitions }, (_, i) => ({
      partitionIndex: i,
      currentLeaderEpoch: -1,
      timestamp: LATEST,
    }))
    const request = {
      replicaId: -1,
      isolationLevel: 0,
      topics: [{ name: `${prefix}${count - 1}`, partitions: all }],
      timeoutMs: 0,
    }
    const areServed = async () => {
      const responses = await Promise.all(
        brokers.map((id) => on(id, (client) => client.request(apis.listOffsets, request))),
      )
      return (
        responses.flatMap(({ topics }) => topics[0]!.partitions).filter((each) => each.errorCode === 0).length ===
        partitions
      )
    }
    await until(areServed, TIMEOUT_MS, 'every new partition has a leader')
  }

  /** Resolves when each of these nodes knows them as the only unfenced brokers. */
  async function untilBrokers(nodes: readonly number[] = cluster.running) {
    const knows = async (client: Client) => (await metadataOf(client, [])).brokers.length === nodes.length
    for (const id of nodes) await on(id, (client) => until(() => knows(client), 120_000, `node ${id} knows ${nodes}`))
  }

  async function standby() {
    const active = await cluster.activeController()
    return ids.findLast((id) => id !== active)!
  }
}

async function describeAll(client: Client, cursor: { topicName: string; partitionIndex: number } | null = null) {
  const request = { topics: [], responsePartitionLimit: 2000, cursor }
  const { nextCursor } = await client.request(describeTopicPartitionsApi, request)
  if (nextCursor !== null) await describeAll(client, nextCursor)
}
