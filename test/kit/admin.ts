// Admin requests over the project's own client, which negotiates versions and so also serves Apache Kafka and earlier
// releases.

import { ZERO_UUID } from '../../src/base/model/uuid.ts'
import { electLeadersApi } from '../../src/base/wire/generated/43-elect-leaders.ts'
import { alterPartitionReassignmentsApi } from '../../src/base/wire/generated/45-alter-partition-reassignments.ts'
import { listPartitionReassignmentsApi } from '../../src/base/wire/generated/46-list-partition-reassignments.ts'
import * as apis from '../../src/client/apis.ts'
import { Client, type ClientOptions, throwIfError } from '../../src/client/client.ts'
import { fetchRecords } from '../../src/client/records.ts'
import type { NodeSettings } from './settings.ts'

const TIMEOUT_MS = 20_000
const PREFERRED_ELECTION = 0
const CONTROLLER_ENDPOINTS = 2

interface Server {
  readonly host?: string
  readonly port: number
}

export function connect({ host = '127.0.0.1', port }: Server, options?: ClientOptions): Promise<Client> {
  return Client.connect({ host, port }, options)
}

/** Runs an action on a connection of its own. */
export async function withClient<Result>(
  server: Server,
  action: (client: Client) => Promise<Result>,
  options?: ClientOptions,
): Promise<Result> {
  const client = await connect(server, options)
  return action(client).finally(() => client.close())
}

export interface NewTopic {
  readonly name: string
  readonly partitions?: number
  readonly replicationFactor?: number
  /** The replicas of each partition, in place of the two numbers. */
  readonly assignments?: readonly (readonly number[])[]
  readonly configs?: NodeSettings
}

/** Rejects with the first error of a topic. */
export async function createTopics(client: Client, topics: readonly NewTopic[], timeoutMs = TIMEOUT_MS): Promise<void> {
  const requested = topics.map(({ name, partitions = -1, replicationFactor = -1, assignments = [], configs = {} }) => ({
    name,
    numPartitions: partitions,
    replicationFactor,
    assignments: assignments.map((replicas, partitionIndex) => ({ partitionIndex, brokerIds: [...replicas] })),
    configs: Object.entries(configs).map(([name, value]) => ({ name, value: `${value}` })),
  }))
  const response = await client.request(apis.createTopics, { topics: requested, timeoutMs, validateOnly: false })
  for (const { name, errorCode, errorMessage } of response.topics) throwIfError(errorCode, `${name}: ${errorMessage}`)
}

export async function deleteTopic(client: Client, name: string): Promise<void> {
  const request = { topics: [{ name, topicId: ZERO_UUID }], topicNames: [name], timeoutMs: TIMEOUT_MS }
  const { errorCode, errorMessage } = (await client.request(apis.deleteTopics, request)).responses[0]!
  throwIfError(errorCode, errorMessage)
}

/** It creates no topic. */
export function metadataOf(client: Client, names: readonly string[]) {
  return client.request(apis.metadata, {
    topics: names.map((name) => ({ topicId: ZERO_UUID, name })),
    allowAutoTopicCreation: false,
    includeClusterAuthorizedOperations: false,
    includeTopicAuthorizedOperations: false,
  })
}

/** Resolves to the topic's partitions in order, and to none if the broker does not know the topic. */
export async function partitionsOf(client: Client, topic: string) {
  const { topics } = await metadataOf(client, [topic])
  return topics[0]!.partitions.toSorted((a, b) => a.partitionIndex - b.partitionIndex)
}

export async function leadersOf(client: Client, topic: string): Promise<number[]> {
  return (await partitionsOf(client, topic)).map(({ leaderId }) => leaderId)
}

/** Resolves to the values that one fetch from offset 0 returns. */
export async function valuesIn(client: Client, topic: string, partition: number): Promise<string[]> {
  const records = await fetchRecords(client, topic, partition, 0)
  return records.map(({ value }) => Buffer.from(value!).toString())
}

/** Null cancels a reassignment. Resolves to the error code. */
export async function reassign(
  client: Client,
  topic: string,
  replicas: readonly number[] | null,
  partitionIndex = 0,
): Promise<number> {
  const { errorCode, responses } = await client.request(alterPartitionReassignmentsApi, {
    timeoutMs: TIMEOUT_MS,
    allowReplicationFactorChange: true,
    topics: [{ name: topic, partitions: [{ partitionIndex, replicas: replicas === null ? null : [...replicas] }] }],
  })
  return errorCode || responses[0]!.partitions[0]!.errorCode
}

/** Resolves to `topic +adding -removing` for each reassignment in progress. */
export async function listReassignments(client: Client): Promise<string[]> {
  const { topics } = await client.request(listPartitionReassignmentsApi, { timeoutMs: TIMEOUT_MS, topics: null })
  return topics.flatMap(({ name, partitions }) =>
    partitions.map(({ addingReplicas, removingReplicas }) => `${name} +${addingReplicas} -${removingReplicas}`),
  )
}

/** Null stands for all partitions. */
export function electPreferredLeaders(
  client: Client,
  topicPartitions: { topic: string; partitions: number[] }[] | null,
) {
  return client.request(electLeadersApi, { electionType: PREFERRED_ELECTION, topicPartitions, timeoutMs: TIMEOUT_MS })
}

/** Resolves to the metadata partition. An error of the whole response becomes the partition's. */
export async function describeQuorum(client: Client) {
  const topics = [{ topicName: '__cluster_metadata', partitions: [{ partitionIndex: 0 }] }]
  const response = await client.request(apis.describeQuorum, { topics })
  const unknown = { leaderId: -1, leaderEpoch: -1, highWatermark: -1, currentVoters: [], observers: [] }
  return response.topics[0]?.partitions[0] ?? { ...unknown, errorCode: response.errorCode }
}

/** The client must be connected to a controller listener (KIP-919). */
export function describeControllers(client: Client) {
  return client.request(apis.describeCluster, {
    includeClusterAuthorizedOperations: false,
    endpointType: CONTROLLER_ENDPOINTS,
    includeFencedBrokers: false,
  })
}
