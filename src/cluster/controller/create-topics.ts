// Decides CreateTopics: names, partition counts, assignments and configs. One topic's error does not affect the others.
// Pure.

import { DEFAULT_REPLICAS, MIN_ISR_FALLBACK } from '../../base/config/protection/replication-defaults.ts'
import { validateTopicConfigs } from '../../base/config/topic-configs.ts'
import { withoutCase } from '../../base/lib/letter-case.ts'
import { ErrorCode } from '../../base/model/error-codes.ts'
import { METADATA_TOPIC } from '../../base/model/ids.ts'
import { isInternalTopic, isListedAsInternal } from '../../base/model/internal-topics.ts'
import type { MetadataRecord } from '../../base/wire/generated/metadata-records.ts'
import { RESOURCE_TOPIC } from '../metadata/configs.ts'
import {
  type Assignment,
  automaticAssignment,
  isApiError,
  newPartition,
  usableBrokers,
  validateManualAssignment,
} from './assignment.ts'
import { SHORT_TOPIC } from './balance/short-topics.ts'
import type { ApiError, CommandOf, CreatedTopic, NewTopic, ResultOf } from './commands.ts'
import { minIsrFallbackFor } from './configs/min-isr-fallback.ts'
import { protectionByDefault, validateProtecting } from './deletion-protection.ts'
import { DirectoryChoice } from './directory-choice.ts'
import { clearedBy } from './eligible-replicas.ts'
import { Room } from './limits/room.ts'
import type { ControllerState, Outcome } from './state.ts'
import { collisionKey, validateTopicName } from './topic-names.ts'

/** A request asks for the broker's default with this value. */
const DEFAULT = -1

export function createTopics(
  state: ControllerState,
  { topics, validateOnly }: CommandOf<'create-topics'>,
): Outcome<ResultOf<'create-topics'>> {
  const occurrences = new Map<string, number>()
  for (const { name } of topics) occurrences.set(name, (occurrences.get(name) ?? 0) + 1)
  const firstPosition = state.image.topics.partitionCount
  const directories = new DirectoryChoice(state)
  const plan: Plan = {
    records: [],
    created: new Map(),
    createdWithoutCase: new Map(),
    firstPosition,
    partitionCount: 0,
    directories,
    room: new Room(state),
  }
  const result: CreatedTopic[] = []
  /** Each topic is one part, so a topic that is visible is complete. */
  function* changes(): Generator<readonly MetadataRecord[], void> {
    for (const topic of topics) {
      const times = occurrences.get(topic.name)
      if (times === 1) result.push(createTopic(state, topic, plan))
      else if (times !== undefined) result.push(repeated(topic.name))
      // A name that the request repeats gets one response.
      if (times !== 1) occurrences.delete(topic.name)
      const records = plan.records.splice(0)
      if (!validateOnly) yield records
    }
  }
  return { records: changes(), result }
}

/** Accumulates what the earlier topics of this command have added. */
interface Plan {
  /** The records of the current topic. */
  readonly records: MetadataRecord[]
  /** Placement continues after the partitions that existed before the command. */
  readonly firstPosition: number
  /** The names of the created topics, by collision key. */
  readonly created: Map<string, string>
  readonly createdWithoutCase: Map<string, string>
  partitionCount: number
  readonly directories: DirectoryChoice
  readonly room: Room
}

function createTopic(state: ControllerState, topic: NewTopic, plan: Plan): CreatedTopic {
  const { name, topicId } = topic
  const configs = new Map(
    [...protectionByDefault(state, name), ...topic.configs].map((each) => [each.name, each.value]),
  )
  const stored = Array.from(configs, ([key, value]) => ({ name: key, value }))
  const error = validateName(state, name, plan) ?? validateConfigs(configs) ?? validateProtecting(state, stored)
  if (error !== null) return { name, error }
  const assignment = assignmentOf(state, topic, plan)
  if (isApiError(assignment)) return { name, error: assignment }

  const replicationFactor = assignment[0]!.length
  const fallback = minIsrFallbackFor(state, replicationFactor)
  if (fallback === null) configs.delete(MIN_ISR_FALLBACK)
  else configs.set(MIN_ISR_FALLBACK, fallback)
  plan.records.push({ type: 'TopicRecord', name, topicId })
  if (isShort(state, topic, replicationFactor)) {
    plan.records.push(SHORT_TOPIC.record({ topicId }, DEFAULT_REPLICAS))
    state.missingReplicas.mayBeDue = true
  }
  const configRecords = Array.from(configs, ([key, value]): MetadataRecord => {
    return { type: 'ConfigRecord', resourceType: RESOURCE_TOPIC, resourceName: name, name: key, value }
  })
  plan.records.push(...configRecords, ...clearedBy(state, configRecords))
  const leaderEpoch = Math.max(
    0,
    ...(state.settings.rules ?? []).map((rules) => rules.firstLeaderEpoch?.(configs) ?? 0),
  )
  for (const [partition, replicas] of assignment.entries()) {
    plan.records.push(
      Object.assign(newPartition(state, topicId, partition, replicas, plan.directories), { leaderEpoch }),
    )
  }
  // Groups and transactions must work in a cluster that users have filled.
  const refusal = isInternalTopic(name) ? null : plan.room.take(plan.records)
  if (refusal !== null) {
    plan.records.length = 0
    return { name, error: refusal }
  }

  plan.created.set(collisionKey(name), name)
  plan.createdWithoutCase.set(withoutCase(name), name)
  plan.partitionCount += assignment.length
  return {
    name,
    error: null,
    topicId,
    partitionCount: assignment.length,
    replicationFactor,
    configs: configs as ReadonlyMap<string, string>,
  }
}

function validateName(state: ControllerState, name: string, plan: Plan): ApiError | null {
  const message = validateTopicName(name)
  if (message !== null) return { code: ErrorCode.InvalidTopicException, message }
  if (name === METADATA_TOPIC) {
    return {
      code: ErrorCode.InvalidRequest,
      message: `Topic '${name}' is reserved for the cluster's metadata.`,
    }
  }
  if (state.image.topics.byName(name) !== undefined) {
    return { code: ErrorCode.TopicAlreadyExists, message: `Topic '${name}' already exists.` }
  }
  const existing = state.collidingTopic(name) ?? plan.created.get(collisionKey(name))
  if (existing === undefined) return state.settings.ignoresCase ? validateCase(state, name, plan) : null
  const collision = `Topic '${name}' collides with existing topic: ${existing}`
  return { code: ErrorCode.InvalidTopicException, message: collision }
}

/** The broker's own topics count even before they exist, because it could not make them later. */
function validateCase(state: ControllerState, name: string, plan: Plan): ApiError | null {
  const folded = withoutCase(name)
  const isReserved = folded !== name && (folded === METADATA_TOPIC || isInternalTopic(folded))
  const existing = isReserved ? folded : (state.topicInAnyCase(name) ?? plan.createdWithoutCase.get(folded))
  if (existing === undefined) return null
  return {
    code: ErrorCode.InvalidTopicException,
    message: `Topic '${name}' collides with the topic '${existing}', because the broker's file system ignores letter case`,
  }
}

function validateConfigs(configs: ReadonlyMap<string, string | null>): ApiError | null {
  const message = validateTopicConfigs(configs)
  return message === null ? null : { code: ErrorCode.InvalidConfig, message }
}

function assignmentOf(state: ControllerState, topic: NewTopic, plan: Plan): Assignment {
  if (topic.assignments.length > 0) return manualAssignment(state, topic)
  if (topic.replicationFactor < DEFAULT || topic.replicationFactor === 0) {
    return {
      code: ErrorCode.InvalidReplicationFactor,
      message: 'Replication factor must be larger than 0, or -1 to use the default value.',
    }
  }
  if (topic.partitionCount < DEFAULT || topic.partitionCount === 0) {
    return {
      code: ErrorCode.InvalidPartitions,
      message: 'Number of partitions was set to an invalid non-positive value.',
    }
  }
  const { partitionCountDefault, partitionsPerCommandMax } = state.settings
  const count = topic.partitionCount === DEFAULT ? partitionCountDefault : topic.partitionCount
  const factor = chosenFactor(state, topic) ?? Math.min(DEFAULT_REPLICAS, Math.max(1, usableBrokers(state).length))
  if (plan.partitionCount + count > partitionsPerCommandMax) {
    return { code: ErrorCode.PolicyViolation, message: 'Excessively large number of partitions per request.' }
  }
  return automaticAssignment(state, plan.firstPosition + plan.partitionCount, count, factor)
}

/**
 * Returns null if nobody has chosen a replication factor. The default of users' topics is not that of internal ones.
 */
function chosenFactor({ settings }: ControllerState, { name, replicationFactor }: NewTopic): number | null {
  if (replicationFactor !== DEFAULT) return replicationFactor
  return isListedAsInternal(name) ? null : settings.replicationFactorDefault
}

/** No broker can join a lone node, so its topics lack nothing. */
function isShort(state: ControllerState, topic: NewTopic, replicationFactor: number): boolean {
  const isChosen = topic.assignments.length > 0 || chosenFactor(state, topic) !== null
  return (state.settings.cluster ?? null) !== null && !isChosen && replicationFactor < DEFAULT_REPLICAS
}

function manualAssignment(state: ControllerState, topic: NewTopic): Assignment {
  const given = 'A manual partition assignment was specified, but'
  if (topic.replicationFactor !== DEFAULT) {
    return { code: ErrorCode.InvalidRequest, message: `${given} replication factor was not set to -1.` }
  }
  if (topic.partitionCount !== DEFAULT) {
    return { code: ErrorCode.InvalidRequest, message: `${given} numPartitions was not set to -1.` }
  }
  const sorted = [...topic.assignments].sort((a, b) => a.partition - b.partition)
  for (const [index, { partition, replicas }] of sorted.entries()) {
    if (partition === sorted[index - 1]?.partition) {
      const message = `Found multiple manual partition assignments for partition ${partition}`
      return { code: ErrorCode.InvalidReplicaAssignment, message }
    }
    if (partition !== index) {
      const message = 'partitions should be a consecutive 0-based integer sequence'
      return { code: ErrorCode.InvalidReplicaAssignment, message }
    }
    const error = validateManualAssignment(state, partition, replicas, sorted[0]!.replicas.length)
    if (error !== null) return error
  }
  return sorted.map(({ replicas }) => replicas)
}

function repeated(name: string): CreatedTopic {
  return { name, error: { code: ErrorCode.InvalidRequest, message: 'Duplicate topic name.' } }
}
