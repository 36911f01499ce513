// OffsetFetch returns a group's durable committed offsets. With `requireStable` (KIP-447) it first waits for the
// appends in flight.

import { ErrorCode } from '../../../base/model/error-codes.ts'
import { OFFSET_FETCH_TOPIC_IDS_FROM } from '../../../base/model/protocol-values.ts'
import { type Uuid, ZERO_UUID } from '../../../base/model/uuid.ts'
import type {
  OffsetFetchRequest,
  OffsetFetchResponse,
  OffsetFetchResponsePartitions,
  OffsetFetchResponseTopics,
} from '../../../base/wire/generated/09-offset-fetch.ts'
import type { RequestEvent } from '../contract.ts'
import type { Turn } from '../turn.ts'
import type { CommittedPosition, GroupTopics } from './contract.ts'
import type { Group } from './group.ts'
import type { Groups } from './groups.ts'
import type { CommittedOffset } from './offsets.ts'
import type { GroupPolicy } from './policy.ts'

const GROUPS_FROM = 8
/**
 * The limit for one response, in which each offset is an object until it is encoded. Kafka's largest clusters have
 * fewer partitions.
 */
const OFFSETS_MAX = 250_000

type FetchEvent = RequestEvent<OffsetFetchRequest, OffsetFetchResponse>

interface RequestedTopic {
  readonly name: string
  readonly topicId?: Uuid
  readonly partitionIndexes: readonly number[]
}

export class OffsetFetches {
  readonly #turn: Turn
  readonly #groups: Groups
  readonly #topics: GroupTopics
  readonly #policy: GroupPolicy

  constructor(turn: Turn, groups: Groups, topics: GroupTopics, policy: GroupPolicy) {
    this.#policy = policy
    this.#turn = turn
    this.#groups = groups
    this.#topics = topics
  }

  onRequest(event: FetchEvent): void {
    const { request } = event
    if (requestedCount(request) > OFFSETS_MAX) this.#reject(event, ErrorCode.InvalidRequest)
    else if (request.requireStable) this.#turn.whenSettled(() => this.#respond(event))
    else this.#respond(event)
  }

  /** Yields every group's offsets in existing topics. */
  *positions(wallMs: number, groups: Iterable<Group> = this.#groups.all()): Generator<CommittedPosition> {
    for (const group of groups) {
      for (const topic of group.offsets.topics()) {
        const topicId = this.#topics.idOf(topic)
        if (topicId === undefined) continue
        for (const [partition, value] of group.offsets.durableOf(topic)) {
          if (!belongs(value, topicId)) continue
          const recordsPerSecond = group.offsets.recordsPerSecond(topic, partition, wallMs)
          yield { group: group.id, topic, partition, committedOffset: value.offset, recordsPerSecond }
        }
      }
    }
  }

  #respond({ token, apiVersion, request }: FetchEvent): void {
    const base = { topics: [], errorCode: ErrorCode.None, groups: [] }
    if (apiVersion < GROUPS_FROM) {
      const topics = this.#lookUp(request.groupId, request.topics, apiVersion, request.requireStable)
      this.#turn.respond(token, { ...base, topics })
      return
    }
    const groups = request.groups.map(({ groupId, memberId, memberEpoch, topics }) => {
      const errorCode = this.#groups.find(groupId)?.validateFetch(memberId, memberEpoch) ?? ErrorCode.None
      return {
        groupId,
        errorCode,
        topics: errorCode === ErrorCode.None ? this.#lookUp(groupId, topics, apiVersion, request.requireStable) : [],
      }
    })
    this.#turn.respond(token, { ...base, groups })
  }

  #reject({ token, request }: FetchEvent, errorCode: number): void {
    const rejected = request.groups.map(({ groupId }) => ({ groupId, topics: [], errorCode }))
    this.#turn.respond(token, { topics: [], errorCode, groups: rejected })
  }

  /** With `isStable`, an offset that an open transaction may still change is returned as UNSTABLE_OFFSET_COMMIT. */
  #lookUp(
    groupId: string,
    requested: readonly RequestedTopic[] | null,
    apiVersion: number,
    isStable: boolean,
  ): OffsetFetchResponseTopics[] {
    const group = this.#groups.find(groupId)
    const byId = apiVersion >= OFFSET_FETCH_TOPIC_IDS_FROM
    if (requested === null) return group ? this.#all(group, byId, isStable) : []
    return requested.map(({ name, topicId, partitionIndexes }) => {
      const known = byId ? this.#topics.nameOf(topicId!) : name
      const errorCode = known === undefined ? ErrorCode.UnknownTopicId : ErrorCode.None
      const currentId = byId ? topicId : this.#topics.idOf(name)
      const starts =
        group && known && currentId ? this.#policy.startsIn(group, known, currentId, partitionIndexes) : null
      const partitions = partitionIndexes.map((index) => {
        if (isStable && known !== undefined && group?.offsets.isPending(known, index)) return unstable(index)
        const stored = known === undefined ? null : group?.offsets.durable(known, index)
        const value = stored ?? starts?.get(index)
        return partitionResult(index, value && belongs(value, currentId) ? value : null, errorCode)
      })
      return { name, topicId: topicId ?? ZERO_UUID, partitions }
    })
  }

  #all(group: Group, byId: boolean, isStable: boolean): OffsetFetchResponseTopics[] {
    const topics: OffsetFetchResponseTopics[] = []
    for (const name of group.offsets.topics()) {
      const topicId = this.#topics.idOf(name)
      if (byId && topicId === undefined) continue
      const partitions: OffsetFetchResponsePartitions[] = []
      for (const [index, value] of group.offsets.durableOf(name)) {
        if (isStable && group.offsets.isPending(name, index)) partitions.push(unstable(index))
        else if (belongs(value, topicId)) partitions.push(partitionResult(index, value, ErrorCode.None))
      }
      if (partitions.length > 0) topics.push({ name, topicId: topicId ?? ZERO_UUID, partitions })
    }
    return topics
  }
}

function requestedCount({ topics, groups }: OffsetFetchRequest): number {
  const sum = (requested: readonly RequestedTopic[] | null) =>
    (requested ?? []).reduce((count, { partitionIndexes }) => count + partitionIndexes.length, 0)
  return groups.reduce((count, group) => count + sum(group.topics), sum(topics))
}

/**
 * Returns whether the offset was committed for the topic that has the name now. If no topic has it, the offset is
 * assumed to belong.
 */
function belongs(value: CommittedOffset, currentId: Uuid | undefined): boolean {
  return currentId === undefined || value.topicId === ZERO_UUID || value.topicId === currentId
}

function unstable(partitionIndex: number): OffsetFetchResponsePartitions {
  return partitionResult(partitionIndex, null, ErrorCode.UnstableOffsetCommit)
}

function partitionResult(
  partitionIndex: number,
  value: CommittedOffset | null,
  errorCode: number,
): OffsetFetchResponsePartitions {
  return {
    partitionIndex,
    committedOffset: value?.offset ?? -1,
    committedLeaderEpoch: value?.leaderEpoch ?? -1,
    metadata: value?.metadata ?? '',
    errorCode,
  }
}
