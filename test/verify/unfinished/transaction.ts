// A transactional producer that sends one request at a time, with either transaction version (KIP-890).

import { writeTxnMarkersApi } from '../../../src/base/wire/generated/27-write-txn-markers.ts'
import { TRANSACTIONAL } from '../../../src/base/wire/record-batch.ts'
import { throwIfError } from '../../../src/client/client.ts'
import type { Client } from '../../kit/client.ts'
import {
  addPartitions,
  describeTransaction,
  endTransaction,
  initProducer,
  type Producer,
} from '../../kit/transaction-client.ts'
import { retry } from '../../kit/until.ts'
import { append, recordBatch } from '../lib/records.ts'

const TRANSACTION_TIMEOUT_MS = 600_000
const RETRY_TIMEOUT_MS = 60_000
/** The last API versions of transaction version 1, and the first of version 2. */
const VERSIONS = { 1: { produce: 11, endTxn: 3 }, 2: { produce: 12, endTxn: 5 } }

export class Transaction {
  readonly id: string
  readonly #version: 1 | 2
  readonly #producer: Producer

  static async begin(client: Client, id: string, version: 1 | 2): Promise<Transaction> {
    // A coordinator that has just started may respond with NOT_COORDINATOR for a while.
    const producer = await retry(() => initProducer(client, id, undefined, TRANSACTION_TIMEOUT_MS), RETRY_TIMEOUT_MS)
    throwIfError(producer.errorCode, `InitProducerId for ${id}`)
    return new Transaction(producer, version)
  }

  constructor(producer: Producer, version: 1 | 2) {
    this.id = producer.transactionalId
    this.#version = version
    this.#producer = producer
  }

  /** Produces one record to each partition. A retry repeats the sequence number, so the broker deduplicates it. */
  async write(client: Client, topic: string, partitions: number[], value: string): Promise<void> {
    const { transactionalId, producerId, producerEpoch } = this.#producer
    if (this.#version === 1)
      for (const error of await addPartitions(client, this.#producer, topic, partitions)) throwIfError(error)
    const batch = recordBatch([value], { attributes: TRANSACTIONAL, producerId, producerEpoch, baseSequence: 0 })
    const batches = partitions.map((partition) => [partition, batch] as const)
    await retry(
      () => append(client, topic, batches, { transactionalId, version: VERSIONS[this.#version].produce }),
      RETRY_TIMEOUT_MS,
    )
  }

  /** Resolves when the outcome is decided. */
  async end(client: Client, committed: boolean): Promise<void> {
    const { errorCode } = await endTransaction(client, this.#producer, committed, VERSIONS[this.#version].endTxn)
    throwIfError(errorCode, `EndTxn for ${this.id}`)
  }

  /** Writes an abort marker as `kafka-transactions abort` does, with any coordinator epoch. */
  async writeMarker(client: Client, topic: string, partition: number, coordinatorEpoch: number): Promise<void> {
    const topics = [{ name: topic, partitionIndexes: [partition] }]
    const marker = { ...this.#producer, transactionResult: false, topics, coordinatorEpoch, transactionVersion: 0 }
    const { markers } = await client.call(writeTxnMarkersApi, { markers: [marker] }, 1)
    throwIfError(markers[0]!.topics[0]!.partitions[0]!.errorCode, 'WriteTxnMarkers')
  }
}

/** Retries until the coordinator has loaded the transactional id. */
export function describeLoaded(client: Client, id: string) {
  return retry(async () => {
    const state = await describeTransaction(client, id)
    throwIfError(state.errorCode, `DescribeTransactions for ${id}`)
    return state
  }, RETRY_TIMEOUT_MS)
}
