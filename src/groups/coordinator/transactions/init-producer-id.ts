// InitProducerId: a new producer takes over a transactional id and fences its predecessor. Or a producer recovers from
// an error, and presents its current producer id and epoch (KIP-360).

import { ErrorCode } from '../../../base/model/error-codes.ts'
import { NO_TRANSACTION_TIMEOUT_MS } from '../../../base/model/protocol-values.ts'
import type { InitProducerIdRequest, InitProducerIdResponse } from '../../../base/wire/generated/22-init-producer-id.ts'
import type { RequestEvent } from '../contract.ts'
import type { TransactionSettings, TransactionTurn } from './contract.ts'
import type { Endings } from './endings.ts'
import { fencedError } from './errors.ts'
import {
  CLIENT_EPOCH_MAX,
  isEpochExhausted,
  type NewProducer,
  Status,
  type TransactionState,
  unusedState,
  withProducer,
} from './transaction-state.ts'
import type { TransactionalIds } from './transactional-ids.ts'

const PRODUCER_FENCED_FROM = 4

/** The producer id and epoch that a recovering producer presents. */
interface Presented {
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
    const respond = (error: ErrorCode, producerId = -1, producerEpoch = -1): void =>
      this.#turn.respond(token, {
        errorCode: fencedError(error, apiVersion, PRODUCER_FENCED_FROM),
        producerId,
        producerEpoch,
        ongoingTxnProducerId: -1,
        ongoingTxnProducerEpoch: -1,
      })
    const error = this.#validate(request)
    if (error === ErrorCode.None) this.#start(request, respond)
    else respond(error)
  }

  #validate(request: InitProducerIdRequest): ErrorCode {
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
    respond: (error: ErrorCode, producerId?: number, epoch?: number) => void,
  ): void {
    const id = request.transactionalId!
    const { producerId, producerEpoch, transactionTimeoutMs, enable2Pc } = request
    const known = producerId === -1 ? null : { producerId, epoch: producerEpoch }
    const timeoutMs = enable2Pc ? NO_TRANSACTION_TIMEOUT_MS : transactionTimeoutMs
    const state = this.#ids.find(id)
    const write = (before: TransactionState, producer: Omit<NewProducer, 'timeoutMs'>): void =>
      this.#ids.change(id, withProducer(before, { ...producer, timeoutMs }, this.#turn.wallMs), (error) => {
        if (error === ErrorCode.None) respond(error, producer.producerId, producer.epoch)
        else respond(error)
      })

    const rotate = (before: TransactionState | undefined, lastEpoch: number): void =>
      this.#ids.takeProducerId(id, (newId) => {
        if (newId < 0) respond(ErrorCode.CoordinatorLoadInProgress)
        else write(before ?? unusedState(newId), { producerId: newId, epoch: 0, lastEpoch })
      })

    if (this.#ids.isBusy(id)) respond(ErrorCode.ConcurrentTransactions)
    else if (state === undefined) {
      if (this.#ids.hasRoomForNew(id)) rotate(state, -1)
      else respond(ErrorCode.CoordinatorNotAvailable)
    } else if (known !== null && !isProducerOf(state, known)) respond(ErrorCode.ProducerFenced)
    // The client retries, and then gets the epoch after that of the abort.
    else if (state.status === Status.Ongoing)
      this.#endings.fence(id, (error) => respond(error === ErrorCode.None ? ErrorCode.ConcurrentTransactions : error))
    else if (isEpochExhausted(state.epoch) && (known ?? state).epoch === state.epoch) rotate(state, known?.epoch ?? -1)
    else if (known === null && this.#settings.isRetired?.(state.producerId)) rotate(state, -1)
    else {
      const next = nextProducer(state, known)
      if (next === null) respond(ErrorCode.ProducerFenced)
      else write(state, next)
    }
  }
}

/** Compares producer ids only. The epoch may still be stale. */
function isProducerOf(state: TransactionState, known: Presented): boolean {
  const hasPreviousId = known.producerId === state.previousProducerId && known.epoch >= CLIENT_EPOCH_MAX
  return known.producerId === state.producerId || hasPreviousId
}

/** Returns null if the producer is fenced. A retry presents the previous epoch, and gets the same result again. */
function nextProducer(state: TransactionState, known: Presented | null): Omit<NewProducer, 'timeoutMs'> | null {
  const { producerId, epoch, lastEpoch } = state
  if (known === null) return { producerId, epoch: epoch + 1, lastEpoch: -1 }
  if (known.epoch === epoch) return { producerId, epoch: epoch + 1, lastEpoch: epoch }
  return known.epoch === lastEpoch ? { producerId, epoch, lastEpoch } : null
}
