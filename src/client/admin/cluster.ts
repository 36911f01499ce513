// The admin requests that go to the leaders of partitions: offsets, record deletions, producer states and transaction
// markers.

import { chunksOf } from '../../base/lib/chunks.ts'
import { Operation, ResourceType } from '../../base/model/acl.ts'
import { ErrorCode, errorName } from '../../base/model/error-codes.ts'
import { DURABLE, LOG_END_TIMESTAMP } from '../../base/model/offset-marks.ts'
import { DEBUGGING_REPLICA_ID, UP_TO_HIGH_WATERMARK } from '../../base/model/protocol-values.ts'
import type { MetadataResponseTopic } from '../../base/wire/generated/03-metadata.ts'
import { type WritableTxnMarker, writeTxnMarkersApi } from '../../base/wire/generated/27-write-txn-markers.ts'
import { describeProducersApi, type ProducerState } from '../../base/wire/generated/61-describe-producers.ts'
import { deleteRecords } from '../apis.ts'
import type { Client } from '../client.ts'
import { offsetsAt } from '../offset-requests.ts'
import { byTopic, inOrder, nameOf, type TopicChoice, type TopicPartition, topicRows } from '../partitions.ts'
import { Brokers, NO_TIMEOUT, PARTITIONS_PER_REQUEST, type PartitionResult, unknownOf } from '../routing/brokers.ts'
import type { Connections } from '../routing/connections.ts'
import { addressesIn, leadersIn, metadataOf, soleAddressOf } from '../routing/metadata.ts'
import type { NodeLink } from '../routing/node-link.ts'
import { errorLines } from './errors.ts'
import { deniedAmong } from './own-rights.ts'
import type { LeaderViews } from './steady-leaders.ts'

const TIMEOUT_MS = 30_000

type Marker = Omit<WritableTxnMarker, 'topics'>

export interface FoundOffset extends PartitionResult {
  /** It is -1 if there is no such offset. */
  readonly offset: number
  /** The timestamp of ListOffsets' response. */
  readonly timestamp?: number
  readonly leaderEpoch?: number
}

/** The producer states that a partition holds. */
export interface FoundProducers extends PartitionResult {
  readonly producers: readonly ProducerState[]
}

export class Cluster extends Brokers {
  /** The caller keeps ownership of the client and the connections. */
  static async around(client: Client, connections: Connections, timeoutMs: number): Promise<Cluster> {
    const response = await metadataOf(client, [])
    const isSole = (await soleAddressOf(client, response)) !== null
    return new Cluster(client, addressesIn(response), isSole, connections, timeoutMs)
  }

  /** The link's node is the bootstrap broker, and `client` is its connection in `lane`. */
  static through({ connections, route }: NodeLink, timeoutMs: number, lane = '') {
    const around = async (client: Client) => ({ client, cluster: await Cluster.around(client, connections, timeoutMs) })
    return connections.call(route.address, around, timeoutMs, lane)
  }

  /**
   * Calls every broker as a coordinator of the internal topic. Resolves to a line for each reason why a coordinator was
   * missed.
   */
  async eachCoordinator(topic: string, send: (broker: Client, nodeId: number) => Promise<void>): Promise<string[]> {
    const failures = await this.eachBroker(send)
    // Leaders are looked up afterwards, so that a broker that became a coordinator in the meantime counts.
    const leaders = (await this.#internalPartitionsOf(topic))?.map(({ leaderId }) => leaderId)
    // For a user who may not describe the topic, any broker may be a coordinator.
    if (leaders === undefined) return [...failures.values()]
    const offline = leaders.filter((leader) => !this.addresses.has(leader)).length
    const lines = [...new Set(leaders)].flatMap((leader) => failures.get(leader) ?? [])
    return offline === 0 ? lines : [...lines, `${offline} partitions of ${topic} have no leader`]
  }

  /** Asks every broker for the leaders of the topics that the user may describe. */
  async leaderViews(topics: readonly string[]): Promise<LeaderViews> {
    const denied = await deniedAmong(this.client, Operation.Describe, ResourceType.Topic, topics)
    const allowed = topics.filter((topic) => !denied.has(topic))
    const views = new Map<number, readonly MetadataResponseTopic[]>()
    await this.eachBroker(async (broker, nodeId) => {
      views.set(nodeId, (await metadataOf(broker, allowed)).topics)
    })
    return views
  }

  /**
   * Resolves to the leader epoch of each partition of the internal topic, if the user may describe that. It is the
   * highest that any broker knows, because one broker's metadata may lag.
   */
  async leaderEpochsOf(topic: string): Promise<ReadonlyMap<number, number>> {
    const epochs = new Map<number, number>()
    for (const { partitions } of [...(await this.leaderViews([topic])).values()].flat()) {
      for (const { partitionIndex, leaderEpoch } of partitions)
        epochs.set(partitionIndex, Math.max(leaderEpoch, epochs.get(partitionIndex) ?? leaderEpoch))
    }
    return epochs
  }

  /** Resolves to null if the user may not describe the topic, which no tenant needs to. */
  async #internalPartitionsOf(topic: string) {
    if ((await deniedAmong(this.client, Operation.Describe, ResourceType.Topic, [topic])).size > 0) return null
    const { errorCode, partitions } = (await metadataOf(this.client, [topic])).topics[0]!
    return errorCode === ErrorCode.TopicAuthorizationFailed ? null : partitions
  }

  /** Resolves to the offsets in the order of `wanted`. `timestamp` is a time, or a special value such as LATEST. */
  offsets(wanted: readonly TopicPartition[], timestamp: number): Promise<FoundOffset[]> {
    const needsEcho = timestamp === DURABLE || timestamp === LOG_END_TIMESTAMP
    const send = async (leader: Client, partitions: readonly TopicPartition[]) => {
      const found = await offsetsAt(leader, partitions, timestamp)
      return found.map((each) => (needsEcho && each.timestamp !== timestamp ? { ...each, offset: -1 } : each))
    }
    // A search by time may read from a slow disk.
    return this.callLeaders<FoundOffset>(wanted, { offset: -1 }, send, timestamp < 0 ? this.timeoutMs : NO_TIMEOUT)
  }

  /**
   * Resolves to a look-up of replica lag in records. It gives null if the lag is unknown, and undefined if the leader
   * is Apache Kafka.
   */
  async replicaLags(
    wanted: readonly (TopicPartition & { readonly leader: number | null; readonly replicas: readonly number[] })[],
  ): Promise<(partition: TopicPartition, replica: number) => number | null | undefined> {
    const ends = new Map<string, number>()
    const keyOf = (each: TopicPartition, broker: number) => `${broker} ${nameOf(each)}`
    const responding = new Set<number>()
    const calls = this.brokerIds.map(async (id) => {
      for (const chunk of chunksOf(
        wanted.filter(({ replicas }) => replicas.includes(id)),
        PARTITIONS_PER_REQUEST,
      )) {
        const send = (broker: Client) =>
          offsetsAt(broker, chunk, LOG_END_TIMESTAMP, { replicaId: DEBUGGING_REPLICA_ID })
        const found = await this.call(id, send)
        responding.add(id)
        for (const each of found) if (each.timestamp === LOG_END_TIMESTAMP) ends.set(keyOf(each, id), each.offset)
      }
    })
    await Promise.all(calls.map((each) => each.catch(unknownOf)))
    const leaders = new Map(wanted.map((each) => [nameOf(each), each.leader]))
    return (partition, replica) => {
      const end = ends.get(keyOf(partition, replica))
      const leader = leaders.get(nameOf(partition)) ?? -1
      const leaderEnd = ends.get(keyOf(partition, leader))
      if (leaderEnd === undefined) return responding.has(leader) ? undefined : null
      return end === undefined ? null : Math.max(0, leaderEnd - end)
    }
  }

  /** Deletes the records before `offset`, or all. Resolves to the new log start offsets, in the order of `wanted`. */
  deleteRecords(wanted: readonly TopicPartition[], offset: number | 'everything'): Promise<FoundOffset[]> {
    const before = offset === 'everything' ? UP_TO_HIGH_WATERMARK : offset
    return this.callLeaders<FoundOffset>(wanted, { offset: -1 }, async (leader, partitions) => {
      const { topics } = await leader.request(deleteRecords, {
        topics: topicRows(partitions, () => ({ offset: before })),
        timeoutMs: TIMEOUT_MS,
      })
      return topics.flatMap(({ name: topic, partitions }) =>
        partitions.map(({ partitionIndex: partition, errorCode, lowWatermark }) => {
          return { topic, partition, errorCode, offset: lowWatermark }
        }),
      )
    })
  }

  /** Resolves to the producer states of the partitions (KIP-664), in the order of `wanted`. */
  producers(wanted: readonly TopicPartition[]): Promise<FoundProducers[]> {
    return this.callLeaders<FoundProducers>(wanted, { producers: [] }, async (leader, partitions) => {
      const { topics } = await leader.request(describeProducersApi, { topics: namedTopics(partitions) })
      return topics.flatMap(({ name: topic, partitions }) =>
        partitions.map(({ partitionIndex: partition, errorCode, activeProducers: producers }) => {
          return { topic, partition, errorCode, producers }
        }),
      )
    })
  }

  /** Writes a transaction marker to one partition, bypassing the coordinator. Resolves to the leader's error code. */
  async writeMarker({ topic, partition }: TopicPartition, marker: Marker): Promise<number> {
    const [result] = await this.callLeaders<PartitionResult>([{ topic, partition }], {}, async (leader, partitions) => {
      const markers = [{ ...marker, topics: namedTopics(partitions) }]
      const result = await leader.request(writeTxnMarkersApi, { markers })
      return [{ topic, partition, errorCode: result.markers[0]!.topics[0]!.partitions[0]!.errorCode }]
    })
    return result!.errorCode
  }
}

/** Returns why a partition's leader gave no result, or null if it gave one. */
export function causeOf({ errorCode, connectionFailure }: PartitionResult): string | null {
  if (errorCode === ErrorCode.None) return null
  if (errorCode === ErrorCode.UnknownTopicOrPartition) return 'there is no such partition'
  return (
    connectionFailure ??
    (errorCode === ErrorCode.LeaderNotAvailable ? 'offline, without a leader' : errorName(errorCode))
  )
}

function namedTopics(partitions: readonly TopicPartition[]) {
  return byTopic(partitions).map(({ topic, partitions }) => ({ name: topic, partitionIndexes: partitions }))
}

/** Resolves to the chosen partitions that exist, each once, and an error for each that does not. */
export async function chosenPartitions(
  cluster: Cluster,
  choices: readonly TopicChoice[],
): Promise<{ partitions: TopicPartition[]; errors: string[] }> {
  const { topics } = await metadataOf(cluster.client, new Set(choices.map(({ topic }) => topic)))
  const existing = leadersIn(topics)
  const denied = new Set(
    topics.flatMap(({ name, errorCode }) => (errorCode === ErrorCode.TopicAuthorizationFailed ? name : [])),
  )
  const partitions = new Map<string, TopicPartition>()
  const errors = new Set<string>()
  const fail = (subject: string) =>
    errors.add(errorLines(subject, ErrorCode.UnknownTopicOrPartition, 'there is no such partition')[0]!)
  for (const { topic, partitions: chosen } of choices) {
    if (denied.has(topic)) {
      errors.add(errorLines(topic, ErrorCode.TopicAuthorizationFailed, 'this user may not describe it')[0]!)
      continue
    }
    const known = existing.get(topic)
    for (const partition of chosen ?? known?.keys() ?? []) {
      if (known?.has(partition)) partitions.set(nameOf({ topic, partition }), { topic, partition })
      else fail(nameOf({ topic, partition }))
    }
    if (chosen === null && known === undefined) fail(topic)
  }
  return { partitions: [...partitions.values()].sort(inOrder), errors: [...errors] }
}
