// Calls a group coordinator, if the request's caller is authorized.

import { Operation } from '../../base/model/acl.ts'
import { ErrorCode } from '../../base/model/error-codes.ts'
import type { Codec } from '../../base/wire/codec.ts'
import type { ApiError } from '../../cluster/controller/commands.ts'
import { SHARE_FEATURE } from '../../cluster/controller/feature-levels.ts'
import type { CoordinatorResult } from '../../groups/coordinator/coordinator-calls.ts'
import { offsetsFailure } from '../../groups/coordinator/groups/share/offset-changes.ts'
import type { ShardContext } from './define-api.ts'
import { divide, groupDenied, isGroupAllowed, isTopicAllowed } from './permissions.ts'

/** The caller needs `operation` on the group. */
export async function callGroupCoordinator<Request, Response>(
  context: ShardContext,
  operation: Operation,
  codec: Codec<Request, Response>,
  groupId: string,
  request: Request,
): Promise<CoordinatorResult<Response>> {
  if (isGroupAllowed(context, operation, groupId)) return context.groups.send(codec, groupId, request)
  return { response: null, error: ErrorCode.GroupAuthorizationFailed }
}

export const HIDDEN_TOPICS = 'The group has topics that the client may not describe.'

/** Returns the error while the cluster has not enabled the feature of a kind of group, and else null. */
export function validateFeature({ image }: ShardContext, feature: string): ApiError | null {
  if ((image.features.get(feature) ?? 0) > 0) return null
  return {
    code: ErrorCode.UnsupportedVersion,
    message: `The cluster has not enabled this kind of group: millrace feature set ${feature}=1`,
  }
}

/** Returns the error unless the cluster has the feature and the caller has `operation` on the group. */
export function validateGroupCall(
  context: ShardContext,
  feature: string,
  operation: Operation,
  groupId: string,
): ApiError | null {
  return validateFeature(context, feature) ?? (isGroupAllowed(context, operation, groupId) ? null : groupDenied)
}

export const emptyGroupId: ApiError = { code: ErrorCode.InvalidGroupId, message: 'The group id is empty.' }

/**
 * The caller needs `operation` on the share group, and READ on each topic. `deniedOf` makes the result of any other
 * topic.
 */
export async function changeShareOffsets<Topic extends { topicName: string }, Result>(
  context: ShardContext,
  operation: Operation,
  codec: Codec<
    { groupId: string; topics: Topic[] },
    { throttleTimeMs: number; errorCode: number; errorMessage: string | null; responses: Result[] }
  >,
  { groupId, topics }: { groupId: string; topics: Topic[] },
  deniedOf: (topic: Topic) => NoInfer<Result>,
) {
  const rejected =
    validateGroupCall(context, SHARE_FEATURE, operation, groupId) ?? (groupId === '' ? emptyGroupId : null)
  if (rejected !== null) return offsetsFailure(rejected)
  const { allowed, denied } = divide(topics, ({ topicName }) => isTopicAllowed(context, Operation.Read, topicName))
  const { response, error } = await context.groups.send(codec, groupId, { groupId, topics: allowed })
  if (response?.errorCode !== ErrorCode.None) return response ?? offsetsFailure({ code: error!, message: null })
  return { ...response, responses: [...denied.map(deniedOf), ...response.responses] }
}
