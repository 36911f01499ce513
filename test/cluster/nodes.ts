// millrace nodes in processes of their own, which are one cluster on loopback.
import { mkdir } from 'node:fs/promises'
import { join } from 'node:path'
import { type BrokerProcess, startBroker } from '../../scripts/verify/lib/broker.mjs'
import { type FormattingOptions, formatNode } from '../../src/cli/formatting.ts'
import { metadata } from '../../src/client/apis.ts'
import type { Client } from '../../src/client/client.ts'
import { fetchRecords } from '../../src/client/records.ts'
import { ZERO_UUID } from '../../src/model/uuid.ts'
import { describeQuorumApi } from '../../src/wire/generated/55-describe-quorum.ts'
import { describeClusterApi } from '../../src/wire/generated/60-describe-cluster.ts'
import { freePort } from '../kit/ports.ts'
import { CLUSTER_ID } from './kafka-controller.ts'

export type NodeSettings = Readonly<Record<string, string | number>>

/** `voters`: as `controller.quorum.voters`. Quick enough for tests: a session lasts three seconds. */
export function nodeSettings(base: string, id: number, voters: string, settings: NodeSettings = {}): NodeSettings {
  return {
    'node.id': id,
    'controller.quorum.voters': voters,
    'controller.listener.names': 'CONTROLLER',
    'broker.heartbeat.interval.ms': 500,
    'broker.session.timeout.ms': 3000,
    'offsets.topic.num.partitions': 3,
    'offsets.topic.replication.factor': 1,
    'log.dirs': join(base, `node-${id}`),
    ...settings,
  }
}

export interface NodeOptions {
  readonly formatting?: Partial<FormattingOptions>
  readonly environment?: Readonly<Record<string, string>>
}

/** Kafka's usual settings for a single node: it names itself as the only voter. */
export async function soleController(): Promise<NodeSettings> {
  const controller = `127.0.0.1:${await freePort()}`
  return {
    listeners: `PLAINTEXT://127.0.0.1:0,CONTROLLER://${controller}`,
    'controller.listener.names': 'CONTROLLER',
    'controller.quorum.voters': `1@${controller}`,
  }
}

/** Resolves when clients, or other nodes, can connect. Its directories are formatted the first time. */
export async function startNode(
  base: string,
  settings: NodeSettings,
  shards = 1,
  { formatting, environment = {} }: NodeOptions = {},
): Promise<BrokerProcess> {
  const overrides = Object.entries(settings).map(([key, value]) => `${key}=${value}`)
  await formatNode({ overrides }, { clusterId: CLUSTER_ID, ignoreFormatted: true, ...formatting })
  const logs = join(base, 'logs')
  await mkdir(logs, { recursive: true })
  return startBroker({ directory: join(logs, `node-${settings['node.id']}`), shards, settings, environment })
}

/** The leader of each partition; none if the topic is not there. */
export async function leadersOf(client: Client, topic: string): Promise<number[]> {
  const { topics } = await client.request(metadata, {
    topics: [{ topicId: ZERO_UUID, name: topic }],
    allowAutoTopicCreation: false,
    includeClusterAuthorizedOperations: false,
    includeTopicAuthorizedOperations: false,
  })
  return topics[0]!.partitions.map(({ leaderId }) => leaderId)
}

export async function valuesIn(client: Client, topic: string, partition: number): Promise<string[]> {
  const records = await fetchRecords(client, topic, partition, 0)
  return records.map(({ value }) => Buffer.from(value!).toString())
}

export async function describeQuorum(client: Client) {
  const topics = [{ topicName: '__cluster_metadata', partitions: [{ partitionIndex: 0 }] }]
  const answer = await client.request(describeQuorumApi, { topics })
  return answer.topics[0]!.partitions[0]!
}

/** `client` is connected to a controller. */
export function describeControllers(client: Client) {
  return client.request(describeClusterApi, {
    includeClusterAuthorizedOperations: false,
    endpointType: 2,
    includeFencedBrokers: false,
  })
}
