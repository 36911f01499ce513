// Decides which configs to set on a mirror topic, from the configs of its topic in the source.
//
// A mirror copies effective values, and not only the topic's overrides. A default of the source's brokers, such as
// endless retention, must still apply after a promotion. There are four exceptions:
// - Replication, durability, tiering and `millrace.*` configs stay each cluster's own (`isLocalConfig`).
// - Retention holds are merged with this cluster's (holds.ts).
// - The protection from deletion is copied, and never removed: the mirror matters most once the source is deleted.
// - A config that is unknown or invalid in this cluster is skipped, and gets a remark.
//
// Pure. topics.ts reads the configs of both clusters, calls this, and sends the result to the controller.

import { PROTECTED } from '../../../base/config/protection/deletion-protection.ts'
import { topicConfigs, validateTopicConfigs } from '../../../base/config/topic-configs.ts'
import { canonicalText } from '../../../base/config/values.ts'
import { someOf } from '../../../services/transfer/report.ts'
import { isLocalConfig } from '../model/mirror.ts'
import type { DescribedConfig } from './describe-configs.ts'
import { localOnlyHolds, missingHolds } from './holds.ts'
import type { Remarks } from './remarks.ts'

/**
 * These configs decide which records are deleted. So a mirror topic has them from its creation on, and is not promoted
 * if one of them cannot be copied.
 */
const DELETION_CONFIGS = ['cleanup.policy', 'retention.ms', 'retention.bytes']
/** The source may have these configs even if this cluster does not know them. */
const PAUSE_CONFIGS = ['remote.storage.enable', 'millrace.tier.cleanup.paused']
const SCHEMA_VALIDATION_CONFIGS = ['confluent.key.schema.validation', 'confluent.value.schema.validation']

type TopicConfigs = readonly DescribedConfig[]

interface ConfigUpdate {
  readonly name: string
  readonly value: string
}

/**
 * Returns the configs with which a mirror topic is created. The source's other defaults follow in the next pass, when
 * they can be compared with the values that the topic has here. That pass also reports what cannot be copied.
 */
export function initialConfigs(sourceConfigs: TopicConfigs): ConfigUpdate[] {
  const copied = sourceConfigs
    .filter(isCopyable)
    .filter(({ name, isOverride }) => isOverride || DELETION_CONFIGS.includes(name))

  // A mirror topic is compacted from the start, so it needs its holds from the start too.
  const holds = missingHolds(sourceConfigs, []).filter(({ name, value }) => value !== topicConfigs.get(name)!.default)

  return [...copied.map(toUpdate), ...holds.filter(isValidHere), ...missingProtection(sourceConfigs, [])]
}

/** Returns the configs to set on an existing mirror topic, and adds remarks about those that cannot be copied. */
export function changedConfigs(
  topic: string,
  sourceConfigs: TopicConfigs,
  localConfigs: TopicConfigs,
  remarks: Remarks,
): ConfigUpdate[] {
  const copyable = sourceConfigs.filter(isCopyable)
  const uncopyable = sourceConfigs.filter((config) => !copyable.includes(config))
  remarkOnSkippedConfigs(topic, uncopyable, remarks)

  const holds = missingHolds(sourceConfigs, localConfigs)
  const localOnlyGroups = localOnlyHolds(sourceConfigs, localConfigs)
  const holdError = validateTopicConfigs(new Map(holds.map(({ name, value }) => [name, value])))
  if (holdError !== null) remarks.add('gap', [topic], `${topic}: the retention hold cannot follow: ${holdError}`)
  if (localOnlyGroups.length > 0) {
    remarks.add('notice', [topic], `${topic}: only this cluster holds retention for ${someOf(localOnlyGroups)}`)
  }

  // The pause is a tiering config, so it is not copied. After a promotion, retention would delete what it protects.
  if (isRetentionPaused(sourceConfigs) && !isRetentionPaused(localConfigs)) {
    const text =
      `${topic}: its retention is paused in the source, and would not be here: check its retention, and run ` +
      '`millrace tier resume` there'
    remarks.add('gap', [topic], text)
  }

  const outdated = copyable.filter((config) => needsUpdate(config, localConfigs))
  return [...outdated.map(toUpdate), ...holds.filter(isValidHere), ...missingProtection(sourceConfigs, localConfigs)]
}

function missingProtection(sourceConfigs: TopicConfigs, localConfigs: TopicConfigs): ConfigUpdate[] {
  const isMissing = isEnabled(sourceConfigs, PROTECTED) && !isEnabled(localConfigs, PROTECTED)
  return isMissing ? [{ name: PROTECTED, value: 'true' }] : []
}

/** Returns whether the topic's brokers check produced records against the schema registry. */
export function validatesSchemas(configs: TopicConfigs): boolean {
  return SCHEMA_VALIDATION_CONFIGS.some((name) => isEnabled(configs, name))
}

function remarkOnSkippedConfigs(topic: string, uncopyable: TopicConfigs, remarks: Remarks): void {
  // The default of a config that millrace does not have is not reported, since nobody has chosen it for this topic.
  const skipped = uncopyable.filter(
    ({ name, isOverride }) => (isOverride || topicConfigs.has(name)) && !isLocalConfig(name),
  )
  if (skipped.length === 0) return

  const kind = skipped.some(({ name }) => DELETION_CONFIGS.includes(name)) ? 'problem' : 'notice'
  const list = skipped.map(({ name, value }) => `${name}=${value}`).join(', ')
  remarks.add(kind, [topic], `${topic}: these configs are unknown or invalid here, and not copied: ${list}`)
}

/** `sourceConfig` is valid here, so this cluster has its definition, and it has a value. */
function needsUpdate(sourceConfig: DescribedConfig, localConfigs: TopicConfigs): boolean {
  const localConfig = localConfigs.find(({ name }) => name === sourceConfig.name)
  if (localConfig === undefined) return false

  const { type } = topicConfigs.get(sourceConfig.name)!
  const hasOtherValue = canonicalText(sourceConfig.value!, type) !== localConfig.value
  // An override is copied even if it equals this cluster's default, because that default may change.
  const lacksOverride = sourceConfig.isOverride && !localConfig.isOverride
  return hasOtherValue || lacksOverride
}

function isCopyable(config: DescribedConfig): boolean {
  return !isLocalConfig(config.name) && isValidHere(config)
}

function isValidHere({ name, value }: Pick<DescribedConfig, 'name' | 'value'>): boolean {
  return validateTopicConfigs(new Map([[name, value]])) === null
}

/** A tiered topic that was restored from its object store has its retention paused until an operator resumes it. */
function isRetentionPaused(configs: TopicConfigs): boolean {
  return PAUSE_CONFIGS.every((name) => isEnabled(configs, name))
}

function isEnabled(configs: TopicConfigs, name: string): boolean {
  return configs.some((config) => config.name === name && config.value?.trim().toLowerCase() === 'true')
}

/** The config must be valid here, which rules out a null value. */
function toUpdate({ name, value }: DescribedConfig): ConfigUpdate {
  return { name, value: value! }
}
