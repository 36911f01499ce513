// Authorization of single resources, for a handler and its request's caller. Pure.

import { CLUSTER_NAME, Operation, ResourceType } from '../../base/model/acl.ts'
import { isShardClientId } from '../../base/model/caller.ts'
import { ErrorCode } from '../../base/model/error-codes.ts'
import type { ApiError } from '../../cluster/controller/commands.ts'
import {
  RESOURCE_BROKER,
  RESOURCE_BROKER_LOGGER,
  RESOURCE_CLIENT_METRICS,
  RESOURCE_GROUP,
  RESOURCE_TOPIC,
} from '../../cluster/metadata/configs.ts'
import { allowAll } from '../../cluster/security/authorizer.ts'
import type { RequestContext } from './define-api.ts'

export type AuthorizationContext = Pick<RequestContext, 'authorizer' | 'caller'>

export const topicDenied: ApiError = {
  code: ErrorCode.TopicAuthorizationFailed,
  message: 'Topic authorization failed.',
}
export const groupDenied: ApiError = {
  code: ErrorCode.GroupAuthorizationFailed,
  message: 'Group authorization failed.',
}
export const clusterDenied: ApiError = {
  code: ErrorCode.ClusterAuthorizationFailed,
  message: 'Cluster authorization failed.',
}
export const transactionalIdDenied: ApiError = {
  code: ErrorCode.TransactionalIdAuthorizationFailed,
  message: 'Transactional Id authorization failed.',
}

/** The same rights without the audit log, for checks that only filter a list or that have an alternative. */
export function silently({ authorizer, caller }: AuthorizationContext): AuthorizationContext {
  return { authorizer: authorizer.silent ?? authorizer, caller }
}

/**
 * A right on the cluster that replaces the rights on single resources. Only its use is logged, and its absence is not.
 */
export function hasClusterWide(context: AuthorizationContext, operation: Operation): boolean {
  return isClusterAllowed(silently(context), operation) && isClusterAllowed(context, operation)
}

/**
 * Shards ask other brokers for the offsets of topics and groups, for which ClusterAction is enough. The client id only
 * keeps Kafka's checks for every other client with that right.
 */
export function withNodeRights<Context extends AuthorizationContext>(context: Context): Context {
  const isNode = isShardClientId(context.caller.clientId) && hasClusterWide(context, Operation.ClusterAction)
  return isNode ? { ...context, authorizer: allowAll } : context
}

export function isTopicAllowed(
  { authorizer, caller }: AuthorizationContext,
  operation: Operation,
  name: string,
): boolean {
  return authorizer.allows(caller, operation, ResourceType.Topic, name)
}

export function isGroupAllowed(
  { authorizer, caller }: AuthorizationContext,
  operation: Operation,
  groupId: string,
): boolean {
  return authorizer.allows(caller, operation, ResourceType.Group, groupId)
}

export function isClusterAllowed({ authorizer, caller }: AuthorizationContext, operation: Operation): boolean {
  return authorizer.allows(caller, operation, ResourceType.Cluster, CLUSTER_NAME)
}

export function isTransactionalIdAllowed(
  { authorizer, caller }: AuthorizationContext,
  operation: Operation,
  id: string,
): boolean {
  return authorizer.allows(caller, operation, ResourceType.TransactionalId, id)
}

/** Splits the items into those that are authorized and those that are not. */
export function divide<Item>(
  items: readonly Item[],
  isAllowed: (item: Item) => boolean,
): { allowed: Item[]; denied: Item[] } {
  const allowed: Item[] = []
  const denied: Item[] = []
  for (const item of items) (isAllowed(item) ? allowed : denied).push(item)
  return { allowed, denied }
}

/**
 * Returns the authorization error for a resource's configs, or null. Resource types without configs are rejected
 * elsewhere.
 */
export function authorizeConfigs(
  context: AuthorizationContext,
  operation: Operation,
  resourceType: number,
  resourceName: string,
): ApiError | null {
  switch (resourceType) {
    case RESOURCE_TOPIC:
      return isTopicAllowed(context, operation, resourceName) ? null : topicDenied
    case RESOURCE_GROUP:
      return isGroupAllowed(context, operation, resourceName) ? null : groupDenied
    case RESOURCE_BROKER:
    case RESOURCE_BROKER_LOGGER:
    case RESOURCE_CLIENT_METRICS:
      return isClusterAllowed(context, operation) ? null : clusterDenied
    default:
      return null
  }
}
