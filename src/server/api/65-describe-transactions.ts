// DescribeTransactions (key 65), version 0: the state of transactions, with the partitions that have no marker yet
// (KIP-664). Runs on the connection's shard, which calls each transaction coordinator. Duplicate ids are dropped.
import { Operation } from '../../base/model/acl.ts'
import { describeTransactionsCodec, type TransactionState } from '../../base/wire/generated/65-describe-transactions.ts'
import { callForEach } from '../../groups/coordinator/coordinator-calls.ts'
import { defineShardApi, type ShardContext } from './define-api.ts'
import { isTopicAllowed, silently } from './permissions.ts'
import { callTxnCoordinator } from './transaction-calls.ts'

export const describeTransactions = defineShardApi(describeTransactionsCodec, async (request, context) => {
  const ids = [...new Set(request.transactionalIds)]
  return { transactionStates: await callForEach(ids, (id) => describe(id, context)) }
})

async function describe(transactionalId: string, context: ShardContext): Promise<TransactionState> {
  const request = { transactionalIds: [transactionalId] }
  const { response, error } = await callTxnCoordinator(
    context,
    Operation.Describe,
    describeTransactionsCodec,
    transactionalId,
    request,
  )
  if (response !== null) {
    const state = response.transactionStates[0]!
    return {
      ...state,
      topics: state.topics.filter(({ topic }) => isTopicAllowed(silently(context), Operation.Describe, topic)),
    }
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
