// A member in the classic protocol, with the `range` assignor, which all clients support. A rebalance stops all of its
// partitions.
import { ErrorCode } from '../../base/model/error-codes.ts'
import { readAssignment, subscribedTopicsOf } from '../../base/wire/consumer-protocol.ts'
import type { JoinGroupResponseMember } from '../../base/wire/generated/11-join-group.ts'
import type { NamedPartitions } from '../../base/wire/generated/consumer-protocol.ts'
import { heartbeat, joinGroup, leaveGroup, syncGroup } from '../apis.ts'
import { type Client, throwIfError } from '../client.ts'
import type { TopicPartition } from '../partitions.ts'
import type { CoordinatorConnection } from '../routing/coordinator-connection.ts'
import { partitionsOf } from '../routing/metadata.ts'
import type { Member, MemberOptions } from './member.ts'
import { assignmentOf, assignRanges, subscriptionTo } from './range-assignor.ts'

const PROTOCOL_TYPE = 'consumer'
/** kafkajs offers only the second name. The group's leader alone assigns, so it may do so by ranges under either. */
const PROTOCOLS = ['range', 'RoundRobinAssigner']
const SESSION_MS = 30_000
const HEARTBEAT_MS = 1000
/** A join that waits longer for other members is sent again. */
const JOIN_MS = 30_000

export class ClassicMember implements Member {
  memberId = ''
  epoch = -1
  target: readonly TopicPartition[] | null = null
  intervalMs = 0
  isJoining = false
  readonly #options: MemberOptions
  readonly #coordinator: CoordinatorConnection
  /** The topics with which it has last joined. */
  #topics: readonly string[] = []
  /** The subscribed topics and the number of assigned partitions, if this member is the group leader. */
  #assigned: { readonly topics: ReadonlySet<string>; readonly partitionCount: number } | null = null

  constructor(options: MemberOptions) {
    this.#options = options
    this.#coordinator = options.coordinator
  }

  async isSettled(): Promise<boolean> {
    return this.target !== null
  }

  /** It joins once it has given up its partitions. Until then its heartbeats keep its session. */
  async heartbeat(owned: readonly TopicPartition[]): Promise<boolean> {
    let isMember = true
    if (this.target === null && owned.length === 0) await this.#join()
    else isMember = await this.#coordinator.request((coordinator) => this.#heartbeat(coordinator))
    this.intervalMs = this.target === null && (owned.length === 0 || !isMember) ? 0 : HEARTBEAT_MS
    return isMember
  }

  async #heartbeat(coordinator: Client): Promise<boolean> {
    const { errorCode } = await coordinator.request(heartbeat, { ...this.#self, generationId: this.epoch })
    const hasOtherTopics = `${[...this.#options.topics.keys()]}` !== `${this.#topics}`
    if (!isCurrent(errorCode) || hasOtherTopics || (await this.#findsOtherPartitions(coordinator))) this.target = null
    return errorCode === ErrorCode.None || errorCode === ErrorCode.RebalanceInProgress
  }

  async #join(): Promise<void> {
    this.isJoining = true
    const joining = this.#coordinator.request((coordinator) => this.#joinOnce(coordinator), JOIN_MS)
    const assigned = await joining.finally(() => (this.isJoining = false))
    const subscribed = assigned?.filter(({ topic }) => this.#topics.includes(topic))
    this.target =
      subscribed?.flatMap(({ topic, partitions }) => partitions.map((partition) => ({ topic, partition }))) ?? null
  }

  /** Resolves to whether partitions were added since this member assigned them. */
  async #findsOtherPartitions(coordinator: Client): Promise<boolean> {
    if (this.#assigned === null) return false
    const { topics, partitionCount } = this.#assigned
    return countOf(await partitionsOf(coordinator, topics)) !== partitionCount
  }

  async leave(): Promise<void> {
    const { groupId, memberId, groupInstanceId } = this.#self
    if (memberId === '' || groupInstanceId !== null) return
    const request = { groupId, memberId, members: [{ memberId, groupInstanceId, reason: null }] }
    await this.#coordinator.request(async (coordinator) =>
      isCurrent((await coordinator.request(leaveGroup, request)).errorCode),
    )
  }

  /** Resolves to null if it has to join again. */
  async #joinOnce(coordinator: Client): Promise<readonly NamedPartitions[] | null> {
    this.#assigned = null
    this.#topics = [...this.#options.topics.keys()]
    const joined = await coordinator.request(joinGroup, {
      ...this.#self,
      sessionTimeoutMs: SESSION_MS,
      rebalanceTimeoutMs: this.#options.rebalanceTimeoutMs,
      protocolType: PROTOCOL_TYPE,
      protocols: PROTOCOLS.map((name) => ({ name, metadata: subscriptionTo(this.#topics) })),
      reason: null,
    })
    if (joined.errorCode === ErrorCode.UnknownMemberId) this.memberId = ''
    else this.memberId = joined.memberId || this.memberId
    if (!isCurrent(joined.errorCode)) return null
    this.epoch = joined.generationId
    // A static leader that returns leaves the assignment as it is, and still watches for added partitions.
    const assignments = joined.leader === joined.memberId ? await this.#assign(coordinator, joined.members) : []
    const synced = await coordinator.request(syncGroup, {
      ...this.#self,
      generationId: this.epoch,
      protocolType: PROTOCOL_TYPE,
      protocolName: joined.protocolName,
      assignments: joined.skipAssignment ? [] : assignments,
    })
    if (!isCurrent(synced.errorCode)) return null
    return readAssignment(synced.assignment)?.assignedPartitions ?? []
  }

  /** The group's leader assigns every topic that some member subscribes to. */
  async #assign(coordinator: Client, members: readonly JoinGroupResponseMember[]) {
    const subscriptions = members.map(({ memberId, metadata }) => ({
      memberId,
      topics: subscribedTopicsOf(metadata) ?? [],
    }))
    const topics = new Set(subscriptions.flatMap(({ topics }) => topics))
    const partitions = await partitionsOf(coordinator, topics)
    this.#assigned = { topics, partitionCount: countOf(partitions) }
    return Array.from(assignRanges(subscriptions, partitions), ([memberId, assigned]) => ({
      memberId,
      assignment: assignmentOf(assigned),
    }))
  }

  get #self() {
    const { groupId, instanceId } = this.#options
    return { groupId, memberId: this.memberId, groupInstanceId: instanceId }
  }
}

function countOf(partitions: ReadonlyMap<string, readonly number[]>): number {
  return [...partitions.values()].reduce((sum, { length }) => sum + length, 0)
}

/** Returns false if there is a newer generation, or the group has forgotten the member. Throws any other error. */
function isCurrent(code: number): boolean {
  if (rejoining.has(code)) return false
  throwIfError(code)
  return true
}

const rejoining: ReadonlySet<number> = new Set([
  ErrorCode.MemberIdRequired,
  ErrorCode.UnknownMemberId,
  ErrorCode.IllegalGeneration,
  ErrorCode.RebalanceInProgress,
])
