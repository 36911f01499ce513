// ListTransactions (key 66), versions 0-2: the transactional ids that this broker coordinates. Runs on the connection's
// shard, which calls every local coordinator.
//
//   v1  by duration   v2  by a pattern

import { Operation } from '../../base/model/acl.ts'
import { ErrorCode } from '../../base/model/error-codes.ts'
import { TRANSACTIONS_TOPIC } from '../../base/model/ids.ts'
import { listTransactionsCodec } from '../../base/wire/generated/66-list-transactions.ts'
import { defineShardApi } from './define-api.ts'
import { isTransactionalIdAllowed, silently } from './permissions.ts'

const STATES: ReadonlySet<string> = new Set([
  'Empty',
  'Ongoing',
  'PrepareCommit',
  'PrepareAbort',
  'CompleteCommit',
  'CompleteAbort',
  'Dead',
  'PrepareEpochFence',
])

export const listTransactions = defineShardApi(listTransactionsCodec, async (request, context) => {
  const unknownStateFilters = request.stateFilters.filter((state) => !STATES.has(state))
  const results = await context.transactions.sendToAll(listTransactionsCodec, request)
  // Other brokers list what they coordinate. Any other error would leave the list incomplete, so it fails the request.
  const error = results.find((result) => result.error !== null && result.error !== ErrorCode.NotCoordinator)?.error
  if (error) return { errorCode: error, unknownStateFilters: [], transactionStates: [] }
  // A coordinator of this broker that has failed, or is moving, says the same. Its transactions would seem to hang.
  const partitions = context.image.topics.internalPartitions(TRANSACTIONS_TOPIC)
  const isIncomplete = partitions.some(({ leader }, i) => leader === context.nodeId && !results[i]?.response)
  if (isIncomplete)
    return { errorCode: ErrorCode.CoordinatorNotAvailable, unknownStateFilters: [], transactionStates: [] }
  const failed = results.find(({ response }) => response !== null && response.errorCode !== ErrorCode.None)?.response
  if (failed) return failed
  const states = results.flatMap(({ response }) => response?.transactionStates ?? [])
  const transactionStates = states.filter(({ transactionalId }) =>
    isTransactionalIdAllowed(silently(context), Operation.Describe, transactionalId),
  )
  return { errorCode: ErrorCode.None, unknownStateFilters, transactionStates }
})
