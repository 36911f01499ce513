// Describes a group together with the partitions that features keep from it.

import type { Cluster } from './cluster.ts'
import { ADMIN_FEATURES } from './features.ts'
import type { GroupDescription } from './groups.ts'
import { describeGroup } from './groups.ts'
import type { ParentWait } from './parent-wait.ts'

export interface WaitingGroup extends GroupDescription {
  /** It is absent if the group waits for nothing. */
  readonly waits?: readonly ParentWait[]
}

export async function describeWithWaits(cluster: Cluster, groupId: string): Promise<WaitingGroup> {
  const group = await describeGroup(cluster, groupId)
  const waits = (await Promise.all(ADMIN_FEATURES.map((feature) => feature.waitsOf?.(cluster, group) ?? []))).flat()
  return waits.length === 0 ? group : { ...group, waits }
}
