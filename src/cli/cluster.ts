// A cluster as a command sees it: a group is asked of its coordinator, a partition of its leader, whichever broker the
// command was pointed at.
import { InvalidArgumentError } from 'commander'
import { deleteRecords, findCoordinator, listOffsets, metadata } from '../client/apis.ts'
import { type Client, RefusedError, throwIfError } from '../client/client.ts'
import { ErrorCode, errorName } from '../model/error-codes.ts'
import { DURABLE, LOG_END_TIMESTAMP } from '../model/offset-marks.ts'
import { type WritableTxnMarker, writeTxnMarkersApi } from '../wire/generated/27-write-txn-markers.ts'
import { describeProducersApi, type ProducerState } from '../wire/generated/61-describe-producers.ts'
import { Brokers, ENDLESS, metadataRequest, unknownOf, type ViewOptions } from './brokers.ts'
import { PATIENCE_MS } from './connections.ts'
import { type RemoteOptions, type Result, runRemote, type Terminal } from './remote.ts'

/** Stands for an offset in DeleteRecords. */
const HIGH_WATERMARK = -1
const GROUP = 0
const TRANSACTION = 1
/** Who asks for offsets: a consumer, or a tool that asks each replica for its own. */
const CONSUMER = -1
const ANY_REPLICA = -2
const TIMEOUT_MS = 30_000
/** A broker answers a request for so many partitions well within a view's patience. */
const PARTITIONS_PER_REQUEST = 2000

export interface TopicPartition {
  readonly topic: string
  readonly partition: number
}

export interface TopicChoice {
  readonly topic: string
  /** Null: all. */
  readonly partitions: readonly number[] | null
}

/** What a partition's leader says of it. */
interface Answered extends TopicPartition {
  readonly errorCode: number
  /** Why the leader did not answer a view. */
  readonly silence?: string
}

type Marker = Omit<WritableTxnMarker, 'topics'>

export interface FoundOffset extends Answered {
  /** -1: there is none. */
  readonly offset: number
}

/** What a partition remembers of a producer. */
export interface FoundProducers extends Answered {
  readonly producers: readonly ProducerState[]
}

export function runInCluster(
  options: RemoteOptions,
  terminal: Terminal,
  action: (cluster: Cluster) => Promise<Result>,
): Promise<void> {
  return runRemote(options, terminal, (client) => usingCluster(client, ENDLESS, action))
}

export function runInView(
  options: RemoteOptions,
  terminal: Terminal,
  action: (cluster: Cluster) => Promise<Result>,
): Promise<void> {
  return runRemote(options, terminal, (client) => usingCluster(client, PATIENCE_MS, action))
}

export async function usingCluster<Found>(
  client: Client,
  patienceMs: number,
  action: (cluster: Cluster) => Promise<Found>,
): Promise<Found> {
  const cluster = await Cluster.around(client, { patienceMs })
  try {
    return await action(cluster)
  } finally {
    await cluster.close()
  }
}

export class Cluster extends Brokers {
  /** The client stays the caller's. */
  static async around(client: Client, options: ViewOptions = { patienceMs: ENDLESS }): Promise<Cluster> {
    const { brokers } = await client.request(metadata, metadataRequest([]))
    return new Cluster(client, new Map(brokers.map(({ nodeId, host, port }) => [nodeId, { host, port }])), options)
  }

  /** Asks every broker as a coordinator. Resolves to a line for each reason why a leader of the internal topic was not heard. */
  async eachCoordinator(topic: string, ask: (broker: Client, nodeId: number) => Promise<void>): Promise<string[]> {
    const failures = await this.eachBroker(ask)
    // Leaders are looked up afterwards, so that a broker counts which has become one meanwhile.
    const leaders = [...((await this.#leadersOf([topic])).get(topic)?.values() ?? [])]
    const offline = leaders.filter((leader) => !this.addresses.has(leader)).length
    const lines = [...new Set(leaders)].flatMap((leader) => failures.get(leader) ?? [])
    return offline === 0 ? lines : [...lines, `${offline} partitions of ${topic} have no leader`]
  }

  coordinatorOf(groupId: string): Promise<Client> {
    return this.#askCoordinator(groupId, GROUP, itself)
  }

  transactionCoordinatorOf(transactionalId: string): Promise<Client> {
    return this.#askCoordinator(transactionalId, TRANSACTION, itself)
  }

  /** Rejects with a `RefusedError` if the group has no coordinator, or in a view if that does not answer. */
  askGroupCoordinator<Response>(groupId: string, ask: (coordinator: Client) => Promise<Response>): Promise<Response> {
    return this.#askCoordinator(groupId, GROUP, ask)
  }

  async #askCoordinator<Response>(
    key: string,
    keyType: number,
    ask: (coordinator: Client) => Promise<Response>,
  ): Promise<Response> {
    const { coordinators } = await this.client.request(findCoordinator, { key, keyType, coordinatorKeys: [key] })
    const { nodeId, host, port, errorCode, errorMessage } = coordinators[0]!
    throwIfError(errorCode, errorMessage)
    return this.ask(nodeId, ask, { address: { host, port } }).catch((error) => {
      throw new RefusedError(ErrorCode.CoordinatorNotAvailable, this.silenceOf(nodeId, error))
    })
  }

  /** The partitions of topics, by name: those that exist. */
  async partitionsOf(topics: Iterable<string>): Promise<ReadonlyMap<string, readonly number[]>> {
    const leaders = await this.#leadersOf(topics)
    return new Map(Array.from(leaders, ([topic, partitions]) => [topic, [...partitions.keys()].sort((a, b) => a - b)]))
  }

  /** By partition: a connection to its leader, or null if it has none or that does not answer a view. Null if there is no such topic. */
  async connectToLeaders(topic: string): Promise<ReadonlyMap<number, Client | null> | null> {
    const leaders = (await this.#leadersOf([topic])).get(topic)
    if (leaders === undefined) return null
    const connected = Array.from(leaders, async ([partition, nodeId]) => {
      const leader = this.addresses.has(nodeId) ? this.ask(nodeId, itself) : Promise.resolve(null)
      return [partition, await leader.catch((error) => (this.isSilence(error) ? null : Promise.reject(error)))] as const
    })
    return new Map((await Promise.all(connected)).sort(([a], [b]) => a - b))
  }

  /** Of each partition. */
  async leaderEpochsOf(topic: string): Promise<ReadonlyMap<number, number>> {
    const { topics } = await this.client.request(metadata, metadataRequest([topic]))
    return new Map(topics[0]!.partitions.map(({ partitionIndex, leaderEpoch }) => [partitionIndex, leaderEpoch]))
  }

  /** In the order of `wanted`. `timestamp`: or one of the marks. */
  offsets(wanted: readonly TopicPartition[], timestamp: number): Promise<FoundOffset[]> {
    const ask = async (leader: Client, partitions: readonly TopicPartition[]) => {
      const { topics } = await leader.request(listOffsets, {
        replicaId: CONSUMER,
        ...offsetsRequest(partitions, timestamp),
      })
      return topics.flatMap(({ name: topic, partitions }) =>
        partitions.map(({ partitionIndex: partition, errorCode, offset, timestamp: said }) => {
          const isUnknown = (timestamp === DURABLE || timestamp === LOG_END_TIMESTAMP) && said !== timestamp
          return { topic, partition, errorCode, offset: isUnknown ? -1 : offset }
        }),
      )
    }
    // A search by time may read from a slow disk.
    return this.#askLeaders<FoundOffset>(wanted, { offset: -1 }, ask, timestamp < 0 ? this.patienceMs : ENDLESS)
  }

  /** How many records each replica lacks. Null: unknown. Undefined: the leader answers but does not tell, as that of Apache Kafka. */
  async replicaLags(
    wanted: readonly (TopicPartition & { readonly leader: number | null; readonly replicas: readonly number[] })[],
  ): Promise<(partition: TopicPartition, replica: number) => number | null | undefined> {
    const ends = new Map<string, number>()
    const keyOf = (each: TopicPartition, broker: number) => `${broker} ${nameOf(each)}`
    const answering = new Set<number>()
    const asked = this.brokerIds.map(async (id) => {
      for (const part of partsOf(wanted.filter(({ replicas }) => replicas.includes(id)))) {
        const request = { replicaId: ANY_REPLICA, ...offsetsRequest(part, LOG_END_TIMESTAMP) }
        const { topics } = await this.ask(id, (broker) => broker.request(listOffsets, request))
        answering.add(id)
        for (const { name: topic, partitions } of topics) {
          for (const { partitionIndex: partition, offset, timestamp } of partitions) {
            if (timestamp === LOG_END_TIMESTAMP) ends.set(keyOf({ topic, partition }, id), offset)
          }
        }
      }
    })
    await Promise.all(asked.map((each) => each.catch(unknownOf)))
    const leaders = new Map(wanted.map((each) => [nameOf(each), each.leader]))
    return (partition, replica) => {
      const end = ends.get(keyOf(partition, replica))
      const leader = leaders.get(nameOf(partition)) ?? -1
      const leaderEnd = ends.get(keyOf(partition, leader))
      if (leaderEnd === undefined) return answering.has(leader) ? undefined : null
      return end === undefined ? null : Math.max(0, leaderEnd - end)
    }
  }

  /** Deletes what is before `offset`, or everything; finds where each partition begins then, in the order of `wanted`. */
  deleteRecords(wanted: readonly TopicPartition[], offset: number | 'everything'): Promise<FoundOffset[]> {
    const before = offset === 'everything' ? HIGH_WATERMARK : offset
    return this.#askLeaders<FoundOffset>(wanted, { offset: -1 }, async (leader, partitions) => {
      const { topics } = await leader.request(deleteRecords, {
        topics: byTopic(partitions).map(({ topic, partitions }) => ({
          name: topic,
          partitions: partitions.map((partitionIndex) => ({ partitionIndex, offset: before })),
        })),
        timeoutMs: TIMEOUT_MS,
      })
      return topics.flatMap(({ name: topic, partitions }) =>
        partitions.map(({ partitionIndex: partition, errorCode, lowWatermark }) => {
          return { topic, partition, errorCode, offset: lowWatermark }
        }),
      )
    })
  }

  /** The producers that partitions remember, in the order of `wanted`. */
  producers(wanted: readonly TopicPartition[]): Promise<FoundProducers[]> {
    return this.#askLeaders<FoundProducers>(wanted, { producers: [] }, async (leader, partitions) => {
      const { topics } = await leader.request(describeProducersApi, { topics: namedTopics(partitions) })
      return topics.flatMap(({ name: topic, partitions }) =>
        partitions.map(({ partitionIndex: partition, errorCode, activeProducers: producers }) => {
          return { topic, partition, errorCode, producers }
        }),
      )
    })
  }

  /** Ends a transaction in one partition, whatever its coordinator thinks of it. Resolves to the leader's error. */
  async writeMarker({ topic, partition }: TopicPartition, marker: Marker): Promise<number> {
    const [answer] = await this.#askLeaders<Answered>([{ topic, partition }], {}, async (leader, partitions) => {
      const markers = [{ ...marker, topics: namedTopics(partitions) }]
      const answer = await leader.request(writeTxnMarkersApi, { markers })
      return [{ topic, partition, errorCode: answer.markers[0]!.topics[0]!.partitions[0]!.errorCode }]
    })
    return answer!.errorCode
  }

  /** Each partition of its leader, once; those that cannot be asked are an error of their own, and `nothing` is said of them. */
  async #askLeaders<Found extends Answered>(
    wanted: readonly TopicPartition[],
    nothing: Omit<Found, keyof Answered>,
    ask: (leader: Client, partitions: readonly TopicPartition[]) => Promise<Found[]>,
    patienceMs = this.patienceMs,
  ): Promise<Found[]> {
    const leaders = await this.#leadersOf(new Set(wanted.map(({ topic }) => topic)))
    const byLeader = new Map<number, TopicPartition[]>()
    const found = new Map<string, Found>()
    const refuse = (each: TopicPartition, errorCode: number, why: { silence?: string } = {}) =>
      found.set(nameOf(each), { ...each, errorCode, ...nothing, ...why } as Found)
    for (const each of wanted) {
      const leader = leaders.get(each.topic)?.get(each.partition)
      const address = this.addresses.get(leader ?? -1)
      if (leader === undefined || address === undefined) {
        refuse(each, leader === undefined ? ErrorCode.UnknownTopicOrPartition : ErrorCode.LeaderNotAvailable)
      } else if (!found.has(nameOf(each))) {
        refuse(each, ErrorCode.LeaderNotAvailable)
        if (!byLeader.has(leader)) byLeader.set(leader, [])
        byLeader.get(leader)!.push(each)
      }
    }
    const asked = Array.from(byLeader, async ([leader, partitions]) => {
      for (const part of partsOf(partitions)) {
        try {
          const answers = await this.ask(leader, (client) => ask(client, part), { patienceMs })
          for (const answer of answers) found.set(nameOf(answer), answer)
        } catch (error) {
          const silence = this.silenceOf(leader, error)
          for (const each of part) refuse(each, ErrorCode.LeaderNotAvailable, { silence })
        }
      }
    })
    await Promise.all(asked)
    return wanted.map((each) => found.get(nameOf(each))!)
  }

  /** By topic and partition; a topic that does not exist is left out. */
  async #leadersOf(names: Iterable<string>): Promise<Map<string, Map<number, number>>> {
    const { topics } = await this.client.request(metadata, metadataRequest([...names]))
    return new Map(
      topics
        .filter(({ errorCode }) => errorCode === ErrorCode.None)
        .map(({ name, partitions }) => [
          name ?? '',
          new Map(partitions.map(({ partitionIndex, leaderId }) => [partitionIndex, leaderId])),
        ]),
    )
  }
}

/** Why a partition's leader has not given what was asked; null if it has. */
export function causeOf({ errorCode, silence }: Answered): string | null {
  if (errorCode === ErrorCode.None) return null
  if (errorCode === ErrorCode.UnknownTopicOrPartition) return 'there is no such partition'
  return silence ?? (errorCode === ErrorCode.LeaderNotAvailable ? 'offline, without a leader' : errorName(errorCode))
}

async function itself(client: Client): Promise<Client> {
  return client
}

function* partsOf<Partition>(partitions: readonly Partition[]): Generator<Partition[]> {
  for (let at = 0; at < partitions.length; at += PARTITIONS_PER_REQUEST) {
    yield partitions.slice(at, at + PARTITIONS_PER_REQUEST)
  }
}

/** Of `topic` or `topic:partition,...`. */
export function parseTopicChoice(text: string): TopicChoice {
  const [, topic, partitions] = /^([^:]+)(?::(\d{1,9}(?:,\d{1,9})*))?$/.exec(text) ?? []
  if (topic === undefined) throw new InvalidArgumentError('It is not topic or topic:partition,...')
  return { topic, partitions: partitions?.split(',').map(Number) ?? null }
}

export function parseOffset(text: string): number {
  if (!/^\d+$/.test(text) || !Number.isSafeInteger(Number(text))) throw new InvalidArgumentError('It is not an offset.')
  return Number(text)
}

/** As it is said to people, and unique. */
export function nameOf({ topic, partition }: TopicPartition): string {
  return `${topic}-${partition}`
}

export function inOrder(a: TopicPartition, b: TopicPartition): number {
  if (a.topic !== b.topic) return a.topic < b.topic ? -1 : 1
  return a.partition - b.partition
}

export function byTopic(partitions: readonly TopicPartition[]): { topic: string; partitions: number[] }[] {
  const topics = new Map<string, number[]>()
  for (const { topic, partition } of partitions) {
    const known = topics.get(topic)
    if (known === undefined) topics.set(topic, [partition])
    else known.push(partition)
  }
  return Array.from(topics, ([topic, partitions]) => ({ topic, partitions }))
}

function namedTopics(partitions: readonly TopicPartition[]) {
  return byTopic(partitions).map(({ topic, partitions }) => ({ name: topic, partitionIndexes: partitions }))
}

function offsetsRequest(wanted: readonly TopicPartition[], timestamp: number) {
  return {
    isolationLevel: 0,
    topics: byTopic(wanted).map(({ topic, partitions }) => ({
      name: topic,
      partitions: partitions.map((partitionIndex) => ({ partitionIndex, currentLeaderEpoch: -1, timestamp })),
    })),
    timeoutMs: TIMEOUT_MS,
  }
}
