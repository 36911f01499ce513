// Requests of a transactional producer over a test client's connection. Retriable errors are retried, as clients do.

import { ErrorCode } from '../../src/base/model/error-codes.ts'
import {
  FetchResponse,
  fetchApi,
  readFetchResponse,
  writeFetchRequest,
} from '../../src/base/wire/generated/01-fetch.ts'
import { initProducerIdApi } from '../../src/base/wire/generated/22-init-producer-id.ts'
import { addPartitionsToTxnApi } from '../../src/base/wire/generated/24-add-partitions-to-txn.ts'
import { addOffsetsToTxnApi } from '../../src/base/wire/generated/25-add-offsets-to-txn.ts'
import { endTxnApi } from '../../src/base/wire/generated/26-end-txn.ts'
import { describeTransactionsApi } from '../../src/base/wire/generated/65-describe-transactions.ts'
import { listTransactionsApi } from '../../src/base/wire/generated/66-list-transactions.ts'
import {
  batchBaseOffset,
  batchBytes,
  batchIsControl,
  batchLastOffset,
  batchProducerId,
  TRANSACTIONAL,
} from '../../src/base/wire/record-batch.ts'
import { fetchRequest } from '../../src/client/record-requests.ts'
import { batchOf, recordsIn } from './batches.ts'
import { type Client, FETCH_BY_NAME, produceAll, rows } from './client.ts'
import { findCoordinators } from './group-client.ts'

const TRANSACTION = 1
const NOT_COORDINATOR_TIMEOUT_MS = 1000
const RETRIABLE: ReadonlySet<number> = new Set([
  ErrorCode.ConcurrentTransactions,
  ErrorCode.CoordinatorLoadInProgress,
  ErrorCode.CoordinatorNotAvailable,
  ErrorCode.NotCoordinator,
  ErrorCode.NotEnoughReplicas,
])

export interface Producer {
  readonly transactionalId: string
  readonly producerId: number
  readonly producerEpoch: number
}

/** Retries while the error is retriable. Rejects if it is still NOT_COORDINATOR after a second. */
async function retrying<Response>(send: () => Promise<Response>, errorOf: (response: Response) => number) {
  const endMs = performance.now() + NOT_COORDINATOR_TIMEOUT_MS
  for (;;) {
    const response = await send()
    const error = errorOf(response)
    if (!RETRIABLE.has(error)) return response
    if (error === ErrorCode.NotCoordinator && performance.now() > endMs)
      throw new Error('another broker coordinates it')
  }
}

export async function initProducer(client: Client, transactionalId: string, known?: Producer, timeoutMs = 60_000) {
  await retrying(
    () => findCoordinators(client, [transactionalId], TRANSACTION),
    ({ coordinators }) => coordinators[0]!.errorCode,
  )
  const { producerId = -1, producerEpoch = -1 } = known ?? {}
  const request = {
    transactionalId,
    transactionTimeoutMs: timeoutMs,
    producerId,
    producerEpoch,
    enable2Pc: false,
    keepPreparedTxn: false,
  }
  const response = await retrying(
    () => client.call(initProducerIdApi, request),
    ({ errorCode }) => errorCode,
  )
  return { ...response, transactionalId }
}

/** Uses version 3, the last one for clients. Resolves to the error of each partition. */
export async function addPartitions(client: Client, producer: Producer, topic: string, partitions: number[]) {
  const version = 3
  const request = {
    transactions: [],
    v3AndBelowTransactionalId: producer.transactionalId,
    v3AndBelowProducerId: producer.producerId,
    v3AndBelowProducerEpoch: producer.producerEpoch,
    v3AndBelowTopics: [{ name: topic, partitions }],
  }
  const { resultsByTopicV3AndBelow } = await retrying(
    () => client.call(addPartitionsToTxnApi, request, version),
    (response) => response.resultsByTopicV3AndBelow[0]!.resultsByPartition[0]!.partitionErrorCode,
  )
  return resultsByTopicV3AndBelow[0]!.resultsByPartition.map(({ partitionErrorCode }) => partitionErrorCode)
}

/** Produces a record to each partition, which adds it to the transaction (KIP-890). Resolves to the error codes. */
export function write(
  client: Client,
  { transactionalId, producerId, producerEpoch }: Producer,
  topic: string,
  values: readonly (readonly [partition: number, value: string])[],
  baseSequence = 0,
): Promise<number[]> {
  const options = { attributes: TRANSACTIONAL, producerId, producerEpoch, baseSequence }
  const batches = values.map(([partition, value]) => [partition, batchOf([value], options)] as const)
  return retrying(
    async () => (await produceAll(client, topic, batches, { transactionalId })).map(({ errorCode }) => errorCode),
    (errors) => errors.find((error) => RETRIABLE.has(error)) ?? 0,
  )
}

/** Resolves to the values that a consumer with `read_committed` gets. */
export async function readCommitted(client: Client, topic: string, partition: number): Promise<string[]> {
  const values: string[] = []
  for (let offset = 0; ;) {
    const found = await fetchCommitted(client, topic, partition, offset)
    values.push(...found.values)
    if (found.nextOffset === offset) return values
    offset = found.nextOffset
  }
}

async function fetchCommitted(client: Client, topic: string, partition: number, offset: number) {
  const request = Object.assign(fetchRequest(topic, [[partition, offset]]), { isolationLevel: 1 })
  const version = FETCH_BY_NAME
  const reader = await client.request(fetchApi.key, version, (writer) => writeFetchRequest(writer, version, request))
  const { responses } = readFetchResponse(reader, version, new FetchResponse())
  const { recordsOffset, recordsLength, abortedTransactions } = responses.at(0).partitions.at(0)
  const bytes = Buffer.from(reader.bytes.subarray(recordsOffset, recordsOffset + recordsLength))
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length)
  const aborted = rows(abortedTransactions).map(({ producerId, firstOffset }) => ({ producerId, firstOffset }))
  const values: string[] = []
  let nextOffset = offset
  for (let at = 0; at < bytes.length; at += batchBytes(view, at)) {
    nextOffset = batchLastOffset(view, at) + 1
    const ofProducer = aborted.findIndex(
      ({ producerId, firstOffset }) =>
        producerId === batchProducerId(view, at) && firstOffset <= batchBaseOffset(view, at),
    )
    if (!batchIsControl(view, at)) {
      if (ofProducer < 0)
        values.push(...recordsIn(bytes.subarray(at, at + batchBytes(view, at))).map(({ value }) => value))
    } else if (ofProducer >= 0) aborted.splice(ofProducer, 1)
  }
  return { values, nextOffset }
}

export function addOffsets(client: Client, { transactionalId, producerId, producerEpoch }: Producer, groupId: string) {
  return retrying(
    () => client.call(addOffsetsToTxnApi, { transactionalId, producerId, producerEpoch, groupId }),
    ({ errorCode }) => errorCode,
  )
}

/** From version 5 on, the response has the producer id and epoch for the next transaction (KIP-890). */
export async function endTransaction(client: Client, producer: Producer, committed: boolean, version?: number) {
  const { transactionalId, producerId, producerEpoch } = producer
  const response = await retrying(
    () => client.call(endTxnApi, { transactionalId, producerId, producerEpoch, committed }, version),
    ({ errorCode }) => errorCode,
  )
  return { ...response, transactionalId }
}

export async function describeTransaction(client: Client, transactionalId: string) {
  const response = await client.call(describeTransactionsApi, { transactionalIds: [transactionalId] })
  return response.transactionStates[0]!
}

/** Resolves when the transaction has no partition without a marker. */
export async function whenComplete(client: Client, transactionalId: string): Promise<string> {
  for (;;) {
    const { transactionState } = await describeTransaction(client, transactionalId)
    if (!transactionState.startsWith('Prepare')) return transactionState
  }
}

export async function listTransactions(client: Client, filters: { stateFilters?: string[]; pattern?: string } = {}) {
  const { stateFilters = [], pattern = null } = filters
  return client.call(listTransactionsApi, {
    stateFilters,
    producerIdFilters: [],
    durationFilter: -1,
    transactionalIdPattern: pattern,
  })
}
