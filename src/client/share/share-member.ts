// A member of a share group (KIP-932): its heartbeats bring its assignment, which it shares with other members.
//
// A leader serves any member of the group, whatever is assigned to it. So this one also reads the partitions of the
// others, and no job waits for a busy or a dead member while it is idle.
import { randomBytes } from 'node:crypto'
import { isSameValue } from '../../base/lib/same-value.ts'
import { ErrorCode } from '../../base/model/error-codes.ts'
import { JOINING_EPOCH, LEAVING_EPOCH } from '../../base/model/protocol-values.ts'
import { randomUuid } from '../../base/model/uuid.ts'
import { shareGroupHeartbeatApi } from '../../base/wire/generated/76-share-group-heartbeat.ts'
import { type ShareOffset, shareOffsetsOf } from '../admin/share-groups.ts'
import { throwIfError } from '../client.ts'
import { CoordinatorConnection } from '../routing/coordinator-connection.ts'
import type { Router } from '../routing/router.ts'
import type { Topics } from '../routing/topic-leaders.ts'

/** Every member gets partitions, as soon as the group's state is initialized. */
const UNASSIGNED_MS = 250

/** Each method makes one attempt. */
export class ShareMember {
  readonly groupId: string
  readonly memberId = randomUuid(randomBytes)
  /** By topic id, the partitions of which the group has a state. Only those can be fetched. */
  readonly #partitions = new Map<string, Set<number>>()
  readonly #topics: Topics
  /** The names that the coordinator was last told. */
  #subscribed: readonly string[] = []
  readonly #coordinator: CoordinatorConnection
  #epoch = JOINING_EPOCH
  /** The last response may be lost, so the next request is a full one, which always gets the assignment. */
  #isInDoubt = true

  constructor(router: Router, groupId: string, topics: Topics) {
    this.groupId = groupId
    this.#topics = topics
    this.#coordinator = new CoordinatorConnection(groupId, router)
  }

  partitionsOf(topicId: string): Iterable<number> {
    return this.#partitions.get(topicId) ?? []
  }

  /** Resolves to the time until the next heartbeat. */
  async heartbeat(): Promise<number> {
    const names = [...this.#topics.keys()]
    // A group takes no member without topics, and a pattern may match none yet.
    if (names.length === 0 && this.#epoch === JOINING_EPOCH) return UNASSIGNED_MS
    const topics = this.#isInDoubt || !isSameValue(names, this.#subscribed) ? names : null
    this.#subscribed = names
    this.#isInDoubt = true
    const response = await this.#send(this.#epoch, topics)
    this.#epoch = response?.memberEpoch ?? JOINING_EPOCH
    this.#isInDoubt = response === null
    // The group may be deleted while it lacks this member.
    if (response === null) {
      this.#partitions.clear()
      return 0
    }
    for (const { topicId, partitions } of response.assignment?.topicPartitions ?? []) this.#add(topicId, partitions)
    if (this.#partitions.size === 0) return Math.min(response.heartbeatIntervalMs, UNASSIGNED_MS)
    await this.#findOtherPartitions()
    return response.heartbeatIntervalMs
  }

  async #findOtherPartitions(): Promise<void> {
    const topics = [...this.#topics.values()]
    if (topics.every(({ topicId, partitionCount }) => (this.#partitions.get(topicId)?.size ?? 0) >= partitionCount))
      return
    for (const { topicId, partition } of await this.offsets()) this.#add(topicId, [partition])
  }

  #add(topicId: string, partitions: readonly number[]): void {
    for (const partition of partitions) this.#partitions.getOrInsert(topicId, new Set()).add(partition)
  }

  async leave(): Promise<void> {
    if (this.#epoch !== JOINING_EPOCH) await this.#send(LEAVING_EPOCH, null)
    this.#coordinator.abandon()
  }

  offsets(): Promise<ShareOffset[]> {
    return this.#coordinator.request((coordinator) => shareOffsetsOf(coordinator, this.groupId))
  }

  /** Resolves to whether the group has settled every record of the topics. */
  async hasNoLag(): Promise<boolean> {
    const offsets = await this.offsets()
    return [...this.#topics.values()].every(
      ({ topic, partitionCount }) =>
        offsets.filter((each) => each.topic === topic && each.lag === 0).length >= partitionCount,
    )
  }

  /** Resolves to null if the member has to join again. */
  #send(memberEpoch: number, subscribedTopicNames: string[] | null) {
    const request = { groupId: this.groupId, memberId: this.memberId, memberEpoch, rackId: null, subscribedTopicNames }
    return this.#coordinator.request(async (coordinator) => {
      const response = await coordinator.request(shareGroupHeartbeatApi, request)
      const { errorCode, errorMessage } = response
      const isForgotten = errorCode === ErrorCode.UnknownMemberId || errorCode === ErrorCode.FencedMemberEpoch
      if (isForgotten && memberEpoch !== JOINING_EPOCH) return null
      throwIfError(errorCode, errorMessage)
      return response
    })
  }
}
