// Chooses the groups whose members the metrics count. Pure. A shard chooses among its groups, and the control thread
// among the choices of its shards.

import { largestOf } from '../../../base/lib/largest.ts'
import type { GroupSize } from '../../../groups/coordinator/groups/contract.ts'
import { GROUP_ID_LENGTH_MAX } from './group-lags.ts'

export interface GroupSizes {
  readonly sizes: readonly GroupSize[]
  /** The number of groups that are omitted. */
  readonly leftOut: number
}

export function largestGroups(groups: readonly GroupSize[], countMax: number): GroupSizes {
  const labelled = groups.filter(({ group }) => group.length <= GROUP_ID_LENGTH_MAX)
  const sizes = largestOf(labelled, countMax, ({ memberCount }) => memberCount)
  return { sizes, leftOut: groups.length - sizes.length }
}
