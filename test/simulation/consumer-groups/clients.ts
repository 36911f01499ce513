// Consumers of both protocols, as the simulation plays them. A client has one request in flight, and `owned` is what it
// consumes from.
import { ErrorCode } from '../../../src/base/model/error-codes.ts'
import { assignmentBytes, readAssignment, readSubscription } from '../../../src/base/wire/consumer-protocol.ts'
import { classicSubscription } from '../../groups/coordinator/consumer/members.ts'
import type { Response } from '../../groups/coordinator/harness.ts'
import type { Random } from '../../kit/random.ts'

export const RETRY_MS = 300
export const REBALANCE_TIMEOUT_MS = 60_000
export const SESSION_MS = 45_000

export interface Request {
  readonly apiKey: number
  readonly version: number
  readonly body: object
}

export interface Surroundings {
  readonly random: Random
  readonly regexOneIn: number
  readonly topicIds: ReadonlyMap<string, string>
  readonly partitionCounts: ReadonlyMap<string, number>
}

export abstract class Client {
  /** Each is a topic id and a partition, with a space between. */
  owned = new Set<string>()
  topics: string[]
  dueMs = 0
  /** When the request was sent whose response last showed that the client is a member. */
  confirmedMs = 0
  isLeaving = false
  hasLeft = false
  readonly name: string
  readonly instanceId: string | null
  protected readonly world: Surroundings

  constructor(world: Surroundings, name: string, instanceId: string | null, topics: string[]) {
    this.world = world
    this.name = name
    this.instanceId = instanceId
    this.topics = topics
  }

  abstract request(): Request
  /** Null is a lost response. Returns the time until the next request. */
  abstract onResponse(response: Response | null): number
  /** Gives up all partitions, as a client does whose session may have expired. */
  abstract abandon(): void
}

export class NewClient extends Client {
  usesRegex = this.world.random.chance(this.world.regexOneIn)
  epoch = 0
  /** The assignment that it has been sent and has not yet applied. */
  #pending: Set<string> | null = null
  readonly #namedBesideRegex = this.world.random.below(2)
  #isFull = true
  #sent = { subscription: '', owned: '' }

  request(): Request {
    if (this.isLeaving) this.owned.clear()
    else if (this.#pending !== null && this.world.random.chance(2)) {
      this.owned = this.#pending
      this.#pending = null
    }
    const named = this.usesRegex ? this.topics.slice(0, this.#namedBesideRegex) : this.topics
    const subscription = {
      subscribedTopicNames: named,
      subscribedTopicRegex: this.topics.slice(named.length).join('|'),
    }
    const now = { subscription: JSON.stringify(subscription), owned: [...this.owned].join() }
    const isFull = this.#isFull || this.epoch === 0
    const topicPartitions = [...this.owned]
      .map((each) => each.split(' '))
      .map(([topicId, partition]) => ({ topicId, partitions: [Number(partition)] }))
    const body = {
      groupId: 'g',
      memberId: this.name,
      instanceId: this.instanceId,
      rackId: null,
      serverAssignor: null,
      memberEpoch: this.isLeaving ? (this.instanceId === null ? -1 : -2) : this.epoch,
      rebalanceTimeoutMs: isFull ? REBALANCE_TIMEOUT_MS : -1,
      ...(isFull || now.subscription !== this.#sent.subscription
        ? subscription
        : { subscribedTopicNames: null, subscribedTopicRegex: null }),
      topicPartitions: isFull || now.owned !== this.#sent.owned ? topicPartitions : null,
    }
    // As in real clients, no heartbeat overtakes the application of an assignment that takes partitions away or brings
    // new ones.
    if (this.#pending !== null && body.topicPartitions !== null && !this.isLeaving) {
      this.owned = this.#pending
      this.#pending = null
      return this.request()
    }
    this.#sent = now
    this.hasLeft = this.isLeaving
    return { apiKey: 68, version: 1, body }
  }

  onResponse(response: Response | null): number {
    const errorCode = response?.errorCode ?? ErrorCode.CoordinatorNotAvailable
    this.#isFull = errorCode !== 0
    if (errorCode === 0) {
      this.epoch = response.memberEpoch
      const assigned = response.assignment?.topicPartitions.flatMap(({ topicId, partitions }: Response) =>
        partitions.map((each: number) => `${topicId} ${each}`),
      )
      if (assigned !== undefined) this.#pending = new Set(assigned)
      return this.#pending === null ? response.heartbeatIntervalMs : this.world.random.below(RETRY_MS)
    }
    if (errorCode === ErrorCode.CoordinatorNotAvailable || errorCode === ErrorCode.NotCoordinator) return RETRY_MS
    // GROUP_ID_NOT_FOUND and the errors of static members end a real consumer, which is then started again.
    this.abandon()
    return errorCode === ErrorCode.UnreleasedInstanceId ? 5000 : RETRY_MS
  }

  abandon(): void {
    this.owned.clear()
    this.#pending = null
    this.epoch = 0
  }
}

/**
 * It gives up all partitions before it joins. A cooperative one keeps those of `orders`, and joins again when it has
 * revoked some.
 */
export class ClassicClient extends Client {
  isCooperative = false
  protocolNames = ['range']
  #protocolName = ''
  #step: 'join' | 'sync' | 'heartbeat' = 'join'
  #memberId = ''
  #generationId = -1
  #assignments: object[] = []
  #joinedTopics = ''
  /** The topics as the leader has seen them. */
  #assignedFor: string | null = null

  request(): Request {
    const identity = {
      groupId: 'g',
      memberId: this.#memberId,
      groupInstanceId: this.instanceId,
      generationId: this.#generationId,
    }
    const isOutdated =
      this.#joinedTopics !== this.topics.join() ||
      (this.#assignedFor !== null && this.#assignedFor !== this.#metadata())
    if (this.isLeaving || (this.#step === 'heartbeat' && isOutdated)) this.abandon()
    this.hasLeft = this.isLeaving
    if (this.isLeaving)
      return { apiKey: 13, version: 5, body: { groupId: 'g', members: [{ ...identity, reason: null }] } }
    if (this.#step === 'heartbeat') return { apiKey: 12, version: 4, body: identity }
    if (this.#step === 'sync')
      return {
        apiKey: 14,
        version: 5,
        body: {
          ...identity,
          protocolType: 'consumer',
          protocolName: this.#protocolName,
          assignments: this.#assignments,
        },
      }
    this.#joinedTopics = this.topics.join()
    const timeouts = { sessionTimeoutMs: SESSION_MS, rebalanceTimeoutMs: REBALANCE_TIMEOUT_MS }
    const owned = [...this.owned].map((each) => Number(each.split(' ')[1]))
    const protocols = this.protocolNames.map((name) => ({ name, metadata: classicSubscription(this.topics, owned) }))
    return {
      apiKey: 11,
      version: 9,
      body: { ...identity, ...timeouts, protocolType: 'consumer', protocols, reason: null },
    }
  }

  onResponse(response: Response | null): number {
    const errorCode = response?.errorCode ?? ErrorCode.CoordinatorNotAvailable
    if (errorCode === ErrorCode.MemberIdRequired) this.#memberId = response.memberId
    else if (errorCode === ErrorCode.UnknownMemberId || errorCode === ErrorCode.FencedInstanceId) this.#memberId = ''
    const isRetriable = errorCode === ErrorCode.CoordinatorNotAvailable && this.#step === 'heartbeat'
    if (errorCode !== 0) {
      if (this.isCooperative && errorCode === ErrorCode.RebalanceInProgress) this.#step = 'join'
      else if (!isRetriable) this.abandon()
      return RETRY_MS
    }
    if (this.#step === 'join') {
      this.#memberId = response.memberId
      this.#generationId = response.generationId
      this.#protocolName = response.protocolName
      this.#assignedFor = response.leader === response.memberId ? this.#metadata() : null
      this.#assignments = this.#assign(response.members)
      // A leader that may skip the assignment does not know whether that is up to date.
      if (response.skipAssignment) this.#assignedFor = ''
      this.#step = 'sync'
      return 0
    }
    if (this.#step === 'sync') {
      const assigned = readAssignment(response.assignment)?.assignedPartitions ?? []
      const before = [...this.owned]
      this.owned = new Set(
        assigned.flatMap(({ topic, partitions }) =>
          partitions.map((each) => `${this.world.topicIds.get(topic)} ${each}`),
        ),
      )
      this.#step = before.every((each) => this.owned.has(each)) ? 'heartbeat' : 'join'
    }
    return 3000
  }

  abandon(): void {
    this.owned.clear()
    this.#step = 'join'
  }

  #metadata(): string {
    return [...this.world.partitionCounts].join()
  }

  #assign(members: readonly Response[]): object[] {
    const subscribed = members.map(({ metadata }) => readSubscription(metadata)!.topics)
    const owned = members.map(({ metadata }) => readSubscription(metadata)!.ownedPartitions[0]?.partitions ?? [])
    return members.map(({ memberId, metadata }, i) => {
      const isFree = (partition: number) => owned.every((each, owner) => owner === i || !each.includes(partition))
      const assigned = subscribed[i]!.map((topic) => {
        const rivals = subscribed.filter((topics) => topics.includes(topic))
        const all = Array.from({ length: this.world.partitionCounts.get(topic)! }, (_, partition) => partition)
        return {
          topic,
          partitions: all.filter(
            (partition) => rivals[partition % rivals.length] === subscribed[i] && isFree(partition),
          ),
        }
      })
      return { memberId, assignment: assignmentBytes(assigned, metadata) }
    })
  }
}
