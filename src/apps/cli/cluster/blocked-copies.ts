// Finds the reassignments that wait because a new replica cannot reach its leader.

import { DESCRIBE_LINKS } from '../../../base/model/private-calls.ts'
import type { Cluster } from '../../../client/admin/cluster.ts'
import { callBroker } from '../../../client/admin/private-calls.ts'
import { nameOf } from '../../../client/partitions.ts'
import { shownText } from '../table.ts'
import type { FoundPartition } from './placement.ts'

/** Resolves to a line for each such link. `leaving` is the node that is being removed, if any. */
export async function findBlockedCopies(
  cluster: Cluster,
  reassigning: readonly FoundPartition[],
  leaving: number | null,
): Promise<string[]> {
  const lines: string[] = []
  await cluster.eachBroker(async (broker, id) => {
    const copied = reassigning.filter(({ replicas, inSync }) => replicas.includes(id) && !inSync.includes(id))
    const links = copied.length === 0 ? undefined : await callBroker(broker, DESCRIBE_LINKS, {})
    for (const { to, role, error } of links?.failing ?? []) {
      const blocked = copied.find(({ leader }) => leader === to)
      if (role !== 'broker' || blocked === undefined) continue
      const other = to === leaving ? `, or stop node ${to}, which loses the acks=1 records that only it has` : ''
      lines.push(
        `node ${id} cannot reach broker ${to} (${shownText(error)}) to copy ${nameOf(blocked)}: mend the link${other}`,
      )
    }
  })
  return lines.sort()
}
