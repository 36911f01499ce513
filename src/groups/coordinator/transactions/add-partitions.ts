// AddPartitionsToTxn and AddOffsetsToTxn. The first partition opens a transaction. Clients send versions up to 3. From
// version 4 on, the partition's leader sends it when a producer writes: to add the partition, or to verify that the
// client has (KIP-890).

import { ErrorCode } from '../../../base/model/error-codes.ts'
import { OFFSETS_TOPIC } from '../../../base/model/ids.ts'
import type {
  AddPartitionsToTxnRequest,
  AddPartitionsToTxnResponse,
  AddPartitionsToTxnTopicResult,
  AddPartitionsToTxnTransaction,
} from '../../../base/wire/generated/24-add-partitions-to-txn.ts'
import type {
  AddOffsetsToTxnRequest,
  AddOffsetsToTxnResponse,
} from '../../../base/wire/generated/25-add-offsets-to-txn.ts'
import type { PartitionsSchema } from '../../../base/wire/generated/transaction-records.ts'
import type { RequestEvent, Token } from '../contract.ts'
import { type Addition, BusyWaits, type Producer } from './busy-waits.ts'
import type { TransactionMachineOptions, TransactionTurn } from './contract.ts'
import { fencedError } from './errors.ts'
import { joined } from './partitions.ts'
import { isPrepared, NO_PARTITIONS, Status, type TransactionState, withPartitions } from './transaction-state.ts'
import type { TransactionalIds } from './transactional-ids.ts'

const BROKER_VERSIONS_FROM = 4
const PRODUCER_FENCED_FROM = 2
/** A policy may defer a transaction up to this version, which is the last that kafkajs has. */
const DEFERRED_VERSION_MAX = 1

export class AddPartitions {
  readonly #turn: TransactionTurn
  readonly #ids: TransactionalIds
  readonly #options: TransactionMachineOptions
  readonly #waits: BusyWaits

  constructor(turn: TransactionTurn, ids: TransactionalIds, options: TransactionMachineOptions) {
    this.#turn = turn
    this.#ids = ids
    this.#options = options
    this.#waits = new BusyWaits(turn, ({ settled }) => settled(ErrorCode.ConcurrentTransactions))
    ids.onFree = (id) => this.#resume(this.#waits.take(id))
  }

  onPartitions({
    token,
    apiVersion,
    caller,
    request,
  }: RequestEvent<AddPartitionsToTxnRequest, AddPartitionsToTxnResponse>): void {
    if (apiVersion >= BROKER_VERSIONS_FROM) {
      // A request that came over a connection must not wait, because it would block the requests behind it.
      const mayWait = caller.listenerName === ''
      this.#onTransactions(token, request.transactions, mayWait)
      return
    }
    const producer = {
      transactionalId: request.v3AndBelowTransactionalId,
      producerId: request.v3AndBelowProducerId,
      producerEpoch: request.v3AndBelowProducerEpoch,
    }
    const topics = request.v3AndBelowTopics
    const respond = (error: ErrorCode) => {
      const known = fencedError(error, apiVersion, PRODUCER_FENCED_FROM)
      const resultsByTopicV3AndBelow = resultsOf(topics, () => known)
      this.#turn.respond(token, { errorCode: 0, resultsByTransaction: [], resultsByTopicV3AndBelow })
    }
    if (apiVersion <= DEFERRED_VERSION_MAX && this.#isDeferred(producer, topics))
      respond(ErrorCode.ConcurrentTransactions)
    else this.#add(producer, topics.map(toSchema), 0, respond)
  }

  #isDeferred({ transactionalId, producerId }: Producer, topics: readonly { readonly name: string }[]): boolean {
    const state = this.#ids.find(transactionalId)
    const begins = state?.producerId === producerId && state.status !== Status.Ongoing
    return begins && topics.some(({ name }) => this.#options.defersTransaction?.(name, producerId))
  }

  onOffsets({ token, apiVersion, request }: RequestEvent<AddOffsetsToTxnRequest, AddOffsetsToTxnResponse>): void {
    const { groupId, ...producer } = request
    const partitions = [{ topic: OFFSETS_TOPIC, partitionIds: [this.#options.offsetsPartitionOf(groupId)] }]
    this.#add(producer, partitions, 0, (error) => {
      const errorCode = fencedError(error, apiVersion, PRODUCER_FENCED_FROM)
      this.#turn.respond(token, { errorCode })
    })
  }

  /** Responds once every transaction has its result. */
  #onTransactions(
    token: Token<AddPartitionsToTxnResponse>,
    transactions: readonly AddPartitionsToTxnTransaction[],
    mayWait: boolean,
  ): void {
    const resultsByTransaction: { transactionalId: string; topicResults: AddPartitionsToTxnTopicResult[] }[] = []
    const respond = (): void =>
      this.#turn.respond(token, { errorCode: 0, resultsByTransaction, resultsByTopicV3AndBelow: [] })
    if (transactions.length === 0) respond()
    for (const transaction of transactions) {
      const { transactionalId: id, topics, verifyOnly } = transaction
      const conclude = (errorOf: (topic: string, partition: number) => ErrorCode): void => {
        resultsByTransaction.push({ transactionalId: id, topicResults: resultsOf(topics, errorOf) })
        if (resultsByTransaction.length === transactions.length) respond()
      }
      const settled = (error: ErrorCode) => conclude(() => error)
      const partitions = topics.map(toSchema)
      if (verifyOnly) conclude(this.#verify(transaction))
      else if (mayWait && this.#ids.isBusy(id)) this.#waits.add({ producer: transaction, partitions, settled })
      else this.#add(transaction, partitions, 2, settled)
    }
  }

  /** Writes all waiting additions of one producer as one change. */
  #resume(additions: readonly Addition[]): void {
    const [first] = additions
    if (first === undefined) return
    const { producer } = first
    const isSameProducer = ({ producer: { producerId, producerEpoch } }: Addition) =>
      producerId === producer.producerId && producerEpoch === producer.producerEpoch
    const batch = additions.filter(isSameProducer)
    for (const other of additions) if (!isSameProducer(other)) this.#waits.add(other)
    const partitions = batch.reduce((sum, each) => joined(sum, each.partitions), NO_PARTITIONS)
    this.#add(producer, partitions, 2, (error) => {
      for (const { settled } of batch) settled(error)
    })
  }

  #add(
    producer: Producer,
    added: readonly PartitionsSchema[],
    version: number,
    settled: (error: ErrorCode) => void,
  ): void {
    const { transactionalId: id } = producer
    const state = this.#ids.find(id)
    if (id === '') settled(ErrorCode.InvalidRequest)
    // This check comes first: while a change is in flight, the producer may have an id that the state does not have
    // yet.
    else if (state !== undefined && this.#ids.isBusy(id)) settled(ErrorCode.ConcurrentTransactions)
    else if (state?.producerId !== producer.producerId) settled(ErrorCode.InvalidProducerIdMapping)
    else if (state.epoch !== producer.producerEpoch) settled(ErrorCode.ProducerFenced)
    else this.#extend(id, state, added, version, settled)
  }

  #extend(
    id: string,
    state: TransactionState,
    added: readonly PartitionsSchema[],
    version: number,
    settled: (error: ErrorCode) => void,
  ): void {
    const partitions = joined(state.partitions, added)
    const next = withPartitions(state, partitions, version, this.#turn.wallMs)
    if (state.status === Status.Ongoing && partitions === state.partitions) settled(ErrorCode.None)
    // The requesting leader may learn of a higher transaction.version before this node. UNSUPPORTED_VERSION would be
    // fatal for its producer.
    else if (!this.#ids.canWrite(version)) settled(ErrorCode.CoordinatorNotAvailable)
    else if (!this.#ids.hasRoomToGrow(state, next)) settled(ErrorCode.CoordinatorNotAvailable)
    else this.#ids.change(id, next, settled)
  }

  /**
   * Changes nothing. A change in flight is ignored, because the leader validates the transaction again when it appends.
   */
  #verify({
    transactionalId: id,
    producerId,
    producerEpoch,
  }: Producer): (topic: string, partition: number) => ErrorCode {
    const state = this.#ids.find(id)
    if (id === '') return () => ErrorCode.InvalidRequest
    if (state?.producerId !== producerId) return () => ErrorCode.InvalidProducerIdMapping
    if (state.epoch !== producerEpoch) return () => ErrorCode.ProducerFenced
    if (isPrepared(state)) return () => ErrorCode.ConcurrentTransactions
    const added = new Map(state.partitions.map(({ topic, partitionIds }) => [topic, new Set(partitionIds)]))
    return (topic, partition) => (added.get(topic)?.has(partition) ? ErrorCode.None : ErrorCode.TransactionAbortable)
  }
}

function toSchema({ name, partitions }: { name: string; partitions: number[] }): PartitionsSchema {
  return { topic: name, partitionIds: partitions }
}

function resultsOf(
  topics: readonly { name: string; partitions: number[] }[],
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
