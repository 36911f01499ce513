// Calls a transaction coordinator, if the request's caller is authorized.

import type { Operation } from '../../base/model/acl.ts'
import { ErrorCode } from '../../base/model/error-codes.ts'
import type { Codec } from '../../base/wire/codec.ts'
import type { CoordinatorResult } from '../../groups/coordinator/coordinator-calls.ts'
import type { ShardContext } from './define-api.ts'
import { isTransactionalIdAllowed } from './permissions.ts'

/** The caller needs `operation` on the transactional id. */
export async function callTxnCoordinator<Request, Response>(
  context: ShardContext,
  operation: Operation,
  codec: Codec<Request, Response>,
  transactionalId: string,
  request: Request,
): Promise<CoordinatorResult<Response>> {
  const isAllowed = isTransactionalIdAllowed(context, operation, transactionalId)
  if (isAllowed) return context.transactions.send(codec, transactionalId, request)
  return { response: null, error: ErrorCode.TransactionalIdAuthorizationFailed }
}
