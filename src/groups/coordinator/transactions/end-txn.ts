// EndTxn: a producer commits or aborts its transaction. From version 5 on, every transaction bumps the producer epoch
// (KIP-890).
//
// A client retries if it gets no response. In version 5 the epoch distinguishes a retry from a request for the next
// transaction.

import { ErrorCode } from '../../../base/model/error-codes.ts'
import type { EndTxnRequest, EndTxnResponse } from '../../../base/wire/generated/26-end-txn.ts'
import type { RequestEvent } from '../contract.ts'
import type { TransactionTurn } from './contract.ts'
import type { Endings } from './endings.ts'
import { abortableError, fencedError } from './errors.ts'
import { CLIENT_EPOCH_MAX, producerAfter, Status, type TransactionState } from './transaction-state.ts'
import type { TransactionalIds } from './transactional-ids.ts'

const EPOCH_BUMP_FROM = 5
const PRODUCER_FENCED_FROM = 2
const ABORTABLE_FROM = 4

/** Either the transaction ends, or the request only gets this error code. */
type Decision = 'end' | ErrorCode

export class EndTxn {
  readonly #turn: TransactionTurn
  readonly #ids: TransactionalIds
  readonly #endings: Endings

  constructor(turn: TransactionTurn, ids: TransactionalIds, endings: Endings) {
    this.#turn = turn
    this.#ids = ids
    this.#endings = endings
  }

  onRequest({ token, apiVersion, request }: RequestEvent<EndTxnRequest, EndTxnResponse>): void {
    const { transactionalId: id, committed } = request
    const bumpsEpoch = apiVersion >= EPOCH_BUMP_FROM
    const respond = (error: ErrorCode): void => {
      const state = error === ErrorCode.None && bumpsEpoch ? this.#ids.find(id) : undefined
      const next = state && producerAfter(state)
      this.#turn.respond(token, {
        errorCode: abortableError(fencedError(error, apiVersion, PRODUCER_FENCED_FROM), apiVersion, ABORTABLE_FROM),
        producerId: next?.producerId ?? -1,
        producerEpoch: next?.epoch ?? -1,
      })
    }
    const version = bumpsEpoch ? 2 : 0
    const decision = this.#decide(request, bumpsEpoch)
    if (decision !== 'end') respond(decision)
    else if (!this.#ids.canWrite(version)) respond(ErrorCode.UnsupportedVersion)
    else this.#endings.end(id, { isCommit: committed, version, isFence: false }, respond)
  }

  #decide(request: EndTxnRequest, bumpsEpoch: boolean): Decision {
    const { transactionalId: id } = request
    if (id === '') return ErrorCode.InvalidRequest
    const state = this.#ids.find(id)
    if (state === undefined) return ErrorCode.InvalidProducerIdMapping
    const isBusy = this.#ids.isBusy(id)
    return bumpsEpoch ? decideByEpoch(state, request, isBusy) : decideByState(state, request, isBusy)
  }
}

/**
 * All of a producer's transactions share one epoch, so a retry cannot be distinguished from a new request with the same
 * result.
 */
function decideByState(state: TransactionState, request: EndTxnRequest, isBusy: boolean): Decision {
  if (request.producerId !== state.producerId) return ErrorCode.InvalidProducerIdMapping
  if (request.producerEpoch !== state.epoch) return ErrorCode.ProducerFenced
  if (isBusy) return ErrorCode.ConcurrentTransactions
  if (state.status === Status.Ongoing) return 'end'
  const isRetry = state.status === (request.committed ? Status.CompleteCommit : Status.CompleteAbort)
  return isRetry ? ErrorCode.None : ErrorCode.InvalidTxnState
}

/**
 * `isBusy` is checked first: while a change is in flight, the producer may have an id that the state does not have yet.
 */
function decideByEpoch(state: TransactionState, request: EndTxnRequest, isBusy: boolean): Decision {
  const { producerId, producerEpoch, committed } = request
  if (isBusy) return ErrorCode.ConcurrentTransactions
  const isRetryWithOldId =
    producerId === state.previousProducerId && producerEpoch === CLIENT_EPOCH_MAX && state.epoch === 0
  if (producerId !== state.producerId && !isRetryWithOldId) return ErrorCode.InvalidProducerIdMapping
  const isOver = state.status === Status.CompleteCommit || state.status === Status.CompleteAbort
  // After an older client's transaction, the previous epoch belongs to a fenced producer. Apache Kafka lets that
  // producer back in.
  const isRetryWithOldEpoch = state.version >= 2 && producerEpoch === state.epoch - 1
  const isRetry = isOver && (isRetryWithOldId || isRetryWithOldEpoch)
  if (!isRetry && producerEpoch !== state.epoch) return ErrorCode.ProducerFenced
  if (isRetry) {
    const isSame = state.status === (committed ? Status.CompleteCommit : Status.CompleteAbort)
    return isSame ? ErrorCode.None : ErrorCode.InvalidTxnState
  }
  // A client may abort without knowing whether its transaction has begun.
  return state.status === Status.Ongoing || !committed ? 'end' : ErrorCode.InvalidTxnState
}
