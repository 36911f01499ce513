// The operations that a client may perform on a resource, as a bit field of Kafka's operation numbers (KIP-430). Pure.
import { CLUSTER_NAME, OPERATIONS_OMITTED, Operation, ResourceType } from '../../base/model/acl.ts'
import { type AuthorizationContext, isClusterAllowed, silently } from './permissions.ts'

/** The operations that apply to each resource type. */
const operations: ReadonlyMap<ResourceType, readonly Operation[]> = new Map([
  [
    ResourceType.Topic,
    [
      Operation.Read,
      Operation.Write,
      Operation.Create,
      Operation.Delete,
      Operation.Alter,
      Operation.Describe,
      Operation.DescribeConfigs,
      Operation.AlterConfigs,
    ],
  ],
  [
    ResourceType.Group,
    [Operation.Read, Operation.Delete, Operation.Describe, Operation.DescribeConfigs, Operation.AlterConfigs],
  ],
  [
    ResourceType.Cluster,
    [
      Operation.Create,
      Operation.ClusterAction,
      Operation.DescribeConfigs,
      Operation.AlterConfigs,
      Operation.IdempotentWrite,
      Operation.Alter,
      Operation.Describe,
    ],
  ],
])

export function authorizedOperations(context: AuthorizationContext, type: ResourceType, name: string): number {
  const { authorizer, caller } = silently(context)
  let bits = 0
  for (const operation of operations.get(type)!) {
    if (authorizer.allows(caller, operation, type, name)) bits |= 1 << operation
  }
  return bits
}

/** The cluster_authorized_operations of a Metadata or DescribeCluster response. */
export function clusterOperations(
  request: { includeClusterAuthorizedOperations: boolean },
  context: AuthorizationContext,
): number {
  if (!request.includeClusterAuthorizedOperations) return OPERATIONS_OMITTED
  if (!isClusterAllowed(silently(context), Operation.Describe)) return 0
  return authorizedOperations(context, ResourceType.Cluster, CLUSTER_NAME)
}
