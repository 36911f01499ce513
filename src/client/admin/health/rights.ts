// Finds out which rights the user has on the cluster.
import { Operation } from '../../../base/model/acl.ts'
import { ErrorCode } from '../../../base/model/error-codes.ts'
import { describeLogDirsApi } from '../../../base/wire/generated/35-describe-log-dirs.ts'
import { describeClientQuotas, describeCluster } from '../../apis.ts'
import { type Client, RefusedError, throwIfError } from '../../client.ts'

const DENIALS: ReadonlySet<number> = new Set([
  ErrorCode.TopicAuthorizationFailed,
  ErrorCode.GroupAuthorizationFailed,
  ErrorCode.ClusterAuthorizationFailed,
  ErrorCode.TransactionalIdAuthorizationFailed,
])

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
