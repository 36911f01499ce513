// InitProducerId: a producer starts, and whoever used its transactional id before is shut out. Or it goes on after an error, with the id
// and epoch that it has.

import { ErrorCode } from '../../model/error-codes.ts'
import type { InitProducerIdRequest, InitProducerIdResponse } from '../../wire/generated/22-init-producer-id.ts'
import type { RequestEvent } from '../contract.ts'
import type { TransactionSettings, TransactionTurn } from './contract.ts'
import type { Endings } from './endings.ts'
import { fencedError } from './errors.ts'
import {
  CLIENT_EPOCH_MAX,
  isEpochLast,
  type NewProducer,
  NO_TIMEOUT_MS,
  Status,
  type TransactionState,
  unusedState,
  withProducer,
} from './transaction-state.ts'
import type { TransactionalIds } from './transactional-ids.ts'

const PRODUCER_FENCED_FROM = 4

/** What a producer that goes on says it has. */
interface Known {
  readonly producerId: number
  readonly epoch: number
}

export class InitProducerId {
  readonly #turn: TransactionTurn
  readonly #ids: TransactionalIds
  readonly #endings: Endings
  readonly #settings: TransactionSettings

  constructor(turn: TransactionTurn, ids: TransactionalIds, endings: Endings, settings: TransactionSettings) {
    this.#turn = turn
    this.#ids = ids
    this.#endings = endings
    this.#settings = settings
  }

  onRequest({ token, apiVersion, request }: RequestEvent<InitProducerIdRequest, InitProducerIdResponse>): void {
    const answer = (error: ErrorCode, producerId = -1, producerEpoch = -1): void =>
      this.#turn.respond(token, {
        throttleTimeMs: 0,
        errorCode: fencedError(error, apiVersion, PRODUCER_FENCED_FROM),
        producerId,
        producerEpoch,
        ongoingTxnProducerId: -1,
        ongoingTxnProducerEpoch: -1,
      })
    const refusal = this.#refuse(request)
    if (refusal === ErrorCode.None) this.#start(request, answer)
    else answer(refusal)
  }

  #refuse(request: InitProducerIdRequest): ErrorCode {
    const { timeoutMsMax, isTwoPhaseCommitEnabled } = this.#settings
    const { transactionalId, transactionTimeoutMs, producerId, producerEpoch, enable2Pc, keepPreparedTxn } = request
    if ((producerId === -1) !== (producerEpoch === -1) || !transactionalId) return ErrorCode.InvalidRequest
    if (enable2Pc && !isTwoPhaseCommitEnabled) return ErrorCode.TransactionalIdAuthorizationFailed
    if (keepPreparedTxn) return ErrorCode.UnsupportedVersion
    const isTimeoutValid = enable2Pc || (transactionTimeoutMs > 0 && transactionTimeoutMs <= timeoutMsMax)
    return isTimeoutValid ? ErrorCode.None : ErrorCode.InvalidTransactionTimeout
  }

  #start(
    request: InitProducerIdRequest,
    answer: (error: ErrorCode, producerId?: number, epoch?: number) => void,
  ): void {
    const id = request.transactionalId!
    const { producerId, producerEpoch, transactionTimeoutMs, enable2Pc } = request
    const known = producerId === -1 ? null : { producerId, epoch: producerEpoch }
    const timeoutMs = enable2Pc ? NO_TIMEOUT_MS : transactionTimeoutMs
    const state = this.#ids.find(id)
    const write = (before: TransactionState, producer: Omit<NewProducer, 'timeoutMs'>): void =>
      this.#ids.change(id, withProducer(before, { ...producer, timeoutMs }, this.#turn.wallMs), (error) => {
        if (error === ErrorCode.None) answer(error, producer.producerId, producer.epoch)
        else answer(error)
      })

    const rotate = (before: TransactionState | undefined, lastEpoch: number): void =>
      this.#ids.takeProducerId(id, (newId) => {
        if (newId < 0) answer(ErrorCode.CoordinatorLoadInProgress)
        else write(before ?? unusedState(newId), { producerId: newId, epoch: 0, lastEpoch })
      })

    if (this.#ids.isBusy(id)) answer(ErrorCode.ConcurrentTransactions)
    else if (state === undefined) {
      if (this.#ids.hasRoomForNew(id)) rotate(state, -1)
      else answer(ErrorCode.CoordinatorNotAvailable)
    } else if (known !== null && !isProducerOf(state, known)) answer(ErrorCode.ProducerFenced)
    // The client asks again, and gets the epoch after the abort's.
    else if (state.status === Status.Ongoing)
      this.#endings.fence(id, (error) => answer(error === ErrorCode.None ? ErrorCode.ConcurrentTransactions : error))
    else if (isEpochLast(state.epoch) && (known ?? state).epoch === state.epoch) rotate(state, known?.epoch ?? -1)
    else {
      const next = nextProducer(state, known)
      if (next === null) answer(ErrorCode.ProducerFenced)
      else write(state, next)
    }
  }
}

/** By id only; the epoch may still be an old one. */
function isProducerOf(state: TransactionState, known: Known): boolean {
  const hasPreviousId = known.producerId === state.previousProducerId && known.epoch >= CLIENT_EPOCH_MAX
  return known.producerId === state.producerId || hasPreviousId
}

/** Null: it is shut out. One that got no answer asks again with the epoch before, and gets the same one again. */
function nextProducer(state: TransactionState, known: Known | null): Omit<NewProducer, 'timeoutMs'> | null {
  const { producerId, epoch, lastEpoch } = state
  if (known === null) return { producerId, epoch: epoch + 1, lastEpoch: -1 }
  if (known.epoch === epoch) return { producerId, epoch: epoch + 1, lastEpoch: epoch }
  return known.epoch === lastEpoch ? { producerId, epoch, lastEpoch } : null
}
