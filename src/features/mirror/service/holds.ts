// Decides which retention holds of a source's topic its mirror topic still lacks. A retention hold is a feature of
// millrace: the topic config `millrace.retention.hold.groups` names groups whose unread records retention must keep, up
// to the limits in `millrace.retention.hold.bytes` and `millrace.retention.hold.ms`.
//
// Holds are merged, and not copied as other configs are. A group is added here, and never removed. This cluster may
// have holds of its own, and a consumer that has moved here must stay protected when its hold in the source is removed.
//
// Pure. config-plan.ts calls it for each topic in each pass.

import { listOf } from '../../../base/config/config-value.ts'
import type { DescribedConfig } from './describe-configs.ts'

const HOLD_GROUPS = 'millrace.retention.hold.groups'
const HOLD_LIMITS = ['millrace.retention.hold.bytes', 'millrace.retention.hold.ms']

/** Returns the configs to set on the mirror topic, so that it holds at least the records that the source's does. */
export function missingHolds(
  sourceConfigs: readonly DescribedConfig[],
  localConfigs: readonly DescribedConfig[],
): { name: string; value: string }[] {
  const sourceGroups = heldGroupsIn(sourceConfigs)
  if (sourceGroups.length === 0) return []

  const updates: { name: string; value: string }[] = []
  const localGroups = heldGroupsIn(localConfigs)
  const addedGroups = sourceGroups.filter((group) => !localGroups.includes(group))
  if (addedGroups.length > 0) updates.push({ name: HOLD_GROUPS, value: [...localGroups, ...addedGroups].join(',') })

  for (const name of HOLD_LIMITS) {
    const sourceValue = sourceConfigs.find((config) => config.name === name)?.value
    const localLimit = localConfigs.find((config) => config.name === name)
    if (!sourceValue || sourceValue === localLimit?.value) continue

    // A higher limit is always copied. A lower one protects the disk, but could cut a hold of this cluster short. So it
    // is copied only while the topic has neither a hold nor this limit of its own, as when it is being created. Both
    // limits are at least 1, so no -1 stands for "unlimited" here.
    const isHigher = Number(sourceValue) > Number(localLimit?.value)
    const isFirstHold = localGroups.length === 0 && !localLimit?.isOverride
    if (isHigher || isFirstHold) updates.push({ name, value: sourceValue })
  }
  return updates
}

/** Returns the groups for which only the mirror topic holds records, so that the operator can be told of them. */
export function localOnlyHolds(
  sourceConfigs: readonly DescribedConfig[],
  localConfigs: readonly DescribedConfig[],
): string[] {
  // A source that does not know the config, such as Apache Kafka, cannot have had a hold that is left over here.
  const doesSourceKnowHolds = sourceConfigs.some(({ name }) => name === HOLD_GROUPS)
  if (!doesSourceKnowHolds) return []

  const sourceGroups = heldGroupsIn(sourceConfigs)
  return heldGroupsIn(localConfigs).filter((group) => !sourceGroups.includes(group))
}

function heldGroupsIn(configs: readonly DescribedConfig[]): string[] {
  const value = configs.find(({ name }) => name === HOLD_GROUPS)?.value ?? ''
  return [...new Set(listOf(value))]
}
