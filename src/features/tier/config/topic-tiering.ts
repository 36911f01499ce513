// The rules between the configs of a tiered topic. Pure.

import { isTrue } from '../../../base/config/config-value.ts'

type Configs = ReadonlyMap<string, string | null>

export const TIERED = 'remote.storage.enable'
export const TIER_FOLDER = 'millrace.tier.folder'
export const TIER_FIRST_EPOCH = 'millrace.tier.first.epoch'
export const TIER_PAUSED = 'millrace.tier.cleanup.paused'
/** A restore sets these. */
export const RESTORE_CONFIGS: readonly string[] = [TIER_FOLDER, TIER_FIRST_EPOCH, TIER_PAUSED]
/** A local retention with this value is the total one. */
export const AS_TOTAL = -2

/** A folder's name has at most this much of its topic's name, so that it fits a file name of 255 bytes with the id. */
export const TOPIC_PREFIX_LENGTH = 200

export function defaultFolder(topic: string, topicId: string): string {
  return `${topic.slice(0, TOPIC_PREFIX_LENGTH)}-${topicId}`
}

export function validateTiering(configs: Configs): string | null {
  if (!isTrue(configs, TIERED)) return null
  for (const name of ['retention.bytes', 'retention.ms']) {
    const local = Number(configs.get(`local.${name}`) ?? AS_TOTAL)
    const total = Number(configs.get(name) ?? -1)
    if (local === AS_TOTAL || local === total) continue
    if (isTrue(configs, 'remote.log.copy.disable'))
      return `With remote.log.copy.disable=true, local.${name} must be -2 or equal to ${name}.`
    if (total >= 0 && (local < 0 || local > total)) return `local.${name}=${local} must not exceed ${name}=${total}.`
  }
  return null
}

export function validateTieringChange(before: Configs, after: Configs): string | null {
  const fixed = [TIER_FOLDER, TIER_FIRST_EPOCH].find((name) => before.get(name) !== after.get(name))
  if (fixed !== undefined) return `${fixed} is set by a restore, and cannot change.`
  if (!isTrue(before, TIERED) || isTrue(after, TIERED) || isTrue(after, 'remote.log.delete.on.disable')) return null
  return 'Switching tiered storage off deletes the records in the tier, so it needs remote.log.delete.on.disable=true. To keep them and upload no more, set remote.log.copy.disable=true.'
}
