// Chooses the groups whose members the metrics count. Pure. A shard chooses among its groups, and the control thread
// among the choices of its shards.

import type { GroupSize } from '../../../groups/coordinator/groups/contract.ts'
import { GROUP_ID_LENGTH_MAX } from './group-lags.ts'

export interface GroupSizes {
  readonly sizes: readonly GroupSize[]
  /** The number of groups that are omitted. */
  readonly leftOut: number
}

export function largestGroups(groups: readonly GroupSize[], countMax: number): GroupSizes {
  const sizes = groups
    .filter(({ group }) => group.length <= GROUP_ID_LENGTH_MAX)
    .sort((a, b) => b.memberCount - a.memberCount)
    .slice(0, countMax)
  return { sizes, leftOut: groups.length - sizes.length }
}
