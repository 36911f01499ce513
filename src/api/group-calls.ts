// Calls a group coordinator, if the request's caller is authorized.

import type { ApiError } from '../controller/commands.ts'
import { GROUP_FEATURE } from '../controller/features.ts'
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

/** Returns the error while the cluster has not enabled consumer groups (KIP-848), and else null. */
export function validateConsumerGroups({ image }: ShardContext): ApiError | null {
  if ((image.features.get(GROUP_FEATURE) ?? 0) > 0) return null
  return {
    code: ErrorCode.UnsupportedVersion,
    message: `The cluster has not enabled the consumer protocol: millrace feature set ${GROUP_FEATURE}=1`,
  }
}
