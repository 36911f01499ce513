// InitProducerId (key 22), versions 0-5: a producer id for idempotent writes, or for transactions. Runs on the shard of the
// connection. With a transactional id the coordinator of that id answers, and ends what an earlier producer of it left open.
//
//   v3  a producer may name the id and epoch it has; without a transactional id it gets a new id all the same
import { ErrorCode } from '../model/error-codes.ts'
import { Operation, ResourceType } from '../security/authorizer.ts'
import type { Unthrottled } from '../wire/codec.ts'
import { type InitProducerIdResponse, initProducerIdCodec } from '../wire/generated/22-init-producer-id.ts'
import { defineShardApi, type ShardContext } from './define-api.ts'
import { isClusterAllowed, isTransactionalIdAllowed } from './permissions.ts'

const NONE = -1

export const initProducerId = defineShardApi(initProducerIdCodec, async (request, context) => {
  const { transactionalId, producerId, producerEpoch } = request
  const denial = denialOf(transactionalId, context)
  if (denial !== null) return refused(denial)
  if ((producerId === NONE) !== (producerEpoch === NONE)) return refused(ErrorCode.InvalidRequest)
  if (transactionalId === null) {
    const id = await context.takeProducerId()
    // Whatever the controller has against this broker passes, and of its reasons a producer would die.
    if (id === NONE) return refused(ErrorCode.CoordinatorLoadInProgress)
    return { ...refused(ErrorCode.None), producerId: id, producerEpoch: 0 }
  }
  const { response, error } = await context.transactions.ask(initProducerIdCodec, transactionalId, request)
  return response ?? refused(error)
})

/** A caller that may write to any topic may do so idempotently. */
function denialOf(transactionalId: string | null, context: ShardContext): ErrorCode | null {
  if (transactionalId !== null) {
    const isAllowed = isTransactionalIdAllowed(context, Operation.Write, transactionalId)
    return isAllowed ? null : ErrorCode.TransactionalIdAuthorizationFailed
  }
  const isAllowed =
    isClusterAllowed(context, Operation.IdempotentWrite) ||
    context.authorizer.allowsSome(context.caller, Operation.Write, ResourceType.Topic)
  return isAllowed ? null : ErrorCode.ClusterAuthorizationFailed
}

function refused(errorCode: ErrorCode): Unthrottled<InitProducerIdResponse> {
  return {
    errorCode,
    producerId: NONE,
    producerEpoch: NONE,
    ongoingTxnProducerId: NONE,
    ongoingTxnProducerEpoch: NONE,
  }
}
