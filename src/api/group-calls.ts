// Calls a group coordinator, if the request's caller is authorized.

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
