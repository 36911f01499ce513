// Calls a group coordinator, if the request's caller is authorized.

import type { ApiError } from '../controller/commands.ts'
import type { Operation } from '../model/acl.ts'
import { ErrorCode } from '../model/error-codes.ts'
import type { Codec } from '../wire/codec.ts'
import type { CoordinatorResult } from './coordinator-calls.ts'
import type { ShardContext } from './define-api.ts'
import { isGroupAllowed } from './permissions.ts'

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
