// TxnOffsetCommit, and the markers that end its transactions. The offsets are appended at once, and are pending until
// the marker is.
//
// The driver has already verified with the transaction coordinator that the transaction is open and includes this
// partition.

import { ErrorCode } from '../../../base/model/error-codes.ts'
import { TXN_OFFSET_COMMIT_TOPIC_IDS_FROM } from '../../../base/model/protocol-values.ts'
import type {
  TxnOffsetCommitRequest,
  TxnOffsetCommitResponse,
} from '../../../base/wire/generated/28-txn-offset-commit.ts'
import { offsetsAppendError } from '../append-error.ts'
import type { RequestEvent } from '../contract.ts'
import { type CoordinatorMemory, textBytes, VALUE_BYTES } from '../memory.ts'
import type { Turn } from '../turn.ts'
import type { GroupEffects, MarkerEvent } from './contract.ts'
import type { Committer, Group } from './group.ts'
import { offsetRecord } from './group-records.ts'
import type { Groups } from './groups.ts'
import type { OffsetCommits } from './offset-commits.ts'
import type { OffsetWrite } from './offsets.ts'

/** Topics are validated as in these versions of OffsetCommit. */
const BY_NAME_VERSION = 9
const BY_ID_VERSION = 10

export class TransactionalCommits {
  readonly #turn: Turn<GroupEffects>
  readonly #groups: Groups
  readonly #commits: OffsetCommits
  readonly #memory: CoordinatorMemory
  /**
   * The groups in which each open transaction has committed offsets, by producer id. Some may have been deleted since.
   */
  readonly #open = new Map<number, Set<string>>()

  constructor(turn: Turn<GroupEffects>, groups: Groups, commits: OffsetCommits, memory: CoordinatorMemory) {
    this.#turn = turn
    this.#groups = groups
    this.#commits = commits
    this.#memory = memory
  }

  onCommit(event: RequestEvent<TxnOffsetCommitRequest, TxnOffsetCommitResponse>): void {
    const { request } = event
    const group = request.generationId < 0 ? this.#groups.admit(request.groupId) : this.#groups.find(request.groupId)
    const version = event.apiVersion >= TXN_OFFSET_COMMIT_TOPIC_IDS_FROM ? BY_ID_VERSION : BY_NAME_VERSION
    const requested = { topics: request.topics, retentionTimeMs: -1 }
    const groupError = validateCommit(group, event, this.#commits.everyOf(requested, version))
    const addedBytesOf = (write: OffsetWrite) => group!.offsets.pendingAddedBytesOf(write)
    const sender = { apiVersion: version, caller: event.caller }
    const { errors, writes } = this.#commits.validateOffsets(group, groupError, requested, sender, addedBytesOf)
    const respond = (writeError: number): void => {
      const results = request.topics.map(({ name, topicId, partitions }, i) => ({
        name,
        topicId,
        partitions: partitions.map(({ partitionIndex }, j) => ({
          partitionIndex,
          errorCode: errors[i]![j]! === ErrorCode.None ? writeError : errors[i]![j]!,
        })),
      }))
      this.#turn.respond(event.token, { topics: results })
    }
    if (writes.length === 0) respond(ErrorCode.None)
    else this.#write(group!, writes, request, (error) => respond(offsetsAppendError(error)))
    if (group) this.#groups.forgetIfBlank(group)
  }

  /** The transaction ends once its marker is committed. Only then does the sender get its response. */
  onMarker({ token, marker }: MarkerEvent): void {
    const settled = (error: number): void => {
      if (error === ErrorCode.None) this.end(marker.producerId, marker.isCommit)
      this.#turn.respond(token, error)
    }
    this.#turn.effects.appendMarker(this.#turn.expectAppend(settled), marker)
  }

  /** Replays a transactional write. */
  load(groupId: string, write: OffsetWrite, producerId: number): void {
    this.#groups.ensure(groupId).offsets.loadPending(write, producerId)
    this.#track(producerId, groupId)
  }

  end(producerId: number, isCommit: boolean): void {
    for (const groupId of this.#open.get(producerId) ?? []) {
      this.#memory.add(-trackedBytes(groupId))
      const group = this.#groups.find(groupId)
      if (group === undefined) continue
      group.offsets.endTransaction(producerId, isCommit)
      this.#groups.forgetIfBlank(group)
    }
    this.#open.delete(producerId)
  }

  /** Appends the writes as one batch. */
  #write(
    group: Group,
    writes: readonly OffsetWrite[],
    { producerId, producerEpoch }: TxnOffsetCommitRequest,
    settled: (error: number) => void,
  ): void {
    this.#commits.beforeCommit(group)
    for (const write of writes) group.offsets.beginPending(write)
    const records = writes.map((write) => offsetRecord(group.id, write))
    const onSettled = (error: number): void => {
      for (const write of writes) group.offsets.settlePending(write, producerId, error)
      if (error === ErrorCode.None) this.#track(producerId, group.id)
      settled(error)
      this.#groups.forgetIfBlank(group)
    }
    this.#turn.append(records, onSettled, { producerId, producerEpoch })
  }

  #track(producerId: number, groupId: string): void {
    const groupIds = this.#open.get(producerId) ?? new Set()
    if (groupIds.has(groupId)) return
    this.#open.set(producerId, groupIds.add(groupId))
    this.#memory.add(trackedBytes(groupId))
  }
}

function trackedBytes(groupId: string): number {
  return VALUE_BYTES + textBytes(groupId)
}

function validateCommit(
  group: Group | undefined,
  { request, apiVersion }: RequestEvent<TxnOffsetCommitRequest>,
  every: Committer['every'],
): ErrorCode {
  const { groupId, memberId, groupInstanceId: instanceId, generationId: epoch } = request
  if (groupId === '') return ErrorCode.InvalidGroupId
  if (!group && epoch < 0) return ErrorCode.CoordinatorNotAvailable
  const error =
    group?.validateCommit({ memberId, instanceId, epoch, isTransactional: true, apiVersion, every }) ??
    ErrorCode.GroupIdNotFound
  const isNewError = error === ErrorCode.GroupIdNotFound || error === ErrorCode.StaleMemberEpoch
  return isNewError && apiVersion < TXN_OFFSET_COMMIT_TOPIC_IDS_FROM ? ErrorCode.IllegalGeneration : error
}
