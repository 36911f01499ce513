// OffsetCommit and OffsetDelete. The response is sent once the change is durable.

import type { Caller } from '../../../base/model/caller.ts'
import { ErrorCode } from '../../../base/model/error-codes.ts'
import { OFFSET_COMMIT_TOPIC_IDS_FROM } from '../../../base/model/protocol-values.ts'
import type { Uuid } from '../../../base/model/uuid.ts'
import type {
  OffsetCommitRequest,
  OffsetCommitRequestPartition,
  OffsetCommitResponse,
} from '../../../base/wire/generated/08-offset-commit.ts'
import type { OffsetDeleteRequest, OffsetDeleteResponse } from '../../../base/wire/generated/47-offset-delete.ts'
import { offsetsAppendError } from '../append-error.ts'
import type { RequestEvent } from '../contract.ts'
import type { Turn } from '../turn.ts'
import { ClassicGroup } from './classic/group.ts'
import type { Rebalances } from './classic/rebalance.ts'
import type { GroupMachineOptions } from './contract.ts'
import type { Committer, Group } from './group.ts'
import { offsetRecord } from './group-records.ts'
import type { Groups } from './groups.ts'
import type { CommittedOffset, OffsetWrite } from './offsets.ts'

const GROUP_ID_NOT_FOUND_FROM = 9

/** The offsets of an OffsetCommit or a TxnOffsetCommit. */
type RequestedOffsets = Pick<OffsetCommitRequest, 'topics' | 'retentionTimeMs'>

export class OffsetCommits {
  /** It is called when a client's offsets have been accepted, before they are written. */
  readonly beforeCommit: (group: Group) => void
  readonly #turn: Turn
  readonly #groups: Groups
  readonly #rebalances: Rebalances
  readonly #options: GroupMachineOptions

  constructor(
    turn: Turn,
    groups: Groups,
    rebalances: Rebalances,
    options: GroupMachineOptions,
    beforeCommit: (group: Group) => void,
  ) {
    this.beforeCommit = beforeCommit
    this.#turn = turn
    this.#groups = groups
    this.#rebalances = rebalances
    this.#options = options
  }

  onCommit(event: RequestEvent<OffsetCommitRequest, OffsetCommitResponse>): void {
    const { request } = event
    const group = this.#groupOf(request)
    const { memberId, groupInstanceId: instanceId, generationIdOrMemberEpoch: epoch } = request
    const { apiVersion } = event
    const every = this.everyOf(request, apiVersion)
    const groupError =
      group?.validateCommit({ memberId, instanceId, epoch, isTransactional: false, apiVersion, every }) ??
      missingError(epoch, apiVersion)
    const addedBytesOf = (write: OffsetWrite) => group!.offsets.addedBytesOf(write)
    const { errors, writes } = this.validateOffsets(group, groupError, request, event, addedBytesOf)
    const respond = (writeError: number): void => {
      const topics = request.topics.map(({ name, topicId, partitions }, i) => ({
        name,
        topicId,
        partitions: partitions.map(({ partitionIndex }, j) => {
          const errorCode = errors[i]![j]!
          return { partitionIndex, errorCode: errorCode === ErrorCode.None ? writeError : errorCode }
        }),
      }))
      this.#turn.respond(event.token, { topics })
    }
    if (!group || groupError !== ErrorCode.None) {
      respond(ErrorCode.None)
      return
    }
    this.#renewSession(group, request.memberId)
    if (writes.length === 0) respond(ErrorCode.None)
    else {
      this.beforeCommit(group)
      this.write(group, writes, (error) => respond(offsetsAppendError(error)))
    }
    this.#groups.forgetIfBlank(group)
  }

  /** Returns `Committer.every` for the request's partitions in known topics. */
  everyOf({ topics }: RequestedOffsets, apiVersion: number): Committer['every'] {
    return (test) =>
      topics.every(({ name, topicId, partitions }) => {
        const found = this.#topicOf(name, topicId, apiVersion)
        return (
          typeof found === 'number' ||
          partitions.every(({ partitionIndex }) => test(found.id, partitionIndex, found.name))
        )
      })
  }

  /**
   * Returns the offsets that may be written, and an error for each partition. `addedBytesOf` returns the memory that an
   * offset needs.
   */
  validateOffsets(
    group: Group | undefined,
    groupError: ErrorCode,
    { topics, retentionTimeMs }: RequestedOffsets,
    { apiVersion, caller }: { readonly apiVersion: number; readonly caller: Caller },
    addedBytesOf: (write: OffsetWrite) => number,
  ): { readonly errors: readonly (readonly ErrorCode[])[]; readonly writes: readonly OffsetWrite[] } {
    const writes: OffsetWrite[] = []
    let addedBytes = 0
    const errors = topics.map(({ name, topicId, partitions }) => {
      const found = this.#topicOf(name, topicId, apiVersion)
      return partitions.map((partition) => {
        if (typeof found === 'number') return found
        if (groupError !== ErrorCode.None) return groupError
        if ((partition.committedMetadata ?? '').length > this.#options.settings.offsetMetadataMaxBytes)
          return ErrorCode.OffsetMetadataTooLarge
        const value = this.#valueOf(partition, found.id, retentionTimeMs, caller)
        const write = { topic: found.name, partition: partition.partitionIndex, value }
        const more = addedBytesOf(write)
        if (!group!.memory.hasRoomFor(more, addedBytes + more)) return ErrorCode.CoordinatorNotAvailable
        addedBytes += Math.max(more, 0)
        writes.push(write)
        return ErrorCode.None
      })
    })
    if (writes.length === 0 || this.#mayFitBatch(group!, writes)) return { errors, writes }
    const refuse = (error: ErrorCode) => (error === ErrorCode.None ? ErrorCode.InvalidCommitOffsetSize : error)
    return { errors: errors.map((ofTopic) => ofTopic.map(refuse)), writes: [] }
  }

  /**
   * Each record repeats the group's id, so a small request can stand for gigabytes. This refuses those before they are
   * encoded. It counts too little, and leaves a close call to the log.
   */
  #mayFitBatch({ id }: Group, writes: readonly OffsetWrite[]): boolean {
    let bytes = 0
    for (const { topic, value } of writes) bytes += id.length + topic.length + (value?.metadata.length ?? 0)
    return bytes <= this.#options.settings.batchBytesMax
  }

  onDelete(event: RequestEvent<OffsetDeleteRequest, OffsetDeleteResponse>): void {
    const { request } = event
    const group = this.#groups.find(request.groupId)
    const groupError =
      request.groupId === '' ? ErrorCode.InvalidGroupId : (group?.validateOffsetDelete() ?? ErrorCode.GroupIdNotFound)
    if (!group || groupError !== ErrorCode.None) {
      this.#turn.respond(event.token, { errorCode: groupError, topics: [] })
      return
    }
    const writes: OffsetWrite[] = []
    const topics = request.topics.map(({ name, partitions }) => ({
      name,
      partitions: partitions.map(({ partitionIndex }) => {
        let errorCode: number = ErrorCode.None
        if (this.#options.topics.idOf(name) === undefined) errorCode = ErrorCode.UnknownTopicOrPartition
        else if (group.isSubscribedTo(name)) errorCode = ErrorCode.GroupSubscribedToTopic
        else if (group.offsets.has(name, partitionIndex))
          writes.push({ topic: name, partition: partitionIndex, value: null })
        return { partitionIndex, errorCode }
      }),
    }))
    const respond = (errorCode: number): void =>
      this.#turn.respond(event.token, { errorCode, topics: errorCode === 0 ? topics : [] })
    if (writes.length === 0) respond(ErrorCode.None)
    else if (!this.#mayFitBatch(group, writes)) respond(ErrorCode.InvalidCommitOffsetSize)
    else this.write(group, writes, (error) => respond(offsetsAppendError(error)))
  }

  /** Appends the writes as one batch. */
  write(group: Group, writes: readonly OffsetWrite[], settled: (error: number) => void): void {
    for (const write of writes) group.offsets.begin(write)
    const records = writes.map((write) => offsetRecord(group.id, write))
    this.#turn.append(records, (error) => {
      for (const write of writes) group.offsets.settle(write, error)
      settled(error)
      this.#groups.forgetIfBlank(group)
    })
  }

  /** A commit without a generation comes from a consumer that assigns its own partitions, and creates the group. */
  #groupOf({ groupId, generationIdOrMemberEpoch }: OffsetCommitRequest): Group | undefined {
    return generationIdOrMemberEpoch < 0 ? this.#groups.admit(groupId) : this.#groups.find(groupId)
  }

  #topicOf(name: string, id: Uuid, apiVersion: number): { name: string; id: Uuid } | ErrorCode {
    const { topics } = this.#options
    if (apiVersion >= OFFSET_COMMIT_TOPIC_IDS_FROM) {
      const foundName = topics.nameOf(id)
      return foundName === undefined ? ErrorCode.UnknownTopicId : { name: foundName, id }
    }
    const foundId = topics.idOf(name)
    return foundId === undefined ? ErrorCode.UnknownTopicOrPartition : { name, id: foundId }
  }

  #valueOf(
    partition: OffsetCommitRequestPartition,
    topicId: Uuid,
    retentionTimeMs: number,
    caller: Caller,
  ): CommittedOffset {
    const { wallMs } = this.#turn
    return {
      offset: partition.committedOffset,
      leaderEpoch: partition.committedLeaderEpoch,
      metadata: partition.committedMetadata ?? '',
      commitTimestampMs: wallMs,
      expireTimestampMs: retentionTimeMs < 0 ? -1 : wallMs + retentionTimeMs,
      isOfKafkaClient: caller.isMillrace !== true,
      topicId,
    }
  }

  /** In a classic group a commit counts as a heartbeat, except while the group waits for its assignment. */
  #renewSession(group: Group, memberId: string): void {
    if (!(group instanceof ClassicGroup)) return
    const member = group.members.get(memberId)
    if (member && group.state !== 'CompletingRebalance') this.#rebalances.renewSession(member)
  }
}

/** Without an epoch the group would have been created, if there had been memory. */
function missingError(epoch: number, apiVersion: number): ErrorCode {
  if (epoch < 0) return ErrorCode.CoordinatorNotAvailable
  return apiVersion >= GROUP_ID_NOT_FOUND_FROM ? ErrorCode.GroupIdNotFound : ErrorCode.IllegalGeneration
}
