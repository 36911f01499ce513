// TxnOffsetCommit (key 28), versions 0-5: a group's positions, which count when the transaction is committed. Runs on the shard of the
// connection, which refuses partitions that do not exist and asks the group's coordinator for the rest.
//
//   v2  leader epoch   v3  member and generation   v4  TRANSACTION_ABORTABLE   v5  adds the group to the transaction
import { ErrorCode } from '../model/error-codes.ts'
import { Operation, ResourceType } from '../security/authorizer.ts'
import { type TxnOffsetCommitRequest, txnOffsetCommitCodec } from '../wire/generated/28-txn-offset-commit.ts'
import { defineShardApi, type RequestContext } from './define-api.ts'
import { refusalsOf, withoutRefused } from './group-topics.ts'
import { isGroupAllowed } from './permissions.ts'

/** Producers before this version may fail for good when they are told that the coordinator is loading. */
const LOADING_FROM = 2

export const txnOffsetCommit = defineShardApi(txnOffsetCommitCodec, async (request, context) => {
  const denial = denialOf(request, context)
  const refusals =
    denial === ErrorCode.None
      ? refusalsOf(request.topics, context, false)
      : request.topics.map(({ partitions }) => partitions.map(() => denial))
  const topics = withoutRefused(request.topics, refusals)
  const asked = { ...request, topics }
  const answer = topics.length > 0 ? await context.groups.ask(txnOffsetCommitCodec, request.groupId, asked) : null
  // The coordinator answers for each partition it was asked about, in that order.
  const errors = answer?.response?.topics.flatMap(({ partitions }) => partitions.map(({ errorCode }) => errorCode))
  let next = 0
  return {
    topics: request.topics.map(({ name, partitions }, topic) => ({
      name,
      partitions: partitions.map(({ partitionIndex }, i) => {
        const refusal = refusals[topic]![i]!
        const errorCode = refusal === ErrorCode.None ? (answer?.error ?? errors![next++]!) : refusal
        return { partitionIndex, errorCode: toldAs(errorCode, context.apiVersion) }
      }),
    })),
  }
})

function denialOf({ transactionalId, groupId }: TxnOffsetCommitRequest, context: RequestContext): ErrorCode {
  const { authorizer, caller } = context
  if (!authorizer.allows(caller, Operation.Write, ResourceType.TransactionalId, transactionalId)) {
    return ErrorCode.TransactionalIdAuthorizationFailed
  }
  return isGroupAllowed(context, Operation.Read, groupId) ? ErrorCode.None : ErrorCode.GroupAuthorizationFailed
}

function toldAs(error: number, apiVersion: number): number {
  const isTooNew = error === ErrorCode.CoordinatorLoadInProgress && apiVersion < LOADING_FROM
  return isTooNew ? ErrorCode.CoordinatorNotAvailable : error
}
