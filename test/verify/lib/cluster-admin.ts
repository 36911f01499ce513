// Reads and changes the state of a cluster. Each function sends its requests to the node `id`, on a new connection.

import { ErrorCode } from '../../../src/base/model/error-codes.ts'
import { EARLIEST, LATEST } from '../../../src/base/model/offset-marks.ts'
import * as apis from '../../../src/client/apis.ts'
import { type Client, hasCode, throwIfError } from '../../../src/client/client.ts'
import { fetchRecords } from '../../../src/client/records.ts'
import * as admin from '../../kit/admin.ts'
import type { Cluster } from '../../kit/cluster.ts'
import type { NodeSettings } from '../../kit/settings.ts'
import { until } from '../../kit/until.ts'

const TIMEOUT_MS = 60_000
const FETCH_WAIT_MS = 5000
/**
 * Leaderships still move after a fault. A new leader responds with OFFSET_NOT_AVAILABLE until its high watermark has
 * caught up (KIP-207).
 */
const LEADER_CHANGES = [ErrorCode.NotLeaderOrFollower, ErrorCode.OffsetNotAvailable]

/** The offset and value of each record, by `TOPIC-PARTITION`, as `ClientHistory` takes them. */
export type TopicRecords = Map<string, [offset: number, value: string][]>

export function waitFor(description: string, condition: () => boolean | Promise<boolean>): Promise<void> {
  return until(condition, TIMEOUT_MS, description)
}

export function nameOf(cluster: Cluster, id: number): string {
  return `${cluster.isKafka(id) ? 'Kafka' : 'millrace'} (node ${id})`
}

/** Returns assignments in which every broker has every partition, and is the preferred leader of one. */
export function rotations(ids: readonly number[]): number[][] {
  return ids.map((_, i) => [...ids.slice(i), ...ids.slice(0, i)])
}

/** `replicas` has a broker or a list of brokers for each partition. */
export function createTopic(
  cluster: Cluster,
  id: number,
  name: string,
  replicas: readonly (number | readonly number[])[],
  configs: NodeSettings = {},
): Promise<void> {
  const assignments = replicas.map((brokers) => [brokers].flat())
  return cluster.withClient(id, (client) => admin.createTopics(client, [{ name, assignments, configs }]))
}

export function partitionsBy(cluster: Cluster, id: number, topic: string) {
  return cluster.withClient(id, (client) => admin.partitionsOf(client, topic))
}

export function leadersBy(cluster: Cluster, id: number, topic: string): Promise<number[]> {
  return cluster.withClient(id, (client) => admin.leadersOf(client, topic))
}

/** Resolves when every replica of the topics is in the ISR. */
export async function untilInSync(
  cluster: Cluster,
  id: number,
  topics: readonly string[],
  timeoutMs = TIMEOUT_MS,
): Promise<void> {
  for (const topic of topics) {
    const isInSync = async () => {
      const partitions = await partitionsBy(cluster, id, topic)
      return partitions.length > 0 && partitions.every((each) => each.isrNodes.length === each.replicaNodes.length)
    }
    await until(isInSync, timeoutMs, `all replicas of ${topic} are in the ISR`)
  }
}

/** Makes the broker `id` the preferred leader of a partition, and elects it. It must be in the ISR. */
export function makeLeader(cluster: Cluster, id: number, topic: string, partition: number): Promise<void> {
  return cluster.withClient(id, async (client) => {
    const { replicaNodes } = (await admin.partitionsOf(client, topic))[partition]!
    const order = [id, ...replicaNodes.filter((each) => each !== id)]
    if (replicaNodes[0] !== id) throwIfError(await admin.reassign(client, topic, order, partition))
    await waitFor(`node ${id} leads ${topic}-${partition}`, async () => {
      await admin.electPreferredLeaders(client, [{ topic, partitions: [partition] }])
      if ((await admin.leadersOf(client, topic))[partition] !== id) return false
      // A broker of Apache Kafka names itself as the leader a moment before it serves as one.
      return (await listOffset(client, topic, partition, EARLIEST)).errorCode === ErrorCode.None
    })
  })
}

/** Resolves to -1 while the group has no coordinator. */
export async function coordinatorOf(cluster: Cluster, id: number, group: string): Promise<number> {
  const request = { key: group, keyType: 0, coordinatorKeys: [group] }
  const { coordinators } = await cluster.withClient(id, (client) => client.request(apis.findCoordinator, request))
  return coordinators[0]!.nodeId
}

/** Reads every partition from its leader. */
export async function recordsOf(cluster: Cluster, id: number, topic: string): Promise<TopicRecords> {
  const all: TopicRecords = new Map()
  for (const partition of (await leadersBy(cluster, id, topic)).keys()) {
    const name = `${topic}-${partition}`
    await waitFor(`a leader serves ${name}`, async () => {
      const leader = (await leadersBy(cluster, id, topic))[partition]!
      if (leader < 0) return false
      try {
        all.set(name, await cluster.withClient(leader, (client) => readPartition(client, topic, partition)))
      } catch (error) {
        if (!hasCode(error, ...LEADER_CHANGES)) throw error
      }
      return all.has(name)
    })
  }
  return all
}

async function readPartition(client: Client, topic: string, partition: number): Promise<[number, string][]> {
  const end = await listOffset(client, topic, partition, LATEST)
  throwIfError(end.errorCode, `ListOffsets for ${topic}-${partition}`)
  const records: [number, string][] = []
  for (let next = 0; next < end.offset; next = records.at(-1)![0] + 1) {
    const fetched = await fetchRecords(client, topic, partition, next, FETCH_WAIT_MS)
    if (fetched.length === 0) throw new Error(`${topic}-${partition}: nothing at ${next}, below ${end.offset}`)
    for (const { offset, value } of fetched) records.push([offset, Buffer.from(value!).toString()])
  }
  return records
}

export async function listOffset(client: Client, name: string, partitionIndex: number, timestamp: number) {
  const topics = [{ name, partitions: [{ partitionIndex, currentLeaderEpoch: -1, timestamp }] }]
  const response = await client.request(apis.listOffsets, { replicaId: -1, isolationLevel: 0, topics, timeoutMs: 0 })
  return response.topics[0]!.partitions[0]!
}
