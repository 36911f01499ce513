// A consumer group member that subscribes to topics by name: it joins, sends heartbeats, and fetches and commits offsets.
//
// It uses the classic protocol with the `range` assignor, which all clients support. Heartbeat responses announce a rebalance.
import { ErrorCode } from '../../model/error-codes.ts'
import { ZERO_UUID } from '../../model/uuid.ts'
import { readAssignment, subscribedTopicsOf } from '../../wire/consumer-protocol.ts'
import type { JoinGroupResponseMember } from '../../wire/generated/11-join-group.ts'
import type { NamedPartitions } from '../../wire/generated/consumer-protocol.ts'
import { heartbeat, joinGroup, leaveGroup, offsetFetch, syncGroup } from '../apis.ts'
import { type Client, throwIfError } from '../client.ts'
import { commitOffsets } from '../offset-requests.ts'
import { CoordinatorConnection } from '../routing/coordinator-connection.ts'
import { partitionsOf } from '../routing/metadata.ts'
import type { Router } from '../routing/router.ts'
import { assignmentOf, assignRanges, subscriptionTo } from './range-assignor.ts'

const PROTOCOL_TYPE = 'consumer'
const PROTOCOL = 'range'
const SESSION_MS = 30_000
/** This is less than `JOIN_MS`. */
const REBALANCE_MS = 20_000
const JOIN_MS = 30_000

/** Each method makes one attempt. */
export class GroupMember {
  readonly #group: string
  readonly #topics: readonly string[]
  readonly #coordinator: CoordinatorConnection
  #memberId = ''
  #generationId = -1
  /** The subscribed topics and the number of assigned partitions, if this member is the group leader. */
  #assigned: { readonly topics: ReadonlySet<string>; readonly partitionCount: number } | null = null

  constructor(router: Router, group: string, topics: readonly string[]) {
    this.#group = group
    this.#topics = topics
    this.#coordinator = new CoordinatorConnection(group, router)
  }

  /** Resolves to the assigned partitions when the rebalance completes. */
  async join(): Promise<readonly NamedPartitions[]> {
    for (;;) {
      const partitions = await this.#coordinator.request((coordinator) => this.#joinOnce(coordinator), JOIN_MS)
      if (partitions !== null) return partitions
    }
  }

  /** Abandons a join that waits for other members. */
  abandonJoin(): void {
    this.#coordinator.abandon()
  }

  /** Resolves to whether it is still a member of this generation. */
  heartbeat(): Promise<boolean> {
    return this.#coordinator.request(async (coordinator) => {
      const { errorCode } = await coordinator.request(heartbeat, { ...this.#self, generationId: this.#generationId })
      return isCurrent(errorCode)
    })
  }

  /** Resolves to whether partitions were added since this member assigned them. Its next join then begins a rebalance. */
  async findsAddedPartitions(): Promise<boolean> {
    if (this.#assigned === null) return false
    const { topics, partitionCount } = this.#assigned
    return countOf(await this.#coordinator.request((coordinator) => partitionsOf(coordinator, topics))) > partitionCount
  }

  /** Resolves to the committed offsets of those partitions that have one. */
  committed(name: string, partitions: readonly number[]): Promise<Map<number, number>> {
    return this.#coordinator.request(async (coordinator) => {
      const topics = [{ name, topicId: ZERO_UUID, partitionIndexes: [...partitions] }]
      const { groups } = await coordinator.request(offsetFetch, {
        groupId: '',
        topics: null,
        groups: [{ groupId: this.#group, memberId: null, memberEpoch: -1, topics }],
        // An offset that an open transaction is about to replace would repeat records (KIP-447).
        requireStable: true,
      })
      const found = groups[0]!.topics.flatMap((topic) => topic.partitions)
      for (const { errorCode } of [groups[0]!, ...found]) throwIfError(errorCode)
      return new Map(
        found.filter((each) => each.committedOffset >= 0).map((each) => [each.partitionIndex, each.committedOffset]),
      )
    })
  }

  /** `offsets` has the next offset of each partition. Resolves to false if the generation is over, and nothing was committed. */
  commit(topic: string, offsets: ReadonlyMap<number, number>): Promise<boolean> {
    const partitions = Array.from(offsets, ([partition, newOffset]) => ({ topic, partition, newOffset }))
    return this.#coordinator.request(async (coordinator) => {
      const member = { memberId: this.#memberId, generationIdOrMemberEpoch: this.#generationId }
      const topics = await commitOffsets(coordinator, this.#group, partitions, member)
      return topics[0]!.partitions.every(({ errorCode }) => isCurrent(errorCode))
    })
  }

  async leave(): Promise<void> {
    const { groupId, memberId, groupInstanceId } = this.#self
    if (memberId === '') return
    const request = { groupId, memberId, members: [{ memberId, groupInstanceId, reason: null }] }
    await this.#coordinator.request(async (coordinator) =>
      isCurrent((await coordinator.request(leaveGroup, request)).errorCode),
    )
  }

  /** Resolves to null if it has to join again. */
  async #joinOnce(coordinator: Client): Promise<readonly NamedPartitions[] | null> {
    this.#assigned = null
    const joined = await coordinator.request(joinGroup, {
      ...this.#self,
      sessionTimeoutMs: SESSION_MS,
      rebalanceTimeoutMs: REBALANCE_MS,
      protocolType: PROTOCOL_TYPE,
      protocols: [{ name: PROTOCOL, metadata: subscriptionTo(this.#topics) }],
      reason: null,
    })
    if (joined.errorCode === ErrorCode.UnknownMemberId) this.#memberId = ''
    else this.#memberId = joined.memberId || this.#memberId
    if (!isCurrent(joined.errorCode)) return null
    this.#generationId = joined.generationId
    const isLeader = joined.leader === joined.memberId && !joined.skipAssignment
    const synced = await coordinator.request(syncGroup, {
      ...this.#self,
      generationId: this.#generationId,
      protocolType: PROTOCOL_TYPE,
      protocolName: PROTOCOL,
      assignments: isLeader ? await this.#assign(coordinator, joined.members) : [],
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
    return { groupId: this.#group, memberId: this.#memberId, groupInstanceId: null }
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
