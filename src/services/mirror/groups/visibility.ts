// Finds out whether the source shows the mirror's user all groups that the mirror follows. ListGroups leaves out the
// others without an error, so an empty list proves nothing.

import { OPERATIONS_OMITTED, Operation } from '../../../base/model/acl.ts'
import { ErrorCode } from '../../../base/model/error-codes.ts'
import { describeCluster, describeGroups } from '../../../client/apis.ts'
import type { Client } from '../../../client/client.ts'
import type { PassContext } from '../local.ts'
import { ALL_TOPICS } from '../remarks.ts'

/** No ACL names a group with this ending, so only one for a prefix or for `*` lets the user describe it. */
const PROBE_SUFFIX = 'millrace-mirror-probe'
const BROKER_ENDPOINTS = 1

export async function checkGroupsAreVisible({ source, link, remarks }: PassContext): Promise<void> {
  const listsAll = await source.atAny(mayDescribeCluster)
  if (listsAll) return

  const request = { groups: probesFor(link.groups), includeAuthorizedOperations: false }
  const { groups } = await source.atAny((broker) => broker.request(describeGroups, request))
  if (groups.some(({ errorCode }) => errorCode === ErrorCode.GroupAuthorizationFailed))
    remarks.add(
      'gap',
      ALL_TOPICS,
      `the source may hide groups that match '${link.groups}', whose offsets then do not follow. Give the mirror's user Describe on them and on the cluster, or narrow --groups ('' for none)`,
    )
  else if (listsAll === false)
    remarks.add(
      'notice',
      ALL_TOPICS,
      "without Describe on the source's cluster, a group that is denied to the mirror's user goes unnoticed",
    )
}

/** That right lists every group. Resolves to null for a source before Apache Kafka 2.8, which does not tell. */
async function mayDescribeCluster(broker: Client): Promise<boolean | null> {
  if (!broker.serves(describeCluster)) return null
  const { errorCode, clusterAuthorizedOperations: operations } = await broker.request(describeCluster, {
    includeClusterAuthorizedOperations: true,
    endpointType: BROKER_ENDPOINTS,
    includeFencedBrokers: false,
  })
  if (errorCode !== ErrorCode.None || operations === OPERATIONS_OMITTED) return null
  return (operations & (1 << Operation.Describe)) !== 0
}

/**
 * Returns group ids such that a user who may describe them may describe all that the pattern matches. An alternative
 * that is a plain name stands for itself, and any other for its literal prefix.
 */
export function probesFor(pattern: string): string[] {
  // A bar inside brackets, or after a backslash, separates no alternatives of the whole pattern.
  if (/[([].*\||\\\|/s.test(pattern)) return [PROBE_SUFFIX]

  const probes = pattern.split('|').map((alternative) => {
    // A character before a quantifier may be missing, so it is no part of the prefix.
    const literal = /^(?:(?:[\w-]|\\[.-])(?![?*{]))*/.exec(alternative)![0]
    const name = literal.replaceAll('\\', '')
    return literal === alternative ? name : `${name}${PROBE_SUFFIX}`
  })
  return [...new Set(probes)].filter((probe) => probe !== '')
}
