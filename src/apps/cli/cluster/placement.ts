// Reads the replica assignment of a running cluster, and the reassignments in progress.

import { describeLogDirsApi } from '../../../base/wire/generated/35-describe-log-dirs.ts'
import { listPartitionReassignmentsApi } from '../../../base/wire/generated/46-list-partition-reassignments.ts'
import type { Cluster } from '../../../client/admin/cluster.ts'
import { type Client, throwIfError } from '../../../client/client.ts'
import type { Address } from '../../../client/connection.ts'
import { byTopic, inOrder, nameOf, type TopicPartition } from '../../../client/partitions.ts'
import { describeBrokers } from '../../../client/routing/brokers.ts'
import { metadataOf } from '../../../client/routing/metadata.ts'
import type { PlacedPartition, PlannedBroker } from './plan.ts'

const TIMEOUT_MS = 30_000

export interface FoundPartition extends PlacedPartition {
  /** It is null if the partition is offline. */
  readonly leader: number | null
  readonly inSync: readonly number[]
  /** The replicas that are removed when the reassignment completes. */
  readonly removing: readonly number[]
}

export const isReassigning = ({ adding, removing }: FoundPartition) => adding.length + removing.length > 0

export function hasReplicaOn({ replicas, removing }: FoundPartition, id: number): boolean {
  return replicas.includes(id) || removing.includes(id)
}

export interface FoundBroker extends PlannedBroker, Address {}

export interface Placement {
  /** Fenced brokers are included. */
  readonly brokers: readonly FoundBroker[]
  /** Internal topics come first, because groups depend on them. */
  readonly partitions: readonly FoundPartition[]
  /** These are being reassigned too, but the user's metadata lacks them. */
  readonly hiddenMoves: readonly TopicPartition[]
}

/** Returns undefined for a broker that is not registered. */
export function brokerOf({ brokers }: Placement, brokerId: number): FoundBroker | undefined {
  return brokers.find(({ id }) => id === brokerId)
}

export async function findPlacement(client: Pick<Client, 'request'>): Promise<Placement> {
  const cluster = await describeBrokers(client)
  const { topics, reassigning } = await findTopics(client)
  const internal = new Set(topics.flatMap(({ name, isInternal }) => (isInternal ? [name ?? ''] : [])))
  const partitions = topics.flatMap(({ name, partitions }) =>
    partitions.map(({ partitionIndex: partition, leaderId, replicaNodes, isrNodes: inSync }): FoundPartition => {
      const topic = name ?? ''
      const { addingReplicas: adding = [], removingReplicas: removing = [] } =
        reassigning.get(nameOf({ topic, partition })) ?? {}
      const replicas = replicaNodes.filter((id) => !removing.includes(id))
      return { topic, partition, replicas, adding, removing, inSync, leader: leaderId < 0 ? null : leaderId }
    }),
  )
  const shown = new Set(partitions.map(nameOf))
  const hiddenMoves = [...reassigning].flatMap(([name, { topic, partition }]) =>
    shown.has(name) ? [] : { topic, partition },
  )
  const rankOf = ({ topic }: TopicPartition) => (internal.has(topic) ? 0 : 1)
  return {
    brokers: cluster.brokers.map(({ brokerId: id, host, port, rack, isFenced }) => {
      return { id, host, port, rack, isServing: !isFenced }
    }),
    partitions: partitions.sort((a, b) => rankOf(a) - rankOf(b) || inOrder(a, b)),
    hiddenMoves,
  }
}

/**
 * Reads the replicas of all topics, and the reassignments. These are two requests: a reassignment that starts or
 * completes in between would leave removed replicas among those that stay. So the metadata counts only if the
 * reassignments are the same before and after.
 */
async function findTopics(client: Pick<Client, 'request'>) {
  let before = await findReassignments(client)
  for (;;) {
    const { topics } = await metadataOf(client, null)
    const after = await findReassignments(client)
    if (JSON.stringify([...before]) === JSON.stringify([...after])) return { topics, reassigning: after }
    before = after
  }
}

/** Resolves to the reassignments by partition name. */
async function findReassignments(client: Pick<Client, 'request'>) {
  const reassignments = await client.request(listPartitionReassignmentsApi, { timeoutMs: TIMEOUT_MS, topics: null })
  throwIfError(reassignments.errorCode, reassignments.errorMessage)
  return new Map(
    reassignments.topics.flatMap(({ name: topic, partitions }) =>
      partitions.map(
        ({ partitionIndex: partition, ...reassignment }) =>
          [nameOf({ topic, partition }), { topic, partition, ...reassignment }] as const,
      ),
    ),
  )
}

export interface Copied {
  /** The bytes that the adding replicas have copied. */
  readonly bytes: number
  /** The bytes that they must copy, by the present size of their leaders' logs. */
  readonly bytesMax: number
}

/** Queries every reachable broker for the size of its replicas. */
export async function findCopied(cluster: Cluster, reassigning: readonly FoundPartition[]): Promise<Copied> {
  const sizes = new Map<string, number>()
  const keyOf = (each: TopicPartition, broker: number) => `${broker} ${nameOf(each)}`
  await cluster.eachBroker(async (broker, id) => {
    const wanted = reassigning.filter(({ replicas, leader }) => leader === id || replicas.includes(id))
    if (wanted.length === 0) return
    const { results } = await broker.request(describeLogDirsApi, { topics: byTopic(wanted), onlyLoad: false })
    for (const { name: topic, partitions } of results.flatMap(({ topics }) => topics)) {
      for (const { partitionIndex: partition, partitionSize } of partitions) {
        sizes.set(keyOf({ topic, partition }, id), Number(partitionSize))
      }
    }
  })
  let bytes = 0
  let bytesMax = 0
  for (const partition of reassigning) {
    const whole = sizes.get(keyOf(partition, partition.leader ?? -1)) ?? 0
    for (const id of partition.adding) {
      bytes += Math.min(whole, sizes.get(keyOf(partition, id)) ?? 0)
      bytesMax += whole
    }
  }
  return { bytes, bytesMax }
}
