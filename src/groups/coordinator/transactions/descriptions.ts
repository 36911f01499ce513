// DescribeTransactions (KIP-664).

import { ErrorCode } from '../../../base/model/error-codes.ts'
import type {
  TransactionState as DescribedTransaction,
  DescribeTransactionsRequest,
  DescribeTransactionsResponse,
} from '../../../base/wire/generated/65-describe-transactions.ts'
import type { RequestEvent } from '../contract.ts'
import type { TransactionTurn } from './contract.ts'
import type { Markers } from './markers.ts'
import { STATUS_NAMES } from './transaction-state.ts'
import type { TransactionalIds } from './transactional-ids.ts'

export class Descriptions {
  readonly #turn: TransactionTurn
  readonly #ids: TransactionalIds
  readonly #markers: Markers

  constructor(turn: TransactionTurn, ids: TransactionalIds, markers: Markers) {
    this.#turn = turn
    this.#ids = ids
    this.#markers = markers
  }

  onDescribe({ token, request }: RequestEvent<DescribeTransactionsRequest, DescribeTransactionsResponse>): void {
    const transactionStates = request.transactionalIds.map((id) => this.#describe(id))
    this.#turn.respond(token, { transactionStates })
  }

  #describe(transactionalId: string): DescribedTransaction {
    const state = this.#ids.find(transactionalId)
    if (state === undefined) {
      const errorCode = transactionalId === '' ? ErrorCode.InvalidRequest : ErrorCode.TransactionalIdNotFound
      return { ...NOTHING, errorCode, transactionalId }
    }
    const left = this.#markers.leftOf(transactionalId)
    return {
      errorCode: ErrorCode.None,
      transactionalId,
      transactionState: STATUS_NAMES[state.status]!,
      transactionTimeoutMs: state.timeoutMs,
      transactionStartTimeMs: state.startMs,
      producerId: state.producerId,
      producerEpoch: state.epoch,
      topics: left ?? state.partitions.map(({ topic, partitionIds }) => ({ topic, partitions: [...partitionIds] })),
    }
  }
}

const NOTHING = {
  transactionState: '',
  transactionTimeoutMs: 0,
  transactionStartTimeMs: 0,
  producerId: 0,
  producerEpoch: 0,
  topics: [],
}
