// Decides CreatePartitions: a topic only grows. One topic's error does not affect the others. Pure.

import { ErrorCode } from '../../base/model/error-codes.ts'
import { isListedAsInternal } from '../../base/model/internal-topics.ts'
import type { MetadataRecord } from '../../base/wire/generated/metadata-records.ts'
import type { AnyMetadataRecord } from '../../base/wire/metadata-record.ts'
import type { TopicImage } from '../metadata/topics.ts'
import {
  type Assignment,
  automaticAssignment,
  isApiError,
  newPartition,
  validateManualAssignment,
} from './assignment.ts'
import type { ApiError, CommandOf, MorePartitions, ResultOf } from './commands.ts'
import { DirectoryChoice } from './directory-choice.ts'
import { Room } from './limits/room.ts'
import type { ControllerState, Outcome } from './state.ts'
import { refusalBy, whyReadOnly } from './state.ts'

export function createPartitions(
  state: ControllerState,
  { topics, validateOnly, wallMs }: CommandOf<'create-partitions'>,
): Outcome<ResultOf<'create-partitions'>> {
  const byName = new Map<string, MorePartitions | 'repeated'>()
  for (const topic of topics) byName.set(topic.name, byName.has(topic.name) ? 'repeated' : topic)
  const directories = new DirectoryChoice(state)
  const room = new Room(state)
  const result: { name: string; error: ApiError | null }[] = []
  /** A topic gets all of its new partitions at once. */
  function* changes(): Generator<readonly AnyMetadataRecord[], void> {
    let countBefore = 0
    for (const [name, topic] of byName) {
      const records: MetadataRecord[] = []
      const error =
        topic === 'repeated'
          ? repeated
          : (validateWritable(state, name) ??
            grow(state, topic, countBefore, records, directories) ??
            room.take(records))
      result.push({ name, error })
      if (error === null) countBefore += records.length
      if (validateOnly || error !== null) continue
      const { topicId, partitions } = state.image.topics.byName(name)!
      const addition = { from: partitions.length, to: partitions.length + records.length, atMs: wallMs ?? 0 }
      const rules = wallMs === undefined ? [] : (state.settings.rules ?? [])
      yield [...rules.flatMap((each) => each.additionRecords?.(state.image, topicId, addition) ?? []), ...records]
    }
  }
  return { records: changes(), result }
}

/** Returns the records of the new partitions that a feature's own command adds. */
export function addedPartitions(state: ControllerState, name: string, count: number): MetadataRecord[] | ApiError {
  const records: MetadataRecord[] = []
  const error = grow(state, { name, count, assignments: null }, 0, records, new DirectoryChoice(state))
  return error ?? new Room(state).take(records) ?? records
}

function validateWritable(state: ControllerState, name: string): ApiError | null {
  const message = whyReadOnly(state, name)
  if (message !== null) return { code: ErrorCode.PolicyViolation, message }
  return refusalBy(state, (rules) => rules.validateAddition?.(state.image, name))
}

const repeated: ApiError = { code: ErrorCode.InvalidRequest, message: 'Duplicate topic name.' }

/**
 * Adds the new partitions' records, or returns the error. `countBefore` is the number that earlier topics of the
 * request got.
 */
function grow(
  state: ControllerState,
  request: MorePartitions,
  countBefore: number,
  records: MetadataRecord[],
  directories: DirectoryChoice,
): ApiError | null {
  const topic = state.image.topics.byName(request.name)
  if (topic === undefined) {
    return {
      code: ErrorCode.UnknownTopicOrPartition,
      message: 'This server does not host this topic-partition.',
    }
  }
  // Groups and transactional ids are hashed to these partitions, and the registry needs exactly one.
  if (isListedAsInternal(request.name)) {
    return { code: ErrorCode.InvalidTopicException, message: `The partitions of ${request.name} stay as they are.` }
  }
  const existing = topic.partitions.length
  const invalid = (message: string): ApiError => ({ code: ErrorCode.InvalidPartitions, message })
  if (request.count === existing) return invalid(`Topic already has ${existing} partition(s).`)
  if (request.count < existing) {
    return invalid(
      `The topic ${request.name} currently has ${existing} partition(s); ${request.count} would not be an increase.`,
    )
  }
  if (countBefore + request.count - existing > state.settings.partitionsPerCommandMax) {
    return { code: ErrorCode.PolicyViolation, message: 'Excessively large number of partitions per request.' }
  }
  const assignment = assignmentOf(state, topic, request)
  if (isApiError(assignment)) return assignment
  for (const [index, replicas] of assignment.entries()) {
    records.push(newPartition(state, topic.topicId, existing + index, replicas, directories))
  }
  return null
}

function assignmentOf(state: ControllerState, topic: TopicImage, { count, assignments }: MorePartitions): Assignment {
  const existing = topic.partitions.length
  const added = count - existing
  // A partition that is being moved has one replica more for the time being.
  const { replicas, removingReplicas } = topic.partitions[0]!
  const replicationFactor = replicas.length - removingReplicas.length
  if (assignments === null) return automaticAssignment(state, existing, added, replicationFactor)
  if (assignments.length !== added) {
    return {
      code: ErrorCode.InvalidReplicaAssignment,
      message:
        `Attempted to add ${added} additional partition(s), ` +
        `but only ${assignments.length} assignment(s) were specified.`,
    }
  }
  for (const [index, replicas] of assignments.entries()) {
    const error = validateManualAssignment(state, existing + index, replicas, replicationFactor)
    if (error !== null) return error
  }
  return assignments
}
