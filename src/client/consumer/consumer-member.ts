// A member in the consumer protocol (KIP-848). The coordinator assigns, and a rebalance stops only the partitions that move.
import { realRandom } from '../../lib/real-env.ts'
import { ErrorCode } from '../../model/error-codes.ts'
import { randomUuid } from '../../model/uuid.ts'
import { consumerGroupHeartbeatApi } from '../../wire/generated/68-consumer-group-heartbeat.ts'
import { type Client, throwIfError } from '../client.ts'
import { byTopic, type TopicPartition } from '../partitions.ts'
import type { CoordinatorConnection } from '../routing/coordinator-connection.ts'
import type { TopicLeaders } from '../routing/topic-leaders.ts'
import type { Member } from './member.ts'

/** From version 1 on the member chooses its id, so a lost response leaves no second member behind (KIP-1082). */
const HEARTBEAT = { ...consumerGroupHeartbeatApi, minVersion: 1 }
const [JOINING, LEAVING] = [0, -1]
/** A new member waits for the others to give up partitions, so its first heartbeats come sooner. */
const [EARLY_COUNT, EARLY_MS] = [30, 250]
const UNCHANGED = {
  ...{ instanceId: null, rackId: null, rebalanceTimeoutMs: -1, serverAssignor: null },
  ...{ subscribedTopicNames: null, subscribedTopicRegex: null, topicPartitions: null },
}

export class ConsumerMember implements Member {
  readonly memberId = randomUuid(realRandom.bytes)
  readonly isJoining = false
  epoch = JOINING
  target: readonly TopicPartition[] | null = null
  intervalMs = 0
  readonly #coordinator: CoordinatorConnection
  readonly #groupId: string
  readonly #topics: ReadonlyMap<string, TopicLeaders>
  readonly #rebalanceTimeoutMs: number
  #heartbeatCount = 0

  constructor(
    coordinator: CoordinatorConnection,
    groupId: string,
    topics: ReadonlyMap<string, TopicLeaders>,
    rebalanceTimeoutMs: number,
  ) {
    this.#coordinator = coordinator
    this.#groupId = groupId
    this.#topics = topics
    this.#rebalanceTimeoutMs = rebalanceTimeoutMs
  }

  /** Every request is a full one, which always gets the assignment. */
  heartbeat(owned: readonly TopicPartition[]): Promise<boolean> {
    return this.#coordinator.request(async (coordinator) => {
      const { errorCode, errorMessage, memberEpoch, heartbeatIntervalMs, assignment } = await coordinator.request(
        HEARTBEAT,
        {
          ...UNCHANGED,
          ...{ groupId: this.#groupId, memberId: this.memberId, memberEpoch: this.epoch },
          rebalanceTimeoutMs: this.#rebalanceTimeoutMs,
          subscribedTopicNames: [...this.#topics.keys()],
          topicPartitions: byTopic(owned).map(({ topic, partitions }) => ({
            topicId: this.#topics.get(topic)!.topicId,
            partitions,
          })),
        },
      )
      if (this.epoch !== JOINING && FENCED.has(errorCode)) {
        this.epoch = JOINING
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
      this.target = [...this.#topics].flatMap(([topic, { topicId }]) =>
        (byId.get(topicId) ?? []).map((partition) => ({ topic, partition })),
      )
      return true
    })
  }

  async leave(): Promise<void> {
    if (this.epoch !== JOINING) await this.#coordinator.request((at) => removeMember(at, this.#groupId, this.memberId))
  }
}

export async function removeMember(coordinator: Client, groupId: string, memberId: string): Promise<void> {
  const { errorCode } = await coordinator.request(HEARTBEAT, { ...UNCHANGED, groupId, memberId, memberEpoch: LEAVING })
  if (!FENCED.has(errorCode)) throwIfError(errorCode)
}

const FENCED: ReadonlySet<number> = new Set([
  ErrorCode.UnknownMemberId,
  ErrorCode.FencedMemberEpoch,
  ErrorCode.GroupIdNotFound,
])
