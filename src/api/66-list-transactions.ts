// ListTransactions (key 66), versions 0-2: the transactional ids that this broker coordinates. Runs on the shard of the
// connection, which asks every coordinator.
//
//   v1  by duration   v2  by a pattern
import { ErrorCode } from '../model/error-codes.ts'
import { Operation } from '../security/authorizer.ts'
import { listTransactionsCodec } from '../wire/generated/66-list-transactions.ts'
import { defineShardApi } from './define-api.ts'
import { isTransactionalIdAllowed } from './permissions.ts'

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
  const answers = await context.transactions.askAll(listTransactionsCodec, request)
  // What is coordinated elsewhere is for others to list; what can't be told now makes the whole list wrong.
  const error = answers.find((answer) => answer.error !== null && answer.error !== ErrorCode.NotCoordinator)?.error
  if (error) return { errorCode: error, unknownStateFilters: [], transactionStates: [] }
  const refused = answers.find(({ response }) => response !== null && response.errorCode !== ErrorCode.None)?.response
  if (refused) return refused
  const states = answers.flatMap(({ response }) => response?.transactionStates ?? [])
  const transactionStates = states.filter(({ transactionalId }) =>
    isTransactionalIdAllowed(context, Operation.Describe, transactionalId),
  )
  return { errorCode: ErrorCode.None, unknownStateFilters, transactionStates }
})
