// Changes of ACLs and users have no validateOnly, so a dry run asks for the right that they need.
import { type Client, RefusedError, throwIfError } from '../../client/client.ts'
import { Operation } from '../../model/acl.ts'
import { ErrorCode } from '../../model/error-codes.ts'
import { describeClusterApi } from '../../wire/generated/60-describe-cluster.ts'

const BROKERS = 1

/** Throws a `RefusedError` unless the user may alter the cluster. */
export async function checkMayAlter(client: Client): Promise<void> {
  const request = { includeClusterAuthorizedOperations: true, endpointType: BROKERS, includeFencedBrokers: false }
  const { errorCode, errorMessage, clusterAuthorizedOperations } = await client.request(describeClusterApi, request)
  throwIfError(errorCode, errorMessage)
  if ((clusterAuthorizedOperations & (1 << Operation.Alter)) === 0)
    throw new RefusedError(ErrorCode.ClusterAuthorizationFailed, 'the change needs Alter on the cluster')
}
