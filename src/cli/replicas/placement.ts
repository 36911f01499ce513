// Where the replicas of a running cluster are, and which of them are on their way: what the moving commands go by.
import { describeCluster, metadata } from '../../client/apis.ts'
import { type Client, throwIfError } from '../../client/client.ts'
import type { Address } from '../../client/connection.ts'
import { describeLogDirsApi } from '../../wire/generated/35-describe-log-dirs.ts'
import { listPartitionReassignmentsApi } from '../../wire/generated/46-list-partition-reassignments.ts'
import { byTopic, type Cluster, inOrder, nameOf, type TopicPartition } from '../cluster.ts'
import type { PlacedPartition, PlannedBroker } from './plan.ts'

const BROKERS = 1
const TIMEOUT_MS = 30_000

export interface FoundPartition extends PlacedPartition {
  /** Null: none. */
  readonly leader: number | null
  readonly inSync: readonly number[]
  /** Those that go when the move is done. */
  readonly removing: readonly number[]
}

export const isMoving = ({ adding, removing }: FoundPartition) => adding.length + removing.length > 0

export interface FoundBroker extends PlannedBroker, Address {}

export interface Placement {
  /** Also those that do not serve. */
  readonly brokers: readonly FoundBroker[]
  /** The cluster's own topics first: groups depend on them. */
  readonly partitions: readonly FoundPartition[]
}

export async function findPlacement(client: Pick<Client, 'request'>): Promise<Placement> {
  const cluster = await client.request(describeCluster, {
    includeClusterAuthorizedOperations: false,
    endpointType: BROKERS,
    includeFencedBrokers: true,
  })
  throwIfError(cluster.errorCode, cluster.errorMessage)
  const { topics, moving } = await findTopics(client)
  const own = new Set(topics.flatMap(({ name, isInternal }) => (isInternal ? [name ?? ''] : [])))
  const partitions = topics.flatMap(({ name, partitions }) =>
    partitions.map(({ partitionIndex: partition, leaderId, replicaNodes, isrNodes: inSync }): FoundPartition => {
      const topic = name ?? ''
      const { addingReplicas: adding = [], removingReplicas: removing = [] } =
        moving.get(nameOf({ topic, partition })) ?? {}
      const replicas = replicaNodes.filter((id) => !removing.includes(id))
      return { topic, partition, replicas, adding, removing, inSync, leader: leaderId < 0 ? null : leaderId }
    }),
  )
  const rankOf = ({ topic }: TopicPartition) => (own.has(topic) ? 0 : 1)
  return {
    brokers: cluster.brokers.map(({ brokerId: id, host, port, rack, isFenced }) => {
      return { id, host, port, rack, isServing: !isFenced }
    }),
    partitions: partitions.sort((a, b) => rankOf(a) - rankOf(b) || inOrder(a, b)),
  }
}

/**
 * The replicas of topics, and which of them come and go. These are two requests: a move that begins or ends in between would leave replicas
 * that go among those that stay. So the metadata counts only if the moves are the same before and after.
 */
async function findTopics(client: Pick<Client, 'request'>) {
  let before = await findMoves(client)
  for (;;) {
    const { topics } = await client.request(metadata, {
      topics: null,
      allowAutoTopicCreation: false,
      includeClusterAuthorizedOperations: false,
      includeTopicAuthorizedOperations: false,
    })
    const after = await findMoves(client)
    if (JSON.stringify([...before]) === JSON.stringify([...after])) return { topics, moving: after }
    before = after
  }
}

/** By the partition's name. */
async function findMoves(client: Pick<Client, 'request'>) {
  const moves = await client.request(listPartitionReassignmentsApi, { timeoutMs: TIMEOUT_MS, topics: null })
  throwIfError(moves.errorCode, moves.errorMessage)
  return new Map(
    moves.topics.flatMap(({ name: topic, partitions }) =>
      partitions.map((move) => [nameOf({ topic, partition: move.partitionIndex }), move] as const),
    ),
  )
}

export interface Copied {
  /** What the new replicas of the partitions have. */
  readonly bytes: number
  /** What they will have, as of now. */
  readonly bytesMax: number
}

/** Asks every broker that can be reached how large its replicas are. */
export async function findCopied(cluster: Cluster, moving: readonly FoundPartition[]): Promise<Copied> {
  const sizes = new Map<string, number>()
  const keyOf = (each: TopicPartition, broker: number) => `${broker} ${nameOf(each)}`
  await cluster.eachBroker(async (broker, id) => {
    const wanted = moving.filter(({ replicas, leader }) => leader === id || replicas.includes(id))
    if (wanted.length === 0) return
    const { results } = await broker.request(describeLogDirsApi, { topics: byTopic(wanted) })
    for (const { name: topic, partitions } of results.flatMap(({ topics }) => topics)) {
      for (const { partitionIndex: partition, partitionSize } of partitions) {
        sizes.set(keyOf({ topic, partition }, id), Number(partitionSize))
      }
    }
  })
  let bytes = 0
  let bytesMax = 0
  for (const partition of moving) {
    const whole = sizes.get(keyOf(partition, partition.leader ?? -1)) ?? 0
    for (const id of partition.adding) {
      bytes += Math.min(whole, sizes.get(keyOf(partition, id)) ?? 0)
      bytesMax += whole
    }
  }
  return { bytes, bytesMax }
}
