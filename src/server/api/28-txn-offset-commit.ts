// TxnOffsetCommit (key 28), versions 0-6: commits a group's offsets within a transaction; they take effect when it
// commits. Runs on the connection's shard, which rejects unknown partitions and sends the rest to the group
// coordinator.
//
//   v2  leader epoch   v3  member and generation   v4  TRANSACTION_ABORTABLE   v5  adds the group to the transaction
//   v6  topic ids, and the errors of OffsetCommit (KIP-1319)

import { Operation, ResourceType } from '../../base/model/acl.ts'
import { ErrorCode } from '../../base/model/error-codes.ts'
import { TXN_OFFSET_COMMIT_TOPIC_IDS_FROM } from '../../base/model/protocol-values.ts'
import { type TxnOffsetCommitRequest, txnOffsetCommitCodec } from '../../base/wire/generated/28-txn-offset-commit.ts'
import { defineShardApi, type RequestContext } from './define-api.ts'
import { validatePartitions, withoutInvalid } from './group-topics.ts'
import { isGroupAllowed } from './permissions.ts'

/** Before this version, producers may treat COORDINATOR_LOAD_IN_PROGRESS as fatal. */
const LOADING_FROM = 2

export const txnOffsetCommit = defineShardApi(txnOffsetCommitCodec, async (request, context) => {
  const authorizationError = authorize(request, context)
  const localErrors =
    authorizationError === ErrorCode.None
      ? validatePartitions(request.topics, context, context.apiVersion >= TXN_OFFSET_COMMIT_TOPIC_IDS_FROM)
      : request.topics.map(({ partitions }) => partitions.map(() => authorizationError))
  const topics = withoutInvalid(request.topics, localErrors)
  const validRequest = { ...request, topics }
  const result =
    topics.length > 0 ? await context.groups.send(txnOffsetCommitCodec, request.groupId, validRequest) : null
  // The coordinator's response has the partitions that it was sent, in the same order.
  const errors = result?.response?.topics.flatMap(({ partitions }) => partitions.map(({ errorCode }) => errorCode))
  let next = 0
  return {
    topics: request.topics.map(({ name, topicId, partitions }, topic) => ({
      name,
      topicId,
      partitions: partitions.map(({ partitionIndex }, i) => {
        const localError = localErrors[topic]![i]!
        const errorCode = localError === ErrorCode.None ? (result?.error ?? errors![next++]!) : localError
        return { partitionIndex, errorCode: errorForVersion(errorCode, context.apiVersion) }
      }),
    })),
  }
})

function authorize({ transactionalId, groupId }: TxnOffsetCommitRequest, context: RequestContext): ErrorCode {
  const { authorizer, caller } = context
  if (!authorizer.allows(caller, Operation.Write, ResourceType.TransactionalId, transactionalId)) {
    return ErrorCode.TransactionalIdAuthorizationFailed
  }
  return isGroupAllowed(context, Operation.Read, groupId) ? ErrorCode.None : ErrorCode.GroupAuthorizationFailed
}

function errorForVersion(error: number, apiVersion: number): number {
  const isTooNew = error === ErrorCode.CoordinatorLoadInProgress && apiVersion < LOADING_FROM
  return isTooNew ? ErrorCode.CoordinatorNotAvailable : error
}
