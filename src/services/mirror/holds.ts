// Decides which of a source's retention holds a mirror topic still lacks. Pure.
//
// Holds only grow here. This cluster may have its own, and a consumer that has moved must stay protected when its hold
// is cleared up in the old cluster.

import { listOf } from '../../base/config/config-value.ts'

const GROUPS = 'millrace.retention.hold.groups'
const LIMITS = ['millrace.retention.hold.bytes', 'millrace.retention.hold.ms']

export interface DescribedConfig {
  readonly name: string
  readonly value: string | null
  /** The value is set on the topic, and is no default. */
  readonly isOwn: boolean
}

/** Returns the configs to set, so that the topic holds at least what the source does. */
export function missingHolds(theirs: readonly DescribedConfig[], ours: readonly DescribedConfig[]) {
  const wanted = groupsIn(theirs)
  if (wanted.length === 0) return []

  const present = groupsIn(ours)
  const added = wanted.filter((group) => !present.includes(group))
  const configs = added.length > 0 ? [{ name: GROUPS, value: [...present, ...added].join(',') }] : []

  for (const name of LIMITS) {
    const there = theirs.find((each) => each.name === name)
    const here = ours.find((each) => each.name === name)
    if (!there?.value || there.value === here?.value) continue
    // A lower limit protects the disk. It is taken over only while it cannot cut a hold of this cluster short.
    const isFirstHold = present.length === 0 && !here?.isOwn
    if (isFirstHold || Number(there.value) > Number(here?.value)) configs.push({ name, value: there.value })
  }
  return configs
}

/** Returns the groups that only this cluster holds records for. A source that has no holds at all is not compared. */
export function surplusHolds(theirs: readonly DescribedConfig[], ours: readonly DescribedConfig[]): string[] {
  if (!theirs.some(({ name }) => name === GROUPS)) return []
  const wanted = groupsIn(theirs)
  return groupsIn(ours).filter((group) => !wanted.includes(group))
}

function groupsIn(configs: readonly DescribedConfig[]): string[] {
  return [...new Set(listOf(configs.find(({ name }) => name === GROUPS)?.value ?? ''))]
}
