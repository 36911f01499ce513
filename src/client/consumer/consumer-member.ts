// A member in the consumer protocol (KIP-848). The coordinator assigns, and a rebalance stops only the partitions that
// move.
import { groupBy } from '../../base/lib/group-by.ts'
import { realRandom } from '../../base/lib/real-env.ts'
import { ErrorCode } from '../../base/model/error-codes.ts'
import { JOINING_EPOCH, LEAVING_EPOCH, STATIC_LEAVING_EPOCH } from '../../base/model/protocol-values.ts'
import { randomUuid } from '../../base/model/uuid.ts'
import { consumerGroupHeartbeatApi } from '../../base/wire/generated/68-consumer-group-heartbeat.ts'
import { consumerGroupDescribeApi } from '../../base/wire/generated/69-consumer-group-describe.ts'
import { type Client, throwIfError } from '../client.ts'
import { ConnectionError } from '../connection.ts'
import type { Member, MemberOptions, MemberPartition } from './member.ts'

/** From version 1 on the member chooses its id, so a lost response leaves no second member behind (KIP-1082). */
const HEARTBEAT = { ...consumerGroupHeartbeatApi, minVersion: 1 }
/** A new member waits for the others to give up partitions, so its first heartbeats come sooner. */
const EARLY_COUNT = 30
const EARLY_MS = 250
const UNCHANGED = {
  instanceId: null,
  rackId: null,
  rebalanceTimeoutMs: -1,
  serverAssignor: null,
  subscribedTopicNames: null,
  subscribedTopicRegex: null,
  topicPartitions: null,
}

export class ConsumerMember implements Member {
  readonly memberId = randomUuid(realRandom.bytes)
  readonly isJoining = false
  epoch = JOINING_EPOCH
  target: readonly MemberPartition[] | null = null
  intervalMs = 0
  readonly #options: MemberOptions
  #heartbeatCount = 0

  constructor(options: MemberOptions) {
    this.#options = options
  }

  /** Every request is a full one, which always gets the assignment. */
  heartbeat(owned: readonly Required<MemberPartition>[]): Promise<boolean> {
    const { groupId, instanceId, topics, rebalanceTimeoutMs } = this.#options
    return this.#options.coordinator.request(async (coordinator) => {
      const ownedByTopic = groupBy(owned, ({ topicId }) => topicId)
      const { errorCode, errorMessage, memberEpoch, heartbeatIntervalMs, assignment } = await coordinator.request(
        HEARTBEAT,
        {
          ...UNCHANGED,
          groupId,
          instanceId,
          memberId: this.memberId,
          memberEpoch: this.epoch,
          rebalanceTimeoutMs,
          subscribedTopicNames: [...topics.keys()],
          topicPartitions: Array.from(ownedByTopic, ([topicId, all]) => ({
            topicId,
            partitions: all.map(({ partition }) => partition),
          })),
        },
      )
      // After a crash the former process has the instance id until its session ends.
      if (errorCode === ErrorCode.UnreleasedInstanceId) {
        throw new ConnectionError(`another member still has the instance id ${instanceId}`)
      }
      if (this.epoch !== JOINING_EPOCH && FENCED.has(errorCode)) {
        this.epoch = JOINING_EPOCH
        this.target = null
        this.intervalMs = this.#heartbeatCount = 0
        return false
      }
      throwIfError(errorCode, errorMessage)
      this.epoch = memberEpoch
      this.intervalMs =
        this.#heartbeatCount++ < EARLY_COUNT ? Math.min(EARLY_MS, heartbeatIntervalMs) : heartbeatIntervalMs
      if (assignment === null) return true
      const byId = new Map(assignment.topicPartitions.map(({ topicId, partitions }) => [topicId, partitions]))
      this.target = [...topics].flatMap(([topic, { topicId }]) =>
        (byId.get(topicId) ?? []).map((partition) => ({ topic, topicId, partition })),
      )
      return true
    })
  }

  /**
   * The first assignments may lack partitions that other members still have, or that the coordinator has yet to assign.
   */
  async isSettled(): Promise<boolean> {
    const { coordinator, groupId } = this.#options
    if (this.target === null) return false
    const { groupEpoch, assignmentEpoch, members } = await coordinator.request((at) => describeMembers(at, groupId))
    const own = members.find(({ memberId }) => memberId === this.memberId)
    const count = own?.targetAssignment.topicPartitions.reduce((sum, { partitions }) => sum + partitions.length, 0)
    return groupEpoch === assignmentEpoch && this.epoch === groupEpoch && this.target?.length === count
  }

  async leave(): Promise<void> {
    const { coordinator, groupId, instanceId } = this.#options
    if (this.epoch !== JOINING_EPOCH)
      await coordinator.request((at) => removeMember(at, groupId, this.memberId, instanceId))
  }
}

/** A group that does not exist has no members. */
export async function describeMembers(coordinator: Client, groupId: string) {
  const request = { groupIds: [groupId], includeAuthorizedOperations: false, onlyHistory: false, onlyForecasts: false }
  const group = (await coordinator.request(consumerGroupDescribeApi, request)).groups[0]!
  if (group.errorCode !== ErrorCode.GroupIdNotFound) throwIfError(group.errorCode)
  return group
}

export async function removeMember(
  coordinator: Client,
  groupId: string,
  memberId: string,
  instanceId: string | null = null,
): Promise<void> {
  const memberEpoch = instanceId === null ? LEAVING_EPOCH : STATIC_LEAVING_EPOCH
  const { errorCode } = await coordinator.request(HEARTBEAT, {
    ...UNCHANGED,
    groupId,
    memberId,
    instanceId,
    memberEpoch,
  })
  if (!FENCED.has(errorCode)) throwIfError(errorCode)
}

const FENCED: ReadonlySet<number> = new Set([
  ErrorCode.UnknownMemberId,
  ErrorCode.FencedMemberEpoch,
  ErrorCode.GroupIdNotFound,
])
