// How a transaction ends, whoever ends it: its producer, the next one of the same id, or time.
//
//   an id for the producer, if its epochs end → what it wrote is on disk → PREPARE… is in the log, and whoever asked hears of it → markers.ts
//
// Invariant: until PREPARE… is in the log nothing has happened, and the transaction may end otherwise.

import { ErrorCode } from '../../model/error-codes.ts'
import type { TransactionSettings, TransactionTurn } from './contract.ts'
import type { Markers } from './markers.ts'
import { flattened } from './partitions.ts'
import { type Ending, isEpochLast, prepared, type TransactionState } from './transaction-state.ts'
import type { TransactionalIds } from './transactional-ids.ts'

/** None: PREPARE… is in the log. TransactionAbortable: it cannot be committed, for records of it may be lost. */
type Answered = (error: ErrorCode) => void

export class Endings {
  readonly #turn: TransactionTurn
  readonly #ids: TransactionalIds
  readonly #markers: Markers
  readonly #settings: TransactionSettings

  constructor(turn: TransactionTurn, ids: TransactionalIds, markers: Markers, settings: TransactionSettings) {
    this.#settings = settings
    this.#turn = turn
    this.#ids = ids
    this.#markers = markers
  }

  /** The id is not busy. */
  end(id: string, ending: Ending, answered: Answered): void {
    const state = this.#ids.find(id)!
    const go = (nextProducerId: number): void =>
      this.#sync(id, prepared(state, ending, nextProducerId, this.#turn.wallMs), ending, answered)
    if (ending.version < 2 || !isEpochLast(state.epoch)) {
      go(-1)
      return
    }
    this.#ids.takeProducerId(id, (producerId) => {
      if (producerId < 0) answered(ErrorCode.CoordinatorLoadInProgress)
      else go(producerId)
    })
  }

  /** Somebody else aborts the producer's transaction. The id is not busy. */
  fence(id: string, answered: Answered): void {
    const version = this.#settings.level() >= 2 ? 2 : 0
    this.end(id, { isCommit: false, version, isFence: true }, answered)
  }

  #sync(id: string, next: TransactionState, { isCommit }: Ending, answered: Answered): void {
    if (!isCommit) {
      this.#write(id, next, answered)
      return
    }
    this.#ids.hold(id)
    const ticket = this.#turn.expectResult((error) => {
      this.#ids.free(id)
      if (error === ErrorCode.None) this.#write(id, next, answered)
      else answered(error === ErrorCode.TransactionAbortable ? error : ErrorCode.CoordinatorNotAvailable)
    })
    this.#turn.effects.sync(ticket, flattened(next.partitions), this.#ids.earliestStartMs(id))
  }

  #write(id: string, next: TransactionState, answered: Answered): void {
    this.#ids.change(id, next, (error) => {
      answered(error)
      if (error === ErrorCode.None) this.#markers.send(id)
    })
  }
}
