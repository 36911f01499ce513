// Finds out what the ACLs hide from the user who asks for a cluster's health. Brokers filter lists silently, and a
// verdict on a part of the cluster must not pass for one on all of it.
import { Operation } from '../../../base/model/acl.ts'
import { ErrorCode } from '../../../base/model/error-codes.ts'
import type { MetadataResponseTopic } from '../../../base/wire/generated/03-metadata.ts'
import { describeLogDirsApi } from '../../../base/wire/generated/35-describe-log-dirs.ts'
import { describeTransactionsApi } from '../../../base/wire/generated/65-describe-transactions.ts'
import { listConfigResourcesApi } from '../../../base/wire/generated/74-list-config-resources.ts'
import { describeClientQuotas, describeCluster } from '../../apis.ts'
import { type Client, RefusedError, throwIfError } from '../../client.ts'
import { unknownOf } from '../../routing/brokers.ts'
import { TOPIC } from '../configs.ts'
import { topicsOf } from '../topics.ts'

const DENIALS: ReadonlySet<number> = new Set([
  ErrorCode.TopicAuthorizationFailed,
  ErrorCode.GroupAuthorizationFailed,
  ErrorCode.ClusterAuthorizationFailed,
  ErrorCode.TransactionalIdAuthorizationFailed,
])

/** Only a right to all transactional ids covers this one. */
const ANY_TRANSACTIONAL_ID = '*'

export function isDenial(code: number): boolean {
  return DENIALS.has(code)
}

/**
 * Resolves to the names of the operations that the user lacks on the cluster. Unlike trying them, this puts no denial
 * in the audit log.
 */
export async function lackingOnCluster(client: Client, needed: readonly Operation[]): Promise<string[]> {
  const request = { includeClusterAuthorizedOperations: true, endpointType: 1, includeFencedBrokers: false }
  const {
    errorCode,
    errorMessage,
    clusterAuthorizedOperations: allowed,
  } = await client.request(describeCluster, request)
  throwIfError(errorCode, errorMessage)
  return Object.entries(Operation).flatMap(([name, bit]) =>
    needed.includes(bit) && (allowed & (1 << bit)) === 0 ? name : [],
  )
}

/** Rejects with a `RefusedError` that names the operations that the user lacks. The audit log gets that denial. */
export async function requireClusterRights(client: Client, needed: readonly Operation[]): Promise<void> {
  const lacking = await lackingOnCluster(client, needed)
  if (lacking.length === 0) return
  // The broker logs only a request that it has denied itself.
  if (lacking.includes('Describe')) await client.request(describeLogDirsApi, { topics: [], onlyLoad: false })
  else await client.request(describeClientQuotas, { components: [], strict: true })
  const message = `this user may not describe the cluster: that needs ${lacking.join(' and ')} on the cluster`
  throw new RefusedError(ErrorCode.ClusterAuthorizationFailed, message)
}

/**
 * Resolves to the number of topics that exist, but that the user may not describe. Kafka before 4.1 cannot list them.
 */
export async function countHiddenTopics(client: Client, seen: readonly MetadataResponseTopic[]): Promise<number> {
  const listed = await client.request(listConfigResourcesApi, { resourceTypes: [TOPIC] }).catch(unknownOf)
  if ('unknown' in listed) return 0
  const known = new Set(seen.map(({ name }) => name))
  const others = listed.configResources.map(({ resourceName }) => resourceName).filter((name) => !known.has(name))
  // One of them may just be new.
  const described = others.length === 0 ? [] : await topicsOf(client, others)
  return described.filter(({ errorCode }) => isDenial(errorCode)).length
}

/** To a user without this right, the open transaction of a hidden id looks like one that hangs. */
export async function mayDescribeAllTransactions(client: Client): Promise<boolean> {
  const { transactionStates } = await client.request(describeTransactionsApi, {
    transactionalIds: [ANY_TRANSACTIONAL_ID],
  })
  return !transactionStates.some(({ errorCode }) => isDenial(errorCode))
}
