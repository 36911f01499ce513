// Decides AlterConfigs and IncrementalAlterConfigs for topics. A topic's resulting configs are validated as a whole. An
// error leaves that topic unchanged, and does not affect the others. Pure.
import { isUnknownToKafka } from '../../../base/config/protection/own-configs.ts'
import { topicConfigs, validateTopicConfigs } from '../../../base/config/topic-configs.ts'
import { ErrorCode } from '../../../base/model/error-codes.ts'
import { isInternalTopic } from '../../../base/model/internal-topics.ts'
import type { MetadataRecord } from '../../../base/wire/generated/metadata-records.ts'
import { RESOURCE_TOPIC, type ResourceConfigs } from '../../metadata/configs.ts'
import type { ApiError, CommandOf, ConfigChange, ConfigChanges, ResultOf } from '../commands.ts'
import { validateProtecting, validateSchemasTopic } from '../deletion-protection.ts'
import { clearedBy } from '../eligible-replicas.ts'
import { Room } from '../limits/room.ts'
import type { ControllerState, Outcome } from '../state.ts'
import { refusalBy } from '../state.ts'
import { validateTopicName } from '../topic-names.ts'
import { applyChange, configRecords } from './config-changes.ts'

export function alterTopicConfigs(
  state: ControllerState,
  { topics, isWhole, validateOnly }: CommandOf<'alter-topic-configs'>,
): Outcome<ResultOf<'alter-topic-configs'>> {
  const records: MetadataRecord[] = []
  const room = new Room(state)
  const result = topics.map((topic) => ({ name: topic.name, error: alter(state, topic, isWhole, room, records) }))
  return { records: validateOnly ? [] : [...records, ...clearedBy(state, records)], result }
}

/** Adds the records of the changes, or returns the error. */
function alter(
  state: ControllerState,
  { name, changes }: ConfigChanges,
  isWhole: boolean,
  room: Room,
  records: MetadataRecord[],
): ApiError | null {
  const before: ResourceConfigs = state.image.configs.ofTopic(name) ?? new Map()
  const after = new Map(isWhole ? [...before].filter(isKeptUnlessNamed) : before)
  for (const change of changes.filter((each) => !isManagedDefault(each, before))) {
    const error = applyChange(change, after, topicConfigs.get(change.name))
    if (error !== null) return error
  }
  const error =
    validateName(name) ??
    validateConfigs(before, after) ??
    validateInternalTopic(name, after) ??
    validateSchemasTopic(name, before, after) ??
    refusalBy(state, (rules) => rules.validateConfigs?.(state.image, name, after)) ??
    validateExistence(state, name)
  if (error !== null) return error
  const changed = [...configRecords(RESOURCE_TOPIC, name, before, after)]
  const refusal = validateProtecting(state, changed) ?? room.take(changed)
  if (refusal === null) records.push(...changed)
  return refusal
}

/** A client that replaces all configs may leave these out, since they are not described as writable. */
function isKeptUnlessNamed([name]: [string, string]): boolean {
  return isUnknownToKafka(name) || !topicConfigs.has(name)
}

/** Only a command sets such a config, but a tool may write back the default that it was told. */
function isManagedDefault({ name, operation, value }: ConfigChange, before: ResourceConfigs): boolean {
  const definition = topicConfigs.get(name)
  return definition?.isManaged === true && operation === 'set' && !before.has(name) && value === definition.default
}

function validateName(name: string): ApiError | null {
  if (name === '') return { code: ErrorCode.InvalidRequest, message: 'Default topic resources are not allowed.' }
  const message = validateTopicName(name)
  return message === null ? null : { code: ErrorCode.InvalidTopicException, message }
}

function validateConfigs(before: ResourceConfigs, configs: ResourceConfigs): ApiError | null {
  // A config that another release has stored must not block other changes.
  const judged = [...configs].filter(([name, value]) => topicConfigs.has(name) || before.get(name) !== value)
  const message = validateTopicConfigs(new Map(judged))
  return message === null ? null : { code: ErrorCode.InvalidConfig, message }
}

/** An internal topic must survive a power cut, and no consumer group may hold back its retention. */
function validateInternalTopic(name: string, configs: ResourceConfigs): ApiError | null {
  if (!isInternalTopic(name)) return null
  const invalid = (why: string): ApiError => ({
    code: ErrorCode.InvalidConfig,
    message: `The internal topic '${name}' ${why}.`,
  })
  if (configs.get('millrace.durability')?.trim() === 'os') return invalid('is durable')
  return configs.get('millrace.retention.hold.groups')?.trim() ? invalid('waits for no group') : null
}

function validateExistence(state: ControllerState, name: string): ApiError | null {
  if (state.image.topics.byName(name) !== undefined) return null
  return { code: ErrorCode.UnknownTopicOrPartition, message: `The topic '${name}' does not exist.` }
}
