// `millrace group history`: prints the last rebalances of a group, with their causes.
import type { Cluster } from '../../../client/admin/cluster.ts'
import { historyOf } from '../../../client/admin/groups.ts'
import { memberName, type PastRebalance, pastRebalance } from '../../../client/admin/rebalances.ts'
import type { Result } from '../remote.ts'
import { NONE, table } from '../table.ts'

export async function showHistory(cluster: Cluster, group: string): Promise<Result> {
  const rebalances = (await historyOf(cluster, group)).map(pastRebalance)
  const nameOf = (member: PastRebalance['member']) => (member === null ? NONE : memberName(member))
  const rows = rebalances.map(
    ({ startedAt, epoch, cause, member, durationMs, movedPartitions, slowestMember, reason, laterCauses }) => [
      ...[
        startedAt,
        epoch ?? 'in progress',
        cause,
        nameOf(member),
        durationMs,
        movedPartitions ?? 'unknown',
        nameOf(slowestMember),
      ],
      laterCauses === 0 ? reason : `${reason} (later causes in the broker's log: ${laterCauses})`,
    ],
  )
  const text =
    rows.length === 0
      ? 'The group has not rebalanced since its coordinator took it over.'
      : table(['STARTED', 'EPOCH', 'CAUSE', 'MEMBER', 'MS', 'MOVED', 'SLOWEST', 'REASON'], rows)
  return { json: rebalances, text, errors: [] }
}
