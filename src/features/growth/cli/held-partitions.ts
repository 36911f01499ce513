// Keeps `consume --group --until-end` from ending before it has read the children of a grown topic, which its group
// gets only after their parents.

import { usingCluster } from '../../../apps/cli/remote.ts'
import { describeWithWaits } from '../../../client/admin/group-waits.ts'
import { waitInWords } from '../../../client/admin/parent-wait.ts'
import { NO_TIMEOUT } from '../../../client/routing/brokers.ts'
import type { Router } from '../../../client/routing/router.ts'
import { grownTopicsAt } from '../admin/state.ts'

/**
 * Resolves to whether the group is about to get more partitions. If it is not, the user is told of those that it still
 * waits for: they depend on another member, on an open transaction, or on records beyond `--until`.
 */
export function expectsChildren(router: Router, groupId: string, topics: readonly string[]): Promise<boolean> {
  return router.atAny(0, async (broker) => {
    const grown = await grownTopicsAt(broker, topics)
    if (grown.length === 0) return false

    const { members, waits = [] } = await usingCluster(broker, NO_TIMEOUT, (cluster) =>
      describeWithWaits(cluster, groupId),
    )
    const accounted = [...members.flatMap(({ assignment }) => assignment ?? []), ...waits]
    const countOf = (topic: string) =>
      new Set(accounted.flatMap((each) => (each.topic === topic ? each.partitions : []))).size
    if (grown.some(({ topic, partitionCount }) => countOf(topic) < partitionCount)) return true

    for (const wait of waits) if (topics.includes(wait.topic)) router.notify(waitInWords(wait))
    return false
  })
}
