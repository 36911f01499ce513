// AlterShareGroupOffsets, DeleteShareGroupOffsets and the deletion of a share group's state for DeleteGroups. Each
// needs an empty group, and no member can join until it is done. The handlers have left out the topics that the caller
// may not read.
import { ErrorCode } from '../../../../base/model/error-codes.ts'
import { ZERO_UUID } from '../../../../base/model/uuid.ts'
import type {
  AlterShareGroupOffsetsRequest,
  AlterShareGroupOffsetsResponse,
} from '../../../../base/wire/generated/91-alter-share-group-offsets.ts'
import type {
  DeleteShareGroupOffsetsRequest,
  DeleteShareGroupOffsetsResponse,
} from '../../../../base/wire/generated/92-delete-share-group-offsets.ts'
import type { RequestEvent } from '../../contract.ts'
import type { Settled } from '../../turn.ts'
import { Change } from '../change.ts'
import { each, has, type Partition, partitionsOf } from '../modern/partitions.ts'
import { BEING_DELETED, notFound, type Rejection, writeRejection } from '../modern/rejections.ts'
import { ShareGroup } from './group.ts'
import type { Outcome, ShareParts, StateChanges } from './state-changes.ts'

const NOT_EMPTY: Rejection = { code: ErrorCode.NonEmptyGroup, message: 'The group is not empty.' }
const UNKNOWN_PARTITION = {
  errorCode: ErrorCode.UnknownTopicOrPartition,
  errorMessage: 'This server does not host this topic-partition.',
}
const NOTHING_TO_DELETE = { ...UNKNOWN_PARTITION, errorMessage: 'There is no offset information to delete.' }

export class OffsetChanges {
  readonly #parts: ShareParts
  readonly #stateChanges: StateChanges

  constructor(parts: ShareParts, stateChanges: StateChanges) {
    this.#parts = parts
    this.#stateChanges = stateChanges
  }

  /** It creates the group if the id is unused, unless none of the partitions exists. */
  onAlter({ token, request }: RequestEvent<AlterShareGroupOffsetsRequest, AlterShareGroupOffsetsResponse>): void {
    const { turn, groups, membership, options } = this.#parts
    const reject = (rejection: Rejection) => turn.respond(token, offsetsFailure(rejection))
    const change = new Change()
    const found = membership.admit(groups, request.groupId, change)
    this.#whileEmpty(found, reject, (group, done) => {
      const shapes = request.topics.map(({ topicName }) => options.topics.shapeOf(topicName))
      const starts = partitionsOf(
        request.topics.flatMap(({ partitions }, i) =>
          partitions
            .filter(({ partitionIndex }) => partitionIndex >= 0 && partitionIndex < (shapes[i]?.partitionCount ?? 0))
            .map(({ partitionIndex, startOffset }): Partition => [shapes[i]!.id, partitionIndex, startOffset]),
        ),
      )
      const respond: Outcome = (error, failed) => {
        const responses = request.topics.map(({ topicName, partitions }, i) => {
          const topicId = shapes[i]?.id ?? ZERO_UUID
          const resultOf = (index: number) =>
            has(starts, topicId, index) ? resultWith(failed.get(topicId)?.get(index)) : UNKNOWN_PARTITION
          return {
            topicName,
            topicId,
            partitions: partitions.map(({ partitionIndex }) => ({ partitionIndex, ...resultOf(partitionIndex) })),
          }
        })
        if (error !== ErrorCode.None) reject(writeRejection(error))
        else turn.respond(token, { ...resultWith(), responses })
        done()
      }
      if (starts.size === 0) {
        change.undo()
        return respond(ErrorCode.None, starts)
      }
      // The higher state epoch fences a partition leader that still has the old state.
      const edit = membership.edit(group, change)
      edit.raiseEpoch()
      this.#stateChanges.initialize(edit, starts, respond)
    })
  }

  onDelete({ token, request }: RequestEvent<DeleteShareGroupOffsetsRequest, DeleteShareGroupOffsetsResponse>): void {
    const { turn, groups, options } = this.#parts
    const reject = (rejection: Rejection) => turn.respond(token, offsetsFailure(rejection))
    const found = groups.findShare(request.groupId) ?? notFound(groups, request.groupId, 'share')
    this.#whileEmpty(found, reject, (group, done) => {
      const ids = request.topics.map(({ topicName }) => options.topics.idOf(topicName))
      const deleted = new Set(ids.flatMap((id) => (id !== undefined && group.stateTopics.names.has(id) ? [id] : [])))
      this.#stateChanges.delete(group, deleted, (error, failed) => {
        const responses = request.topics.map(({ topicName }, i) => {
          const topicId = ids[i]
          if (topicId !== undefined && deleted.has(topicId))
            return { topicName, topicId, ...resultWith(failed.get(topicId)?.values().next().value) }
          return { topicName, topicId: ZERO_UUID, ...(topicId === undefined ? UNKNOWN_PARTITION : NOTHING_TO_DELETE) }
        })
        if (error !== ErrorCode.None) reject(writeRejection(error))
        else turn.respond(token, { ...resultWith(), responses })
        done()
      })
    })
  }

  /** Deletes all state of the group. It is still empty when `settled` is called. */
  deleteAll(group: ShareGroup, settled: Settled): void {
    this.#whileEmpty(
      group,
      ({ code }) => settled(code),
      (_, done) =>
        this.#stateChanges.delete(group, new Set(group.stateTopics.names.keys()), (error, failed) => {
          settled(error || (each(failed).next().value?.[2] ?? ErrorCode.None))
          done()
        }),
    )
  }

  #whileEmpty(
    group: ShareGroup | Rejection,
    reject: (rejection: Rejection) => void,
    run: (group: ShareGroup, done: () => void) => void,
  ): void {
    if (!(group instanceof ShareGroup)) reject(group)
    else if (group.members.size > 0) reject(NOT_EMPTY)
    else {
      this.#stateChanges.enqueue(group, (done) => {
        const isDeleted = this.#parts.groups.find(group.id) !== group
        if (isDeleted || group.members.size > 0) {
          reject(isDeleted ? BEING_DELETED : NOT_EMPTY)
          return done()
        }
        group.mustStayEmpty = true
        run(group, () => {
          group.mustStayEmpty = false
          done()
        })
      })
    }
  }
}

function resultWith(errorCode: number = ErrorCode.None) {
  return { errorCode, errorMessage: null }
}

export function offsetsFailure({ code, message }: Rejection) {
  return { errorCode: code, errorMessage: message, responses: [] }
}
