// Looks up the open transactions of producer ids in the whole cluster. A partition knows only producer ids, and only
// the coordinators know transactional ids.
//
// Owner: the shard of the partitions.

import { ErrorCode } from '../../../base/model/error-codes.ts'
import { TRANSACTIONS_TOPIC } from '../../../base/model/ids.ts'
import { OPEN_TRANSACTION_STATES } from '../../../base/model/protocol-values.ts'
import {
  describeTransactionsCodec,
  type TransactionState,
} from '../../../base/wire/generated/65-describe-transactions.ts'
import { listTransactionsCodec } from '../../../base/wire/generated/66-list-transactions.ts'
import type { ImageView } from '../../../cluster/metadata/image.ts'
import type { Brokers } from '../inter-broker/broker-requests.ts'

export interface TransactionOwnersOptions {
  readonly nodeId: number
  readonly image: ImageView
  readonly brokerRequests: Brokers
}

export class TransactionOwners {
  readonly #options: TransactionOwnersOptions

  constructor(options: TransactionOwnersOptions) {
    this.#options = options
  }

  /**
   * Resolves to the producers' open transactions, each with the partitions that lack a marker. Null if any coordinator
   * fails to respond.
   */
  async of(producerIds: readonly number[]): Promise<readonly TransactionState[] | null> {
    const { nodeId, image } = this.#options
    const coordinators = image.topics.internalPartitions(TRANSACTIONS_TOPIC)
    if (coordinators.some(({ leader }) => !image.brokers.isAlive(leader))) return null
    const alive = Array.from(image.brokers.all(), ({ id }) => id).filter((id) => image.brokers.isAlive(id))
    const found = await Promise.all(Array.from(new Set([nodeId, ...alive]), (id) => this.#lookUp(id, producerIds)))
    const known = found.filter((each) => each !== null)
    return known.length < found.length ? null : known.flat()
  }

  async #lookUp(broker: number, producerIds: readonly number[]): Promise<TransactionState[] | null> {
    const { brokerRequests } = this.#options
    const listed = await brokerRequests.send(broker, listTransactionsCodec, {
      stateFilters: OPEN_TRANSACTION_STATES,
      producerIdFilters: [...producerIds],
      durationFilter: -1,
      transactionalIdPattern: null,
    })
    if (listed === null || listed.errorCode !== ErrorCode.None) return null
    if (listed.transactionStates.length === 0) return []
    const transactionalIds = listed.transactionStates.map((each) => each.transactionalId)
    const described = await brokerRequests.send(broker, describeTransactionsCodec, { transactionalIds })
    const isKnown = described?.transactionStates.every(({ errorCode }) => errorCode === ErrorCode.None)
    return isKnown ? described!.transactionStates : null
  }
}
