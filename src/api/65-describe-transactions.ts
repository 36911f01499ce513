// DescribeTransactions (key 65), version 0: the transactions of ids, with the partitions that have no marker yet. Runs on
// the shard of the connection, which asks the coordinator of each id. An id asked for again is answered once.
import { Operation } from '../security/authorizer.ts'
import { describeTransactionsCodec, type TransactionState } from '../wire/generated/65-describe-transactions.ts'
import { askForEach } from './coordinator-calls.ts'
import { defineShardApi, type ShardContext } from './define-api.ts'
import { isTopicAllowed } from './permissions.ts'
import { askTransaction } from './transaction-calls.ts'

export const describeTransactions = defineShardApi(describeTransactionsCodec, async (request, context) => {
  const ids = [...new Set(request.transactionalIds)]
  return { transactionStates: await askForEach(ids, (id) => describe(id, context)) }
})

async function describe(transactionalId: string, context: ShardContext): Promise<TransactionState> {
  const asked = { transactionalIds: [transactionalId] }
  const { response, error } = await askTransaction(
    context,
    Operation.Describe,
    describeTransactionsCodec,
    transactionalId,
    asked,
  )
  if (response !== null) {
    const state = response.transactionStates[0]!
    return { ...state, topics: state.topics.filter(({ topic }) => isTopicAllowed(context, Operation.Describe, topic)) }
  }
  return {
    errorCode: error,
    transactionalId,
    transactionState: '',
    transactionTimeoutMs: 0,
    transactionStartTimeMs: 0,
    producerId: 0,
    producerEpoch: 0,
    topics: [],
  }
}
