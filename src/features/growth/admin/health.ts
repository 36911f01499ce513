// Lists what an operator should know of grown topics: closed partitions, refused producers, and groups that wait
// without a commit.

import type { Cluster } from '../../../client/admin/cluster.ts'
import { waitInWords } from '../../../client/admin/parent-wait.ts'
import type { Client } from '../../../client/client.ts'
import { closedInWords, describeGrowths, refusalsInWords } from './describe.ts'

const NAMED_MAX = 10
/** A group without members waits for nothing. */
const ACTIVE_STATES = ['Stable', 'Reconciling']

/** These are advice and no problems: one user's topic must not stop a rolling restart. */
export async function growthAdvice(client: Client, cluster: Cluster): Promise<string[]> {
  const all = (await describeGrowths(cluster, client, null, ACTIVE_STATES)).flatMap((growth) => [
    ...closedInWords(growth),
    ...(growth.isHidden ? growth.problems : []),
    ...refusalsInWords(growth),
    ...growth.waits
      .filter(({ offset, cut }) => offset === null && cut !== null)
      .map((wait) => `${waitInWords(wait)}. If it never will, see millrace topic grow ${wait.topic} --release`),
  ])
  if (all.length <= NAMED_MAX) return all
  return [
    ...all.slice(0, NAMED_MAX),
    `grown topics have ${all.length - NAMED_MAX} more notices: see millrace topic describe`,
  ]
}
