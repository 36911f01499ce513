// Routes the requests of one operation, by the metadata of its bootstrap broker: to a broker by its node id, to a
// coordinator, or to the leaders of partitions. Nothing is retried.
//
// An operation that changes something waits for brokers, and fails if one does not respond. A view only reads: it has a
// short timeout, waits once for an unresponsive broker, and reports that broker's part as unknown, with the cause.
import { chunksOf } from '../../base/lib/chunks.ts'
import { ErrorCode } from '../../base/model/error-codes.ts'
import { BROKER_ENDPOINTS } from '../../base/model/protocol-values.ts'
import type { MetadataResponsePartition } from '../../base/wire/generated/03-metadata.ts'
import type { DescribeClusterResponse } from '../../base/wire/generated/60-describe-cluster.ts'
import { describeCluster } from '../apis.ts'
import { type Client, isRequestFailure, RefusedError, throwIfError } from '../client.ts'
import { type Address, ConnectionError } from '../connection.ts'
import { nameOf, type TopicPartition } from '../partitions.ts'
import { type Connections, VIEW_TIMEOUT_MS } from './connections.ts'
import { KeyType, leadersIn, lookUpCoordinator, metadataOf, partitionsOf } from './metadata.ts'

export const NO_TIMEOUT = Number.POSITIVE_INFINITY
/** A broker responds for this many partitions well within a view's timeout. */
export const PARTITIONS_PER_REQUEST = 2000

/** A partition's part of its leader's response. */
export interface PartitionResult extends TopicPartition {
  readonly errorCode: number
  /** The reason why the leader did not respond to a view. */
  readonly connectionFailure?: string
}

/** Stands in for a value that could not be determined, and gives the cause. */
export interface Unknown {
  readonly unknown: string
}

export class Brokers {
  /** It is finite only for a view. */
  readonly timeoutMs: number
  /** The connection to the bootstrap broker. */
  readonly client: Client
  /** By node id. */
  readonly addresses: ReadonlyMap<number, Address>
  /** The bootstrap broker is the only one in `addresses`: see `soleAddressOf`. */
  readonly #isSole: boolean
  readonly #connections: Connections
  /** The brokers that did not respond, by node id. They get no further requests. */
  readonly #failures = new Map<number, ConnectionError>()

  protected constructor(
    client: Client,
    addresses: ReadonlyMap<number, Address>,
    isSole: boolean,
    connections: Connections,
    timeoutMs: number,
  ) {
    this.timeoutMs = timeoutMs
    this.client = client
    this.addresses = addresses
    this.#isSole = isSole
    this.#connections = connections
  }

  get brokerIds(): readonly number[] {
    return [...this.addresses.keys()]
  }

  /** Metadata still lists a broker for a while after it was fenced, so `brokerIds` may have one that has stopped. */
  async unfencedIds(): Promise<number[]> {
    const { brokers } = await describeBrokers(this.client)
    return this.brokerIds.filter((id) => brokers.some(({ brokerId, isFenced }) => brokerId === id && !isFenced))
  }

  /**
   * Rejects with a `ConnectionError` if the broker does not respond. `address` is needed for one that is not among
   * `brokerIds`.
   */
  async call<Response>(
    nodeId: number,
    send: (broker: Client) => Promise<Response>,
    { address = this.addresses.get(nodeId)!, timeoutMs = this.timeoutMs } = {},
  ): Promise<Response> {
    if (this.#failures.has(nodeId)) throw this.#failures.get(nodeId)
    const isAlone = this.#isSole && this.addresses.has(nodeId)
    if (isAlone && this.timeoutMs === NO_TIMEOUT) return send(this.client)
    try {
      return await this.#connections.call(isAlone ? this.client.address : address, send, timeoutMs)
    } catch (error) {
      if (error instanceof ConnectionError) this.#failures.set(nodeId, error)
      throw error
    }
  }

  /**
   * Sends requests that the bootstrap broker forwards. It holds them while there is no active controller, so they get a
   * separate connection.
   */
  callController<Response>(send: (broker: Client) => Promise<Response>): Promise<Response> {
    return this.#connections.call(this.client.address, send, this.timeoutMs, 'forwarded')
  }

  /** Tries the bootstrap broker and then the others, until one responds. So the request must be safe to repeat. */
  async callAny<Response>(send: (broker: Client) => Promise<Response>): Promise<Response> {
    let failure: unknown
    for (const address of [this.client.address, ...this.addresses.values()]) {
      try {
        return await this.#connections.call(address, send, this.timeoutMs, 'any')
      } catch (error) {
        if (!(error instanceof ConnectionError)) throw error
        failure ??= error
      }
    }
    throw failure
  }

  /**
   * Calls every broker, without waiting for one that hangs. Resolves to why some did not respond or returned an error,
   * by node id.
   */
  async eachBroker(send: (broker: Client, nodeId: number) => Promise<void>): Promise<Map<number, string>> {
    const failures = new Map<number, string>()
    const timeoutMs = this.timeoutMs === NO_TIMEOUT ? VIEW_TIMEOUT_MS : this.timeoutMs
    const calls = this.brokerIds.map(async (nodeId) => {
      try {
        // Only the liveness probe has the short timeout: a long list may take longer.
        await this.call(nodeId, (broker) => metadataOf(broker, []), { timeoutMs })
        await this.call(nodeId, (broker) => send(broker, nodeId), { timeoutMs: NO_TIMEOUT })
      } catch (error) {
        failures.set(nodeId, failureOf(nodeId, error))
      }
    })
    await Promise.all(calls)
    return failures
  }

  coordinatorOf(groupId: string): Promise<Client> {
    return this.#callCoordinator(groupId, KeyType.Group, itself)
  }

  transactionCoordinatorOf(transactionalId: string): Promise<Client> {
    return this.#callCoordinator(transactionalId, KeyType.Transaction, itself)
  }

  /**
   * Rejects with a `RefusedError` if the group has no coordinator, or in a view if the coordinator does not respond.
   */
  callGroupCoordinator<Response>(groupId: string, send: (coordinator: Client) => Promise<Response>): Promise<Response> {
    return this.#callCoordinator(groupId, KeyType.Group, send)
  }

  async #callCoordinator<Response>(
    key: string,
    keyType: number,
    send: (coordinator: Client) => Promise<Response>,
  ): Promise<Response> {
    const { nodeId, address } = await lookUpCoordinator(this.client, key, keyType)
    return this.call(nodeId, send, { address }).catch((error) => {
      throw new RefusedError(ErrorCode.CoordinatorNotAvailable, this.#describeUnreachable(nodeId, error))
    })
  }

  partitionsOf(topics: Iterable<string>): Promise<ReadonlyMap<string, readonly number[]>> {
    return partitionsOf(this.client, topics)
  }

  /**
   * Resolves to a client of each partition's leader (null if it is offline or unreachable). Rejects if there is no such
   * topic.
   */
  async connectToLeaders(topic: string): Promise<ReadonlyMap<number, Client | null>> {
    const denied = new Set<string>()
    const leaders = (await this.#leadersOf([topic], denied)).get(topic)
    if (denied.has(topic))
      throw new RefusedError(ErrorCode.TopicAuthorizationFailed, `this user may not describe ${topic}`)
    if (leaders === undefined) throw new RefusedError(ErrorCode.UnknownTopicOrPartition, `there is no topic ${topic}`)
    const connected = Array.from(leaders, async ([partition, { leaderId: nodeId }]) => {
      const leader = this.addresses.has(nodeId) ? this.call(nodeId, itself) : Promise.resolve(null)
      return [
        partition,
        await leader.catch((error) => (this.#isUnreachable(error) ? null : Promise.reject(error))),
      ] as const
    })
    return new Map((await Promise.all(connected)).sort(([a], [b]) => a - b))
  }

  /** Resolves to the leader and the replicas of each partition. */
  async statesOf(topic: string): Promise<ReadonlyMap<number, MetadataResponsePartition>> {
    const { topics } = await metadataOf(this.client, [topic])
    return new Map(topics[0]!.partitions.map((state) => [state.partitionIndex, state]))
  }

  /**
   * Sends each partition to its leader once. A partition without a reachable leader gets an error code and the values
   * of `nothing`.
   */
  async callLeaders<Found extends PartitionResult>(
    wanted: readonly TopicPartition[],
    nothing: Omit<Found, keyof PartitionResult>,
    send: (leader: Client, partitions: readonly TopicPartition[]) => Promise<Found[]>,
    timeoutMs = this.timeoutMs,
  ): Promise<Found[]> {
    const denied = new Set<string>()
    const leaders = await this.#leadersOf(new Set(wanted.map(({ topic }) => topic)), denied)
    const byLeader = new Map<number, TopicPartition[]>()
    const found = new Map<string, Found>()
    const fail = (each: TopicPartition, errorCode: number, why: { connectionFailure?: string } = {}) =>
      found.set(nameOf(each), { ...each, errorCode, ...nothing, ...why } as Found)
    for (const each of wanted) {
      const leader = leaders.get(each.topic)?.get(each.partition)?.leaderId
      const address = this.addresses.get(leader ?? -1)
      if (denied.has(each.topic)) fail(each, ErrorCode.TopicAuthorizationFailed)
      else if (leader === undefined || address === undefined) {
        fail(each, leader === undefined ? ErrorCode.UnknownTopicOrPartition : ErrorCode.LeaderNotAvailable)
      } else if (!found.has(nameOf(each))) {
        fail(each, ErrorCode.LeaderNotAvailable)
        byLeader.getOrInsert(leader, []).push(each)
      }
    }
    const calls = Array.from(byLeader, async ([leader, partitions]) => {
      for (const chunk of chunksOf(partitions, PARTITIONS_PER_REQUEST)) {
        try {
          const results = await this.call(leader, (client) => send(client, chunk), { timeoutMs })
          for (const result of results) found.set(nameOf(result), result)
        } catch (error) {
          const connectionFailure = this.#describeUnreachable(leader, error)
          for (const each of chunk) fail(each, ErrorCode.LeaderNotAvailable, { connectionFailure })
        }
      }
    })
    await Promise.all(calls)
    return wanted.map((each) => found.get(nameOf(each))!)
  }

  /**
   * Resolves to the leaders by topic and partition. A topic that does not exist is left out. So is one that the user
   * may not describe, which is added to `denied`.
   */
  async #leadersOf(names: Iterable<string>, denied = new Set<string>()) {
    const { topics } = await metadataOf(this.client, names)
    for (const { name, errorCode } of topics)
      if (errorCode === ErrorCode.TopicAuthorizationFailed) denied.add(name ?? '')
    return leadersIn(topics)
  }

  #isUnreachable(error: unknown): boolean {
    return this.timeoutMs !== NO_TIMEOUT && error instanceof ConnectionError
  }

  /** Describes a broker's connection failure for a view. Rethrows any other error. */
  #describeUnreachable(nodeId: number, error: unknown): string {
    if (!this.#isUnreachable(error)) throw error
    return failureOf(nodeId, error)
  }
}

/** Turns a connection failure or an error response into a value. Rethrows any other error. */
export function unknownOf(error: unknown): Unknown {
  if (isRequestFailure(error)) return { unknown: error.message }
  throw error
}

async function itself(client: Client): Promise<Client> {
  return client
}

export function failureOf(nodeId: number, error: unknown): string {
  return `broker ${nodeId} ${error instanceof RefusedError ? 'returned an error' : 'does not respond'}: ${unknownOf(error).unknown}`
}

/** Fenced brokers are included, unlike in a Metadata response. */
export async function describeBrokers(client: Pick<Client, 'request'>): Promise<DescribeClusterResponse> {
  const request = {
    includeClusterAuthorizedOperations: false,
    endpointType: BROKER_ENDPOINTS,
    includeFencedBrokers: true,
  }
  const response = await client.request(describeCluster, request)
  throwIfError(response.errorCode, response.errorMessage)
  return response
}
