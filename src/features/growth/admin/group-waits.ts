// Finds what one described group waits for in the grown topics that it reads.

import type { NamedPartitions } from '../../../base/wire/generated/consumer-protocol.ts'
import type { Place } from '../../../client/admin/admin-feature.ts'
import type { Cluster } from '../../../client/admin/cluster.ts'
import { optionalConfigsOf } from '../../../client/admin/configs.ts'
import type { ParentWait } from '../../../client/admin/parent-wait.ts'
import type { Client } from '../../../client/client.ts'
import { grownTopicsAt } from './state.ts'
import { type Positions, waitsOf } from './waits.ts'

const ORDERING = 'millrace.share.ordering'

/** These parts of a group's description decide what it waits for. */
interface WaitingGroup {
  readonly group: string
  readonly protocolType: string
  readonly protocol: string
  readonly isShareGroup?: boolean
  readonly members: readonly { readonly assignment: readonly NamedPartitions[] | null }[]
}

export async function groupWaitsOf(
  cluster: Cluster,
  group: WaitingGroup,
  places: readonly Place[],
): Promise<ParentWait[]> {
  const assigned = group.members.flatMap(({ assignment }) => assignment ?? [])
  const topics = [...new Set([...places, ...assigned].map(({ topic }) => topic))]
  const grown = await cluster.callGroupCoordinator(group.group, async (broker) => {
    const found = isStreams(group) ? [] : await grownTopicsAt(broker, topics)
    return found.length > 0 && group.isShareGroup && (await isOrderedByKey(broker, group.group)) === false ? [] : found
  })

  const waits: ParentWait[] = []
  for (const each of grown) waits.push(...(await waitsOf(cluster, each, positionsOf(group, places, each.topic))))
  return waits
}

export function positionsOf(group: WaitingGroup, places: readonly Place[], topic: string): Positions {
  const known = places.filter((place) => place.topic === topic && place.offset >= 0)
  // A share group's members have its children all along. Their leaders hold the records back.
  const assigned = group.isShareGroup ? [] : group.members.flatMap(({ assignment }) => assignment ?? [])
  return {
    group: group.group,
    offsets: new Map(known.map(({ partition, offset }) => [partition, offset])),
    assigned: new Set(assigned.flatMap((each) => (each.topic === topic ? each.partitions : []))),
  }
}

export function isStreams({ protocolType, protocol }: WaitingGroup): boolean {
  return protocolType === 'streams' || protocol === 'stream'
}

/** Resolves to null if the user may not see the group's configs. */
export async function isOrderedByKey(broker: Client, group: string): Promise<boolean | null> {
  const [result] = await optionalConfigsOf(broker, [{ group }], [ORDERING])
  const value = result?.configs.find(({ name }) => name === ORDERING)?.value
  return value ? value === 'key' : null
}
