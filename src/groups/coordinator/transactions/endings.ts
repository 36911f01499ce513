// Ends a transaction, whether its producer, a new producer with the same transactional id, or a timeout ends it:
//
//   new producer id, if the epoch is exhausted → fsync the partitions (commit only) → write Prepare… → respond →
//   markers.ts
//
// Invariant: nothing is decided until the Prepare… record is in the log. Until then the transaction may still end the
// other way.

import { ErrorCode } from '../../../base/model/error-codes.ts'
import type { TransactionSettings, TransactionTurn } from './contract.ts'
import type { Markers } from './markers.ts'
import { flattened } from './partitions.ts'
import { type Ending, isEpochExhausted, prepared, type TransactionState } from './transaction-state.ts'
import type { TransactionalIds } from './transactional-ids.ts'

/**
 * With no error, the Prepare… record is in the log. TRANSACTION_ABORTABLE means that records may be lost, so a commit
 * is impossible.
 */
type Done = (error: ErrorCode) => void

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

  /** The id must not be busy. */
  end(id: string, ending: Ending, done: Done): void {
    const state = this.#ids.find(id)!
    const prepare = (nextProducerId: number): void =>
      this.#sync(id, prepared(state, ending, nextProducerId, this.#turn.wallMs), ending, done)
    if (ending.version < 2 || !isEpochExhausted(state.epoch)) {
      prepare(-1)
      return
    }
    this.#ids.takeProducerId(id, (producerId) => {
      if (producerId < 0) done(ErrorCode.CoordinatorLoadInProgress)
      else prepare(producerId)
    })
  }

  /** Aborts the transaction and fences its producer. The id must not be busy. */
  fence(id: string, done: Done): void {
    const version = this.#settings.level() >= 2 ? 2 : 0
    this.end(id, { isCommit: false, version, isFence: true }, done)
  }

  #sync(id: string, next: TransactionState, { isCommit }: Ending, done: Done): void {
    if (!isCommit) {
      this.#write(id, next, done)
      return
    }
    this.#ids.hold(id)
    const ticket = this.#turn.expectResult((error) => {
      this.#ids.free(id)
      if (error === ErrorCode.None) this.#write(id, next, done)
      else done(error === ErrorCode.TransactionAbortable ? error : ErrorCode.CoordinatorNotAvailable)
    })
    this.#turn.effects.sync(ticket, flattened(next.partitions), this.#ids.earliestStartMs(id))
  }

  #write(id: string, next: TransactionState, done: Done): void {
    this.#ids.change(id, next, (error) => {
      done(error)
      if (error === ErrorCode.None) this.#markers.send(id)
    })
  }
}
