// A member of a consumer group or a streams group without a client library. It obeys each heartbeat interval, and
// applies an assignment at once.
import { setTimeout as sleep } from 'node:timers/promises'
import { ErrorCode, errorName } from '../../src/base/model/error-codes.ts'
import {
  type ConsumerGroupHeartbeatRequest,
  type ConsumerGroupHeartbeatResponse,
  consumerGroupHeartbeatApi,
  type TopicPartitions,
} from '../../src/base/wire/generated/68-consumer-group-heartbeat.ts'
import { streamsGroupHeartbeatApi, type Topology } from '../../src/base/wire/generated/88-streams-group-heartbeat.ts'
import { type Client, ConnectionEnded } from './client.ts'
import { joining, STREAMS_UNCHANGED } from './streams-requests.ts'

const RETRIABLE: readonly number[] = [
  ErrorCode.NotCoordinator,
  ErrorCode.CoordinatorNotAvailable,
  ErrorCode.CoordinatorLoadInProgress,
]
const RETRY_MS = 100

export const UNCHANGED: ConsumerGroupHeartbeatRequest = {
  groupId: '',
  memberId: '',
  memberEpoch: 0,
  instanceId: null,
  rackId: null,
  rebalanceTimeoutMs: -1,
  subscribedTopicNames: null,
  subscribedTopicRegex: null,
  serverAssignor: null,
  topicPartitions: null,
}

/** In a streams group `topicId` is the id of a subtopology. */
type Heartbeat = (
  client: Client,
  memberEpoch: number,
  isFull: boolean,
  owned: TopicPartitions[] | null,
) => Promise<Pick<ConsumerGroupHeartbeatResponse, 'errorCode' | 'memberEpoch' | 'heartbeatIntervalMs' | 'assignment'>>

/** With a topology the member is a thread of Kafka Streams. */
type Identity = Partial<ConsumerGroupHeartbeatRequest> & { readonly topology?: Topology }

function heartbeatOf(identity: Identity): Heartbeat {
  const { groupId = '', memberId = '', instanceId = null, topology } = identity
  if (topology === undefined) {
    return (client, memberEpoch, isFull, topicPartitions) => {
      const own = isFull ? { ...identity, rebalanceTimeoutMs: 60_000 } : { groupId, memberId, instanceId }
      return client.call(consumerGroupHeartbeatApi, { ...UNCHANGED, ...own, memberEpoch, topicPartitions })
    }
  }
  return async (client, memberEpoch, _, owned) => {
    const activeTasks = owned?.map(({ topicId, partitions }) => ({ subtopologyId: topicId, partitions }))
    const response = await client.call(streamsGroupHeartbeatApi, {
      ...STREAMS_UNCHANGED,
      groupId,
      memberId,
      memberEpoch,
      ...(activeTasks && { activeTasks, standbyTasks: [], warmupTasks: [] }),
      ...(memberEpoch === 0 && joining(topology, memberId)),
    })
    const topicPartitions = response.activeTasks?.map(({ subtopologyId, partitions }) => ({
      topicId: subtopologyId,
      partitions,
    }))
    return { ...response, assignment: topicPartitions ? { topicPartitions } : null }
  }
}

export class ScriptedMember {
  epoch = 0
  /** The heartbeats that have succeeded. */
  heartbeats = 0
  owned: TopicPartitions[] = []
  /** The error that has ended it. */
  failure: string | null = null
  readonly #ending = new AbortController()
  readonly #running: Promise<void>

  /** `connect` resolves to a connection with the group's coordinator. */
  constructor(connect: () => Promise<Client>, identity: Identity) {
    this.#running = this.#run(connect, identity)
  }

  get partitions(): number[] {
    return this.owned.flatMap(({ partitions }) => partitions)
  }

  /** It ends without leaving. */
  async end(): Promise<void> {
    this.#ending.abort()
    await this.#running
  }

  async #run(connect: () => Promise<Client>, identity: Identity): Promise<void> {
    const { signal } = this.#ending
    const heartbeat = heartbeatOf(identity)
    let client = await connect()
    let isFull = true
    let hasNews = false
    while (!signal.aborted) {
      const owned: typeof this.owned | null = isFull || hasNews ? this.owned : null
      const response: Awaited<ReturnType<typeof heartbeat>> | null = await heartbeat(
        client,
        this.epoch,
        isFull,
        owned,
      ).catch((error) => {
        if (error instanceof ConnectionEnded) return null
        throw error
      })
      isFull = response?.errorCode !== ErrorCode.None
      if (response === null || RETRIABLE.includes(response.errorCode)) {
        client.close()
        await sleep(RETRY_MS)
        client = await connect()
      } else if (isFull) {
        this.failure = `${identity.memberId}: ${errorName(response.errorCode)}`
        break
      } else {
        const assigned: typeof this.owned = response.assignment?.topicPartitions ?? this.owned
        hasNews = JSON.stringify(assigned) !== JSON.stringify(this.owned)
        this.heartbeats++
        this.epoch = response.memberEpoch
        this.owned = assigned
        if (!hasNews) await sleep(response.heartbeatIntervalMs, undefined, { signal }).catch(() => undefined)
      }
    }
    client.close()
  }
}

/** Every partition has exactly one owner, and the owners' shares differ by one at most. */
export function isBalanced(members: readonly ScriptedMember[], partitionCount: number): boolean {
  const counts = members.map(({ partitions }) => partitions.length)
  const all = members.flatMap(({ partitions }) => partitions)
  return (
    all.length === partitionCount &&
    new Set(all).size === partitionCount &&
    Math.max(...counts) - Math.min(...counts) <= 1
  )
}
