// AddPartitionsToTxn (key 24), versions 0-5: partitions that a transaction writes to. Runs on the shard of the connection,
// which asks the coordinator of each transactional id.
//
// Producers ask up to version 3, about one transaction. From version 4 on the leaders of partitions ask, about several.
import { isInternalTopic } from '../controller/topic-names.ts'
import { ErrorCode } from '../model/error-codes.ts'
import { Operation } from '../security/authorizer.ts'
import type { Unthrottled } from '../wire/codec.ts'
import {
  type AddPartitionsToTxnRequest,
  type AddPartitionsToTxnResponse,
  type AddPartitionsToTxnTopicResult,
  type AddPartitionsToTxnTransaction,
  addPartitionsToTxnCodec,
} from '../wire/generated/24-add-partitions-to-txn.ts'
import { askForEach } from './coordinator-calls.ts'
import { defineShardApi, type ShardContext } from './define-api.ts'
import { isClusterAllowed, isTopicAllowed } from './permissions.ts'
import { askTransaction } from './transaction-calls.ts'

const BROKERS_ASK_FROM = 4

type Topics = readonly { readonly name: string; readonly partitions: readonly number[] }[]

export const addPartitionsToTxn = defineShardApi(addPartitionsToTxnCodec, async (request, context) => {
  if (context.apiVersion < BROKERS_ASK_FROM) {
    const resultsByTopicV3AndBelow = await addForClient(request, context)
    return { ...answer(ErrorCode.None), resultsByTopicV3AndBelow }
  }
  if (!isClusterAllowed(context, Operation.ClusterAction)) return answer(ErrorCode.ClusterAuthorizationFailed)
  const resultsByTransaction = await askForEach(request.transactions, async (transaction) => ({
    transactionalId: transaction.transactionalId,
    topicResults: await addForBroker(transaction, context),
  }))
  return { ...answer(ErrorCode.None), resultsByTransaction }
})

async function addForClient(
  request: AddPartitionsToTxnRequest,
  context: ShardContext,
): Promise<AddPartitionsToTxnTopicResult[]> {
  const { v3AndBelowTransactionalId: id, v3AndBelowTopics: topics } = request
  const refusals = refusalsOf(topics, context)
  if (refusals !== null) return refusals
  const { response, error } = await askTransaction(context, Operation.Write, addPartitionsToTxnCodec, id, request)
  return response?.resultsByTopicV3AndBelow ?? resultsOf(topics, () => error ?? ErrorCode.None)
}

async function addForBroker(
  transaction: AddPartitionsToTxnTransaction,
  context: ShardContext,
): Promise<AddPartitionsToTxnTopicResult[]> {
  const { transactionalId, topics } = transaction
  const refusals = refusalsOf(topics, context)
  if (refusals !== null) return refusals
  const asked = {
    transactions: [transaction],
    v3AndBelowTransactionalId: '',
    v3AndBelowProducerId: -1,
    v3AndBelowProducerEpoch: -1,
    v3AndBelowTopics: [],
  }
  const { response, error } = await context.transactions.ask(addPartitionsToTxnCodec, transactionalId, asked)
  return response?.resultsByTransaction[0]?.topicResults ?? resultsOf(topics, () => error ?? ErrorCode.None)
}

/** One partition that cannot be added keeps out the others. Null: all can. */
function refusalsOf(topics: Topics, context: ShardContext): AddPartitionsToTxnTopicResult[] | null {
  const isForClient = context.apiVersion < BROKERS_ASK_FROM
  const errorOf = (topic: string, partition: number): ErrorCode => {
    const isAllowed = !isForClient || (!isInternalTopic(topic) && isTopicAllowed(context, Operation.Write, topic))
    if (!isAllowed) return ErrorCode.TopicAuthorizationFailed
    const isKnown = context.image.topics.byName(topic)?.partitions[partition] !== undefined
    return isKnown ? ErrorCode.None : ErrorCode.UnknownTopicOrPartition
  }
  const isRefused = ({ name, partitions }: Topics[number]) =>
    partitions.some((partition) => errorOf(name, partition) !== ErrorCode.None)
  if (!topics.some(isRefused)) return null
  return resultsOf(topics, (topic, partition) => errorOf(topic, partition) || ErrorCode.OperationNotAttempted)
}

function resultsOf(
  topics: Topics,
  errorOf: (topic: string, partition: number) => ErrorCode,
): AddPartitionsToTxnTopicResult[] {
  return topics.map(({ name, partitions }) => ({
    name,
    resultsByPartition: partitions.map((partitionIndex) => ({
      partitionIndex,
      partitionErrorCode: errorOf(name, partitionIndex),
    })),
  }))
}

function answer(errorCode: ErrorCode): Unthrottled<AddPartitionsToTxnResponse> {
  return { errorCode, resultsByTransaction: [], resultsByTopicV3AndBelow: [] }
}
