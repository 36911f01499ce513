// A group member in the classic protocol: JoinGroup, SyncGroup, Heartbeat and LeaveGroup. `GroupReading` drives it
// through the `Member` interface, on the consumer's thread. It assigns by ranges, which all clients support.
//
// Rebalances are eager, which means that they stop all of the member's partitions:
// 1. A heartbeat finds a reason to rebalance, and sets `assignment` to null.
// 2. `GroupReading` waits for the running handlers, commits, and releases the partitions. Heartbeats go on meanwhile,
//    so that the session does not expire.
// 3. When the member owns nothing, the next call of `heartbeat` joins and syncs, and sets the new assignment.
//
// Invariant: the member never joins while it owns a partition, because the join lets the group give that partition to
// another member.
import { ErrorCode } from '../../base/model/error-codes.ts'
import { hasOutgrown, readAssignment, subscribedTopicsOf } from '../../base/wire/consumer-protocol.ts'
import type { JoinGroupResponseMember } from '../../base/wire/generated/11-join-group.ts'
import type { NamedPartitions } from '../../base/wire/generated/consumer-protocol.ts'
import { describeGroups, heartbeat, joinGroup, leaveGroup, syncGroup } from '../apis.ts'
import { type Client, throwIfError } from '../client.ts'
import type { TopicPartition } from '../partitions.ts'
import type { CoordinatorConnection } from '../routing/coordinator-connection.ts'
import { partitionsOf } from '../routing/metadata.ts'
import type { Member, MembershipOptions } from './member.ts'
import { assignRanges, encodeAssignment, encodeSubscription } from './range-assignor.ts'

const PROTOCOL_TYPE = 'consumer'
/**
 * All members of a group need one assignor name in common, and kafkajs offers only the second one. This member assigns
 * by ranges under either name. That does no harm, because only the leader assigns and the others accept the result.
 */
const ASSIGNOR_NAMES = ['range', 'RoundRobinAssigner']
/**
 * A shorter session frees the partitions of a killed member sooner, but also expels a member whose event loop is
 * blocked for that long. The value was chosen, not measured.
 */
const SESSION_TIMEOUT_MS = 30_000
/**
 * A member learns of a rebalance only from a heartbeat, and the whole group waits for it. The value trades that delay
 * against requests, and was chosen, not measured.
 */
const HEARTBEAT_INTERVAL_MS = 1000
/**
 * A join that takes longer is abandoned and sent again, because waiting for other members cannot be told from a
 * coordinator that hangs. The value was chosen, not measured.
 */
const JOIN_TIMEOUT_MS = 30_000

/** These errors are normal steps of the protocol, and the answer to each is to join again. */
const REJOIN_ERRORS: ReadonlySet<number> = new Set([
  ErrorCode.MemberIdRequired,
  ErrorCode.UnknownMemberId,
  ErrorCode.IllegalGeneration,
  ErrorCode.RebalanceInProgress,
])

/** The group's leader remembers what it has divided among the members, so that it notices added partitions. */
interface AssignedTopics {
  readonly topics: ReadonlySet<string>
  readonly partitionsByTopic: ReadonlyMap<string, readonly number[]>
}

export class ClassicMember implements Member {
  /** This is empty until the coordinator has given the member an id. */
  memberId = ''
  epoch = -1
  assignment: readonly TopicPartition[] | null = null
  heartbeatIntervalMs = 0
  isJoining = false
  readonly #options: MembershipOptions
  readonly #coordinator: CoordinatorConnection
  readonly #sessionTimeoutMs: number
  /** The member has subscribed to these topics in its last JoinGroup request. */
  #joinedTopics: readonly string[] = []
  /** This is null unless the member is the group's leader. */
  #assignedAsLeader: AssignedTopics | null = null

  constructor(options: MembershipOptions) {
    this.#options = options
    this.#coordinator = options.coordinator
    this.#sessionTimeoutMs = options.sessionTimeoutMs ?? SESSION_TIMEOUT_MS
  }

  /** SyncGroup delivers the whole assignment at once, so any assignment is complete. */
  async isSettled(): Promise<boolean> {
    return this.assignment !== null
  }

  async heartbeat(owned: readonly TopicPartition[]): Promise<boolean> {
    let isMember = true
    if (this.assignment === null && owned.length === 0) {
      await this.#join()
    } else {
      isMember = await this.#coordinator.request((coordinator) => this.#sendHeartbeat(coordinator))
    }

    // The caller releases the partitions of a fenced member at once, so such a member need not wait to join either.
    const canJoinNow = this.assignment === null && (owned.length === 0 || !isMember)
    this.heartbeatIntervalMs = canJoinNow ? 0 : Math.min(HEARTBEAT_INTERVAL_MS, this.#sessionTimeoutMs / 3)
    return isMember
  }

  async leave(): Promise<void> {
    const { groupId, memberId, groupInstanceId } = this.#identity
    // A static member sends no LeaveGroup, so that its restart causes no rebalance.
    const isStatic = groupInstanceId !== null
    if (memberId === '' || isStatic) return

    const request = { groupId, memberId, members: [{ memberId, groupInstanceId, reason: null }] }
    await this.#coordinator.request(async (coordinator) => {
      const { errorCode } = await coordinator.request(leaveGroup, request)
      if (!REJOIN_ERRORS.has(errorCode)) throwIfError(errorCode)
    })
  }

  get #identity() {
    const { groupId, instanceId } = this.#options
    return { groupId, memberId: this.memberId, groupInstanceId: instanceId }
  }

  /** Drops the assignment if a rebalance is needed. Resolves to false if the member is fenced. */
  async #sendHeartbeat(coordinator: Client): Promise<boolean> {
    const { errorCode } = await coordinator.request(heartbeat, { ...this.#identity, generationId: this.epoch })

    const needsRebalance =
      mustRejoinAfter(errorCode) ||
      this.#hasSubscriptionChanged() ||
      (await this.#hasPartitionCountChanged(coordinator))
    if (needsRebalance) this.assignment = null

    // During a rebalance the member still owns its partitions, and may commit their offsets.
    return errorCode === ErrorCode.None || errorCode === ErrorCode.RebalanceInProgress
  }

  #hasSubscriptionChanged(): boolean {
    const topics = [...this.#options.topics.keys()]
    if (topics.length !== this.#joinedTopics.length) return true
    return topics.some((topic, index) => topic !== this.#joinedTopics[index])
  }

  /** The coordinator of a classic group does not watch topics, so the leader has to notice new partitions. */
  async #hasPartitionCountChanged(coordinator: Client): Promise<boolean> {
    if (this.#assignedAsLeader === null) return false

    const { topics, partitionsByTopic } = this.#assignedAsLeader
    return countPartitions(await partitionsOf(coordinator, topics)) !== countPartitions(partitionsByTopic)
  }

  /**
   * The assignment that a static leader has skipped may be older than some partitions. A coordinator of Apache Kafka,
   * or of the last release, does not notice that.
   */
  async #isKeptAssignmentOutgrown(coordinator: Client): Promise<boolean> {
    const request = { groups: [this.#options.groupId], includeAuthorizedOperations: false }
    const { errorCode, members } = (await coordinator.request(describeGroups, request)).groups[0]!
    throwIfError(errorCode)
    const counts = Array.from(this.#assignedAsLeader!.partitionsByTopic, ([topic, all]) => [topic, all.length] as const)
    return hasOutgrown(
      members.map(({ memberAssignment }) => memberAssignment),
      new Map(counts),
    )
  }

  /** Makes one attempt to join. `assignment` stays null if another one is needed. */
  async #join(): Promise<void> {
    this.isJoining = true
    const joining = this.#coordinator.request((coordinator) => this.#joinAndSync(coordinator), JOIN_TIMEOUT_MS)
    const assigned = await joining.finally(() => {
      this.isJoining = false
    })
    if (assigned === null) {
      this.assignment = null
      return
    }

    // The assignment may have other topics, for example if a static member has returned with a new subscription.
    const subscribed = assigned.filter(({ topic }) => this.#joinedTopics.includes(topic))
    this.assignment = subscribed.flatMap(({ topic, partitions }) =>
      partitions.map((partition) => ({ topic, partition })),
    )
  }

  /** Resolves to the member's partitions, or to null if it has to join again. */
  async #joinAndSync(coordinator: Client): Promise<readonly NamedPartitions[] | null> {
    this.#assignedAsLeader = null
    this.#joinedTopics = [...this.#options.topics.keys()]
    const joined = await coordinator.request(joinGroup, {
      ...this.#identity,
      sessionTimeoutMs: this.#sessionTimeoutMs,
      rebalanceTimeoutMs: this.#options.rebalanceTimeoutMs,
      protocolType: PROTOCOL_TYPE,
      protocols: ASSIGNOR_NAMES.map((name) => ({ name, metadata: encodeSubscription(this.#joinedTopics) })),
      reason: null,
    })

    // The id is taken before the error is checked, because it also comes with MEMBER_ID_REQUIRED (KIP-394).
    if (joined.errorCode === ErrorCode.UnknownMemberId) this.memberId = ''
    else if (joined.memberId) this.memberId = joined.memberId
    if (mustRejoinAfter(joined.errorCode)) return null
    this.epoch = joined.generationId

    // A static leader that returns is told to skip the assignment (KIP-814). It computes one all the same, because that
    // makes it watch for added partitions.
    const isLeader = joined.leader === joined.memberId
    const assignments = isLeader ? await this.#assignAsLeader(coordinator, joined.members) : []
    const synced = await coordinator.request(syncGroup, {
      ...this.#identity,
      generationId: this.epoch,
      protocolType: PROTOCOL_TYPE,
      protocolName: joined.protocolName,
      assignments: joined.skipAssignment ? [] : assignments,
    })
    if (mustRejoinAfter(synced.errorCode)) return null
    // A leader that joins again begins a rebalance.
    if (isLeader && joined.skipAssignment && (await this.#isKeptAssignmentOutgrown(coordinator))) return null
    return readAssignment(synced.assignment)?.assignedPartitions ?? []
  }

  /** Assigns every topic that any member subscribes to, including those that this member does not read. */
  async #assignAsLeader(coordinator: Client, members: readonly JoinGroupResponseMember[]) {
    const subscriptions = members.map(({ memberId, metadata }) => ({
      memberId,
      topics: subscribedTopicsOf(metadata) ?? [],
    }))
    const topics = new Set(subscriptions.flatMap((subscription) => subscription.topics))
    const partitionsByTopic = await partitionsOf(coordinator, topics)
    this.#assignedAsLeader = { topics, partitionsByTopic }

    const assignments = assignRanges(subscriptions, partitionsByTopic)
    return Array.from(assignments, ([memberId, partitions]) => ({ memberId, assignment: encodeAssignment(partitions) }))
  }
}

function countPartitions(partitionsByTopic: ReadonlyMap<string, readonly number[]>): number {
  let count = 0
  for (const partitions of partitionsByTopic.values()) count += partitions.length
  return count
}

/** Returns true for an error that asks for a new join, and false if there is no error. Throws any other error. */
function mustRejoinAfter(errorCode: number): boolean {
  if (REJOIN_ERRORS.has(errorCode)) return true
  throwIfError(errorCode)
  return false
}
