// InitProducerId (key 22), versions 0-5: a producer id for an idempotent or transactional producer. Runs on the
// connection's shard. With a transactional id it goes to the transaction coordinator, which ends the transaction that
// an earlier producer left open.
//
//   v3  the producer's current id and epoch (KIP-360); without a transactional id it still gets a new id

import { Operation, ResourceType } from '../../base/model/acl.ts'
import { ErrorCode } from '../../base/model/error-codes.ts'
import type { Unthrottled } from '../../base/wire/codec.ts'
import {
  type InitProducerIdRequest,
  type InitProducerIdResponse,
  initProducerIdCodec,
} from '../../base/wire/generated/22-init-producer-id.ts'
import { defineShardApi, type ShardContext } from './define-api.ts'
import { isClusterAllowed, isTransactionalIdAllowed } from './permissions.ts'

const NONE = -1

export const initProducerId = defineShardApi(initProducerIdCodec, async (request, context) => {
  const { transactionalId, producerId, producerEpoch } = request
  const authorizationError = authorize(request, context)
  if (authorizationError !== null) return errorResponse(authorizationError)
  if ((producerId === NONE) !== (producerEpoch === NONE)) return errorResponse(ErrorCode.InvalidRequest)
  if (transactionalId === null) {
    const id = await context.takeProducerId()
    // The controller's error is transient, but a producer would treat it as fatal. This one is retriable.
    if (id === NONE) return errorResponse(ErrorCode.CoordinatorLoadInProgress)
    return { ...errorResponse(ErrorCode.None), producerId: id, producerEpoch: 0 }
  }
  const { response, error } = await context.transactions.send(initProducerIdCodec, transactionalId, request)
  return response ?? errorResponse(error)
})

/** A caller that may write to any topic may do so idempotently. */
function authorize({ transactionalId, enable2Pc }: InitProducerIdRequest, context: ShardContext): ErrorCode | null {
  if (transactionalId !== null) {
    const isAllowed =
      isTransactionalIdAllowed(context, Operation.Write, transactionalId) &&
      (!enable2Pc || isTransactionalIdAllowed(context, Operation.TwoPhaseCommit, transactionalId))
    return isAllowed ? null : ErrorCode.TransactionalIdAuthorizationFailed
  }
  const isAllowed =
    context.authorizer.allowsSome(context.caller, Operation.Write, ResourceType.Topic) ||
    isClusterAllowed(context, Operation.IdempotentWrite)
  return isAllowed ? null : ErrorCode.ClusterAuthorizationFailed
}

function errorResponse(errorCode: ErrorCode): Unthrottled<InitProducerIdResponse> {
  return {
    errorCode,
    producerId: NONE,
    producerEpoch: NONE,
    ongoingTxnProducerId: NONE,
    ongoingTxnProducerEpoch: NONE,
  }
}
