// Checks that the mirror's user may see all groups of the source that the mirror's `--groups` pattern matches.
//
// ListGroups leaves out, without an error, the groups that a user may not describe. So the listing cannot show that a
// group is hidden, and a promotion would leave that group's offsets behind in silence. This file tests the user's
// rights instead:
// 1. A user with Describe on the cluster is shown every group, and nothing more needs checking.
// 2. Otherwise it describes probes, which are group ids derived from the pattern. A broker checks the right before it
//    looks the group up, so a probe need not exist. If one is denied, real groups may be hidden too.
// Reading the source's ACLs instead would itself need Describe on the cluster.
//
// Thread: the mirror's. ../source-sync.ts calls it in every pass, before it reads the groups.

import { OPERATIONS_OMITTED, Operation } from '../../../../base/model/acl.ts'
import { ErrorCode } from '../../../../base/model/error-codes.ts'
import { BROKER_ENDPOINTS } from '../../../../base/model/protocol-values.ts'
import { describeCluster, describeGroups } from '../../../../client/apis.ts'
import type { Client } from '../../../../client/client.ts'
import type { PassContext } from '../pass-context.ts'
import { ALL_TOPICS } from '../remarks.ts'

/** No literal ACL will name a group with this ending. So only an ACL on a prefix or on `*` allows such a probe. */
const PROBE_SUFFIX = 'millrace-mirror-probe'
/** Matches a pattern in which some `|` may not separate whole alternatives: it follows a bracket, or is escaped. */
const NESTED_OR_ESCAPED_BAR = /[([].*\||\\\|/s
/**
 * Matches the literal start of a pattern: word characters, dashes, and escaped dots or dashes. It ends before a
 * character that has a quantifier such as `?`, because a matching name may lack that character.
 */
const LITERAL_PREFIX = /^(?:(?:[\w-]|\\[.-])(?![?*{]))*/

/** Adds a remark of the kind `gap`, which refuses every promotion, if the source may hide groups. */
export async function checkGroupsAreVisible({ source, link, remarks }: PassContext): Promise<void> {
  const hasClusterRight = await source.callAnyBroker(mayDescribeCluster)
  if (hasClusterRight) return

  const request = { groups: probesFor(link.groups), includeAuthorizedOperations: false }
  const { groups } = await source.callAnyBroker((broker) => broker.request(describeGroups, request))
  const isProbeDenied = groups.some(({ errorCode }) => errorCode === ErrorCode.GroupAuthorizationFailed)

  if (isProbeDenied) {
    const text =
      `the source may hide groups that match '${link.groups}', whose offsets then do not follow. ` +
      "Give the mirror's user Describe on them and on the cluster, or narrow --groups ('' for none)"
    remarks.add('gap', ALL_TOPICS, text)
  } else if (hasClusterRight === false) {
    // The probes show that an Allow covers the pattern, but they cannot find a Deny on a single group.
    const text = "without Describe on the source's cluster, a group that is denied to the mirror's user goes unnoticed"
    remarks.add('notice', ALL_TOPICS, text)
  }
}

/** Resolves to null if the source does not tell the user's rights, as before Apache Kafka 2.8. */
async function mayDescribeCluster(broker: Client): Promise<boolean | null> {
  if (!broker.serves(describeCluster)) return null

  const { errorCode, clusterAuthorizedOperations } = await broker.request(describeCluster, {
    includeClusterAuthorizedOperations: true,
    endpointType: BROKER_ENDPOINTS,
    includeFencedBrokers: false,
  })
  if (errorCode !== ErrorCode.None || clusterAuthorizedOperations === OPERATIONS_OMITTED) return null

  const describeBit = 1 << Operation.Describe
  return (clusterAuthorizedOperations & describeBit) !== 0
}

/**
 * Returns group ids such that Allow ACLs that cover them also cover every id that the pattern matches.
 *
 * Each alternative of the pattern gives one. A plain name is its own probe, and any other alternative gives its literal
 * prefix followed by `PROBE_SUFFIX`. For example, `billing|shop-.*` gives `billing` and `shop-millrace-mirror-probe`.
 */
export function probesFor(pattern: string): string[] {
  // Such a pattern cannot be split without parsing it. The probe with an empty prefix needs an ACL on all groups.
  if (NESTED_OR_ESCAPED_BAR.test(pattern)) return [PROBE_SUFFIX]

  const probes = pattern.split('|').map((alternative) => {
    // The expression also matches the empty string, so there is always a match.
    const escapedPrefix = LITERAL_PREFIX.exec(alternative)![0]
    const prefix = escapedPrefix.replaceAll('\\', '')
    const isPlainName = escapedPrefix === alternative
    return isPlainName ? prefix : `${prefix}${PROBE_SUFFIX}`
  })
  return [...new Set(probes)].filter((probe) => probe !== '')
}
