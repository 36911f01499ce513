// Transactions step by step, over one connection to the broker that coordinates them. What passes by itself is asked again.
import { setTimeout as sleep } from 'node:timers/promises'
import { produceRequest } from '../../../dist/client/record-requests.js'
import {
  ProduceResponse,
  produceApi,
  readProduceResponse,
  writeProduceRequest,
} from '../../../dist/wire/generated/00-produce.js'
import {
  findCoordinatorApi,
  readFindCoordinatorResponse,
  writeFindCoordinatorRequest,
} from '../../../dist/wire/generated/10-find-coordinator.js'
import { initProducerIdCodec } from '../../../dist/wire/generated/22-init-producer-id.js'
import { addPartitionsToTxnCodec } from '../../../dist/wire/generated/24-add-partitions-to-txn.js'
import { endTxnCodec } from '../../../dist/wire/generated/26-end-txn.js'
import {
  readWriteTxnMarkersResponse,
  writeTxnMarkersApi,
  writeWriteTxnMarkersRequest,
} from '../../../dist/wire/generated/27-write-txn-markers.js'
import { describeTransactionsCodec } from '../../../dist/wire/generated/65-describe-transactions.js'
import { listTransactionsCodec } from '../../../dist/wire/generated/66-list-transactions.js'
import { TRANSACTIONAL } from '../../../dist/wire/record-batch.js'
import { RecordBatchBuilder } from '../../../dist/wire/record-batch-builder.js'
import { crc32c } from '../lib/client.mjs'

const TIMEOUT_MS = 600_000
const PASS_MS_MAX = 60_000
const PAUSE_MS = 20
const TRANSACTION = 1
/** Coordinator load in progress, not available, not this one; another change is under way. */
const PASSING = new Set([14, 15, 16, 51])
/** The last versions of transactions whose epochs stay, and the first of those with epochs of their own. */
const VERSIONS = { 1: { produce: 11, endTxn: 3 }, 2: { produce: 12, endTxn: 5 } }

export class Producer {
  #client
  transactionalId
  #versions
  #known

  /** `version`: 1, or 2 for an epoch of its own for each transaction. */
  static async begin(client, transactionalId, version) {
    const asked = { transactionalId, transactionTimeoutMs: TIMEOUT_MS, producerId: -1, producerEpoch: -1 }
    const known = await patiently(() => ask(client, initProducerIdCodec, 5, asked))
    return new Producer(client, transactionalId, version, known)
  }

  constructor(client, transactionalId, version, { producerId, producerEpoch }) {
    this.#client = client
    this.transactionalId = transactionalId
    this.#versions = VERSIONS[version]
    this.#known = { producerId, producerEpoch }
  }

  /** The same producer, which has to connect again. */
  over(client) {
    this.#client = client
    return this
  }

  /** One record to each partition. */
  async write(topic, partitions, value) {
    const { producerId, producerEpoch } = this.#known
    if (this.#versions === VERSIONS[1]) await this.#add(topic, partitions)
    const builder = new RecordBatchBuilder(crc32c)
    const batches = partitions.map((partition) => {
      builder.begin({ attributes: TRANSACTIONAL, producerId, producerEpoch, baseSequence: 0 })
      return [partition, Buffer.from(builder.add({ timestampMs: Date.now(), value: Buffer.from(value) }).finish())]
    })
    const request = Object.assign(produceRequest(topic, batches), { transactionalId: this.transactionalId })
    const { produce } = this.#versions
    await patiently(async () => {
      const reader = await this.#client.request(produceApi.key, produce, (to) =>
        writeProduceRequest(to, produce, request),
      )
      const { partitionResponses } = readProduceResponse(reader, produce, new ProduceResponse()).responses.at(0)
      const errors = partitions.map((_, i) => partitionResponses.at(i).errorCode)
      return { errorCode: errors.find((error) => error !== 0) ?? 0 }
    })
  }

  async #add(topic, partitions) {
    const asked = {
      transactions: [],
      v3AndBelowTransactionalId: this.transactionalId,
      v3AndBelowProducerId: this.#known.producerId,
      v3AndBelowProducerEpoch: this.#known.producerEpoch,
      v3AndBelowTopics: [{ name: topic, partitions }],
    }
    await patiently(async () => {
      const { resultsByTopicV3AndBelow } = await ask(this.#client, addPartitionsToTxnCodec, 3, asked)
      return { errorCode: resultsByTopicV3AndBelow[0].resultsByPartition[0].partitionErrorCode }
    })
  }

  /** Resolves when the end is certain. */
  end(committed) {
    const asked = { transactionalId: this.transactionalId, ...this.#known, committed }
    return patiently(() => ask(this.#client, endTxnCodec, this.#versions.endTxn, asked))
  }

  /** As `kafka-transactions abort` does, with an epoch of the coordinator that may be wrong. */
  async mark(topic, partition, coordinatorEpoch) {
    const topics = [{ name: topic, partitionIndexes: [partition] }]
    const marker = { ...this.#known, transactionResult: false, topics, coordinatorEpoch, transactionVersion: 0 }
    const reader = await this.#client.request(writeTxnMarkersApi.key, 1, (to) =>
      writeWriteTxnMarkersRequest(to, 1, { markers: [marker] }),
    )
    const { errorCode } = readWriteTxnMarkersResponse(reader, 1).markers[0].topics[0].partitions[0]
    if (errorCode !== 0) throw new Error(`the marker is refused: error ${errorCode}`)
  }
}

/** The first question makes the topic that coordinators need. */
export function findCoordinator(client, transactionalId) {
  const keys = { key: transactionalId, keyType: TRANSACTION, coordinatorKeys: [transactionalId] }
  return patiently(async () => {
    const reader = await client.request(findCoordinatorApi.key, 4, (to) => writeFindCoordinatorRequest(to, 4, keys))
    return readFindCoordinatorResponse(reader, 4).coordinators[0]
  })
}

/** Transactions in these states, or all of them. Waits until every coordinator is ready. */
export async function listTransactions(client, stateFilters = []) {
  const asked = { stateFilters, producerIdFilters: [], durationFilter: -1, transactionalIdPattern: null }
  return (await patiently(() => ask(client, listTransactionsCodec, 2, asked))).transactionStates
}

/** State, and the partitions without a marker. */
export function describe(client, transactionalId) {
  return patiently(async () => {
    const { transactionStates } = await ask(client, describeTransactionsCodec, 0, {
      transactionalIds: [transactionalId],
    })
    return transactionStates[0]
  })
}

async function ask(client, codec, version, request) {
  const reader = await client.request(codec.key, version, (writer) => codec.writeRequest(writer, version, request))
  return codec.readResponse(reader, version)
}

async function patiently(ask) {
  const endMs = performance.now() + PASS_MS_MAX
  for (;;) {
    const answer = await ask()
    if (answer.errorCode === 0) return answer
    if (!PASSING.has(answer.errorCode) || performance.now() > endMs) throw new Error(`error ${answer.errorCode}`)
    await sleep(PAUSE_MS)
  }
}
