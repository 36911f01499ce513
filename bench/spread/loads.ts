// The loads of spread.ts. Each grows with the shards, as it does on a larger host.
import { AcknowledgeType } from '../../src/base/model/acknowledge-type.ts'
import { SHARE_STATE_TOPIC } from '../../src/base/model/ids.ts'
import { initializeShareGroupStateApi } from '../../src/base/wire/generated/83-initialize-share-group-state.ts'
import { throwIfError } from '../../src/client/client.ts'
import { createTopics, metadataOf } from '../../test/kit/admin.ts'
import { Client } from '../../test/kit/client.ts'
import { allOf, ShareSession } from '../../test/kit/share-client.ts'
import { endTransaction, initProducer, type Producer, write } from '../../test/kit/transaction-client.ts'
import { retry } from '../../test/kit/until.ts'
import { createTopic, withFirstNode } from '../compare/admin.ts'
import { writeEvents } from '../compare/everyday.ts'
import { bootstrapOf, type Server } from '../compare/server.ts'
import { type LoadOptions, runLoad } from '../load/generator.ts'

const TOPIC = 'spread'
/** This is the default of `share.coordinator.state.topic.num.partitions`. */
const STATE_PARTITIONS = 50
const JOBS_A_BATCH = 100
const BATCHES_A_PARTITION = 2000

/** Runs the load for that long, and resolves to its number of records. */
export type Run = (seconds: number) => Promise<number>

export interface Load {
  readonly title: string
  readonly nodes: number
  /** The number of shards that is compared with one. */
  readonly shards: number
  readonly hasCoordinators?: true
  prepare(server: Server, shards: number, directory: string): Promise<Run>
}

type Traffic = Omit<LoadOptions, 'mode'> & { readonly partitions: number }

function producers(title: string, trafficOf: (shards: number, directory: string) => Traffic, nodes = 1): Load {
  return {
    title,
    nodes,
    shards: nodes === 1 ? 8 : 4,
    async prepare(server, shards, directory) {
      const traffic = trafficOf(shards, directory)
      await createTopic(server, TOPIC, { partitions: traffic.partitions, replicationFactor: nodes })
      return async (seconds) => (await produce(server, { ...traffic, seconds })).records
    },
  }
}

async function produce(server: Server, traffic: Omit<LoadOptions, 'mode'>) {
  return (await runLoad({ mode: 'produce', bootstrap: bootstrapOf(server), topic: TOPIC, acks: -1, ...traffic }))
    .produced!
}

function own(shards: number) {
  return { partitions: 12 * shards, connections: 12 * shards, inflight: 5, records: 16, recordBytes: 1000 }
}

/** Each worker has one partition, and works its backlog off again and again, for a new group each time. */
async function workers(server: Server, shards: number): Promise<Run> {
  const partitions = 4 * shards
  await createTopic(server, TOPIC, { partitions, configs: { 'retention.bytes': -1 } })
  const backlog = { connections: partitions, inflight: 1, records: JOBS_A_BATCH, recordBytes: 100 }
  await produce(server, { ...backlog, partitions, requestsMax: BATCHES_A_PARTITION * partitions, seconds: 120 })
  const { topicId } = (await withFirstNode(server, (client) => metadataOf(client, [TOPIC]))).topics[0]!
  await withFirstNode(server, (client) =>
    createTopics(client, [{ name: SHARE_STATE_TOPIC, partitions: STATE_PARTITIONS }]),
  )
  let groupCount = 0

  async function workOff(partition: number, endMs: number): Promise<number> {
    const groupId = `workers-${groupCount++}`
    const session = await ShareSession.connect(server.ports[0]!, groupId, 'worker')
    await retry(async () => {
      const topics = [{ topicId, partitions: [{ partition, stateEpoch: 0, startOffset: 0 }] }]
      const { results } = await session.client.request(initializeShareGroupStateApi, { groupId, topics })
      throwIfError(results[0]!.partitions[0]!.errorCode)
    })
    let jobs = 0
    for (let next = [{ topicId, partition }]; next.length > 0 && performance.now() < endMs;) {
      const fetched = await session.fetch(next, { maxRecords: JOBS_A_BATCH, maxWaitMs: 100 })
      for (const { acquired } of fetched.partitions)
        for (const { firstOffset, lastOffset } of acquired) jobs += lastOffset - firstOffset + 1
      next = allOf(fetched, AcknowledgeType.Accept)
    }
    session.client.close()
    return jobs
  }

  return async (seconds) => {
    const endMs = performance.now() + 1000 * seconds
    let jobs = 0
    const work = async (partition: number) => {
      while (performance.now() < endMs) {
        const more = await workOff(partition, endMs)
        jobs += more
      }
    }
    await Promise.all(Array.from({ length: partitions }, (_, partition) => work(partition)))
    return jobs
  }
}

/** Each producer has one partition, and commits one small batch after the other. */
async function transactions(server: Server, shards: number): Promise<Run> {
  const partitions = 8 * shards
  await createTopic(server, TOPIC, { partitions })
  const all: { readonly client: Client; producer: Producer }[] = []
  for (let partition = 0; partition < partitions; partition++) {
    const client = await Client.connect(server.ports[0]!)
    all.push({ client, producer: await initProducer(client, `producer-${partition}`) })
  }

  return async (seconds) => {
    const endMs = performance.now() + 1000 * seconds
    let commits = 0
    const commitAll = async (each: (typeof all)[number], partition: number) => {
      for (; performance.now() < endMs; commits++) {
        throwIfError((await write(each.client, each.producer, TOPIC, [[partition, 'record']]))[0]!)
        const ended = await endTransaction(each.client, each.producer, true)
        throwIfError(ended.errorCode)
        each.producer = ended
      }
    }
    await Promise.all(all.map(commitAll))
    return commits
  }
}

export const LOADS: Readonly<Record<string, Load>> = {
  single: producers('a record of 200 B in each request', (shards) => ({
    partitions: 12 * shards,
    connections: 96 * shards,
    inflight: 1,
    records: 1,
    recordBytes: 200,
  })),
  own: producers('batches of 16 KB, a partition for each connection', own),
  keyed: producers('each request has 32 batches of 2 KB', (shards) => ({
    partitions: 64 * shards,
    connections: 2 * shards,
    inflight: 5,
    records: 4,
    recordBytes: 500,
    batchesPerRequest: 32,
  })),
  gzip: producers('gzip batches of 200 events', (shards, directory) => ({
    ...own(shards),
    batch: writeEvents(directory, 'gzip'),
  })),
  queue: {
    title: 'workers fetch and accept 100 jobs at a time',
    nodes: 1,
    shards: 8,
    hasCoordinators: true,
    prepare: workers,
  },
  transactions: {
    title: 'producers commit one record at a time',
    nodes: 1,
    shards: 8,
    hasCoordinators: true,
    prepare: transactions,
  },
  cluster: producers('`own` on three nodes, with three replicas', own, 3),
}
