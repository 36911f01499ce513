// AddOffsetsToTxn (key 25), versions 0-4: adds a group's offset commits to a transaction. Runs on the connection's
// shard, which calls the transaction coordinator.

import { Operation } from '../../base/model/acl.ts'
import { ErrorCode } from '../../base/model/error-codes.ts'
import { addOffsetsToTxnCodec } from '../../base/wire/generated/25-add-offsets-to-txn.ts'
import { defineShardApi } from './define-api.ts'
import { isGroupAllowed, isTransactionalIdAllowed } from './permissions.ts'
import { callTxnCoordinator } from './transaction-calls.ts'

export const addOffsetsToTxn = defineShardApi(addOffsetsToTxnCodec, async (request, context) => {
  const { transactionalId, groupId } = request
  const isDenied =
    isTransactionalIdAllowed(context, Operation.Write, transactionalId) &&
    !isGroupAllowed(context, Operation.Read, groupId)
  if (isDenied) return { errorCode: ErrorCode.GroupAuthorizationFailed }
  const { response, error } = await callTxnCoordinator(
    context,
    Operation.Write,
    addOffsetsToTxnCodec,
    transactionalId,
    request,
  )
  return response ?? { errorCode: error }
})
