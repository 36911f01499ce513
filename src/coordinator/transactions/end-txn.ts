// EndTxn: a producer commits or aborts its transaction. From version 5 on each transaction has an epoch of its own.
//
// A client that got no answer asks again. In version 5 its epoch tells such a question from one about the next transaction.

import { ErrorCode } from '../../model/error-codes.ts'
import type { EndTxnRequest, EndTxnResponse } from '../../wire/generated/26-end-txn.ts'
import type { RequestEvent } from '../contract.ts'
import type { TransactionTurn } from './contract.ts'
import type { Endings } from './endings.ts'
import { abortableError, fencedError } from './errors.ts'
import { CLIENT_EPOCH_MAX, producerAfter, Status, type TransactionState } from './transaction-state.ts'
import type { TransactionalIds } from './transactional-ids.ts'

const OWN_EPOCHS_FROM = 5
const PRODUCER_FENCED_FROM = 2
const ABORTABLE_FROM = 4

/** What is to be done: end the transaction, or nothing but the answer. */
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
    const hasOwnEpochs = apiVersion >= OWN_EPOCHS_FROM
    const answer = (error: ErrorCode): void => {
      const state = error === ErrorCode.None && hasOwnEpochs ? this.#ids.find(id) : undefined
      const next = state && producerAfter(state)
      this.#turn.respond(token, {
        throttleTimeMs: 0,
        errorCode: abortableError(fencedError(error, apiVersion, PRODUCER_FENCED_FROM), apiVersion, ABORTABLE_FROM),
        producerId: next?.producerId ?? -1,
        producerEpoch: next?.epoch ?? -1,
      })
    }
    const version = hasOwnEpochs ? 2 : 0
    const decision = this.#decide(request, hasOwnEpochs)
    if (decision !== 'end') answer(decision)
    else if (!this.#ids.canWrite(version)) answer(ErrorCode.UnsupportedVersion)
    else this.#endings.end(id, { isCommit: committed, version, isFence: false }, answer)
  }

  #decide(request: EndTxnRequest, hasOwnEpochs: boolean): Decision {
    const { transactionalId: id } = request
    if (id === '') return ErrorCode.InvalidRequest
    const state = this.#ids.find(id)
    if (state === undefined) return ErrorCode.InvalidProducerIdMapping
    const isBusy = this.#ids.isBusy(id)
    return hasOwnEpochs ? decideByEpoch(state, request, isBusy) : decideByState(state, request, isBusy)
  }
}

/** One epoch for all of a producer's transactions: an answer that was lost can't be told from one that says the same again. */
function decideByState(state: TransactionState, request: EndTxnRequest, isBusy: boolean): Decision {
  if (request.producerId !== state.producerId) return ErrorCode.InvalidProducerIdMapping
  if (request.producerEpoch !== state.epoch) return ErrorCode.ProducerFenced
  if (isBusy) return ErrorCode.ConcurrentTransactions
  if (state.status === Status.Ongoing) return 'end'
  const isRepeated = state.status === (request.committed ? Status.CompleteCommit : Status.CompleteAbort)
  return isRepeated ? ErrorCode.None : ErrorCode.InvalidTxnState
}

/** While a change is under way the producer may have an id already that the state has not. So that is looked at first. */
function decideByEpoch(state: TransactionState, request: EndTxnRequest, isBusy: boolean): Decision {
  const { producerId, producerEpoch, committed } = request
  if (isBusy) return ErrorCode.ConcurrentTransactions
  const isRepeatedWithOldId =
    producerId === state.previousProducerId && producerEpoch === CLIENT_EPOCH_MAX && state.epoch === 0
  if (producerId !== state.producerId && !isRepeatedWithOldId) return ErrorCode.InvalidProducerIdMapping
  const isOver = state.status === Status.CompleteCommit || state.status === Status.CompleteAbort
  // After a transaction of an older client the epoch before is that of a producer which was shut out. Apache Kafka lets it in again.
  const isRepeatedWithOldEpoch = state.version >= 2 && producerEpoch === state.epoch - 1
  const isRepeated = isOver && (isRepeatedWithOldId || isRepeatedWithOldEpoch)
  if (!isRepeated && producerEpoch !== state.epoch) return ErrorCode.ProducerFenced
  if (isRepeated) {
    const isSame = state.status === (committed ? Status.CompleteCommit : Status.CompleteAbort)
    return isSame ? ErrorCode.None : ErrorCode.InvalidTxnState
  }
  // A client that does not know whether its transaction has begun aborts it all the same.
  return state.status === Status.Ongoing || !committed ? 'end' : ErrorCode.InvalidTxnState
}
