// Changes of ACLs and users have no validateOnly, so a dry run asks for the right that they need.

import { Operation } from '../../../base/model/acl.ts'
import { ErrorCode } from '../../../base/model/error-codes.ts'
import { BROKER_ENDPOINTS } from '../../../base/model/protocol-values.ts'
import { describeClusterApi } from '../../../base/wire/generated/60-describe-cluster.ts'
import { type Client, RefusedError, throwIfError } from '../../../client/client.ts'

/** Throws a `RefusedError` unless the user may alter the cluster. */
export async function checkMayAlter(client: Client): Promise<void> {
  const request = {
    includeClusterAuthorizedOperations: true,
    endpointType: BROKER_ENDPOINTS,
    includeFencedBrokers: false,
  }
  const { errorCode, errorMessage, clusterAuthorizedOperations } = await client.request(describeClusterApi, request)
  throwIfError(errorCode, errorMessage)
  if ((clusterAuthorizedOperations & (1 << Operation.Alter)) === 0)
    throw new RefusedError(ErrorCode.ClusterAuthorizationFailed, 'the change needs Alter on the cluster')
}
