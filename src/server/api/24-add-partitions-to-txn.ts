// AddPartitionsToTxn (key 24), versions 0-5: adds partitions to a transaction. Runs on the connection's shard, which
// calls each transaction coordinator.
//
// Producers send versions up to 3, for one transaction. Partition leaders send version 4 and later, for several
// (KIP-890).

import { Operation } from '../../base/model/acl.ts'
import { ErrorCode } from '../../base/model/error-codes.ts'
import { isInternalTopic } from '../../base/model/internal-topics.ts'
import type { Unthrottled } from '../../base/wire/codec.ts'
import {
  type AddPartitionsToTxnRequest,
  type AddPartitionsToTxnResponse,
  type AddPartitionsToTxnTopicResult,
  type AddPartitionsToTxnTransaction,
  addPartitionsToTxnCodec,
} from '../../base/wire/generated/24-add-partitions-to-txn.ts'
import { partitionOf } from '../../cluster/metadata/topics.ts'
import { callForEach } from '../../groups/coordinator/coordinator-calls.ts'
import { defineShardApi, type ShardContext } from './define-api.ts'
import { isClusterAllowed, isTopicAllowed, isTransactionalIdAllowed } from './permissions.ts'

const BROKER_VERSION_MIN = 4

type Topics = readonly { readonly name: string; readonly partitions: readonly number[] }[]

export const addPartitionsToTxn = defineShardApi(addPartitionsToTxnCodec, async (request, context) => {
  if (context.apiVersion < BROKER_VERSION_MIN) {
    const resultsByTopicV3AndBelow = await addForClient(request, context)
    return { ...emptyResponse(ErrorCode.None), resultsByTopicV3AndBelow }
  }
  if (!isClusterAllowed(context, Operation.ClusterAction)) return emptyResponse(ErrorCode.ClusterAuthorizationFailed)
  const resultsByTransaction = await callForEach(request.transactions, async (transaction) => ({
    transactionalId: transaction.transactionalId,
    topicResults: await addForBroker(transaction, context),
  }))
  return { ...emptyResponse(ErrorCode.None), resultsByTransaction }
})

async function addForClient(
  request: AddPartitionsToTxnRequest,
  context: ShardContext,
): Promise<AddPartitionsToTxnTopicResult[]> {
  const { v3AndBelowTransactionalId: id, v3AndBelowTopics: topics } = request
  if (!isTransactionalIdAllowed(context, Operation.Write, id))
    return resultsOf(topics, () => ErrorCode.TransactionalIdAuthorizationFailed)
  const rejected = validate(topics, context)
  if (rejected !== null) return rejected
  const { response, error } = await context.transactions.send(addPartitionsToTxnCodec, id, request)
  return response?.resultsByTopicV3AndBelow ?? resultsOf(topics, () => error ?? ErrorCode.None)
}

async function addForBroker(
  transaction: AddPartitionsToTxnTransaction,
  context: ShardContext,
): Promise<AddPartitionsToTxnTopicResult[]> {
  const { transactionalId, topics } = transaction
  const rejected = validate(topics, context)
  if (rejected !== null) return rejected
  const request = {
    transactions: [transaction],
    v3AndBelowTransactionalId: '',
    v3AndBelowProducerId: -1,
    v3AndBelowProducerEpoch: -1,
    v3AndBelowTopics: [],
  }
  const { response, error } = await context.transactions.send(addPartitionsToTxnCodec, transactionalId, request)
  return response?.resultsByTransaction[0]?.topicResults ?? resultsOf(topics, () => error ?? ErrorCode.None)
}

/** Returns null if all partitions are valid. One invalid partition fails the others with OPERATION_NOT_ATTEMPTED. */
function validate(topics: Topics, context: ShardContext): AddPartitionsToTxnTopicResult[] | null {
  const isForClient = context.apiVersion < BROKER_VERSION_MIN
  const errorOf = (topic: string, partition: number): ErrorCode => {
    const isAllowed = !isForClient || (!isInternalTopic(topic) && isTopicAllowed(context, Operation.Write, topic))
    if (!isAllowed) return ErrorCode.TopicAuthorizationFailed
    const isKnown = partitionOf(context.image.topics.byName(topic), partition) !== undefined
    return isKnown ? ErrorCode.None : ErrorCode.UnknownTopicOrPartition
  }
  const isRejected = ({ name, partitions }: Topics[number]) =>
    partitions.some((partition) => errorOf(name, partition) !== ErrorCode.None)
  if (!topics.some(isRejected)) return null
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

function emptyResponse(errorCode: ErrorCode): Unthrottled<AddPartitionsToTxnResponse> {
  return { errorCode, resultsByTransaction: [], resultsByTopicV3AndBelow: [] }
}
