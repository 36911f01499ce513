// Transactional ids that nobody has used for long leave the log by a tombstone, and memory when the tombstone is in the log.
//
// There may be a million: a pass looks at some at a time, and goes on when their tombstones are written.

import { ErrorCode } from '../../model/error-codes.ts'
import { Timer } from '../turn.ts'
import type { TransactionMachineOptions, TransactionTurn } from './contract.ts'
import { idTombstone } from './transaction-records.ts'
import { Status, type TransactionState } from './transaction-state.ts'
import type { TransactionalIds } from './transactional-ids.ts'

const LOOKED_AT_ONCE = 1000
/** Less would be the same step. */
const PAUSE_MS = 1
/** What a tombstone takes in a batch beside its id, of which a character takes three bytes at most. */
const TOMBSTONE_BYTES = 64
const CHARACTER_BYTES_MAX = 3

export class Expiry {
  readonly #turn: TransactionTurn
  readonly #ids: TransactionalIds
  readonly #options: TransactionMachineOptions
  /** The rest of the pass that is under way. */
  #rest: Iterator<[string, TransactionState]> | null = null
  readonly #timer = new Timer(() => this.#go())

  constructor(turn: TransactionTurn, ids: TransactionalIds, options: TransactionMachineOptions) {
    this.#turn = turn
    this.#ids = ids
    this.#options = options
  }

  start(): void {
    this.#rest = null
    this.#turn.schedule(this.#timer, this.#options.settings.expirationIntervalMs)
  }

  #go(): void {
    this.#rest ??= this.#ids.all()
    const { settings, trustedMs } = this.#options
    const expiredMs = (trustedMs?.() ?? this.#turn.wallMs) - settings.expirationMs
    const expired: string[] = []
    let isLast = false
    for (let count = 0; count < LOOKED_AT_ONCE && !isLast; count++) {
      const next = this.#rest.next()
      if (next.done) isLast = true
      else if (this.#isExpired(next.value, expiredMs)) expired.push(next.value[0])
    }
    this.#remove(expired)
    this.#turn.whenSettled(() => {
      if (isLast) this.start()
      else this.#turn.schedule(this.#timer, PAUSE_MS)
    })
  }

  #isExpired([id, { status, updatedMs }]: [string, TransactionState], expiredMs: number): boolean {
    return updatedMs <= expiredMs && status !== Status.Ongoing && !this.#ids.isBusy(id)
  }

  /** In batches that the topic takes. */
  #remove(ids: readonly string[]): void {
    let batch: string[] = []
    let bytesLeft = this.#options.settings.batchBytesMax
    for (const id of ids) {
      const bytes = TOMBSTONE_BYTES + CHARACTER_BYTES_MAX * id.length
      if (batch.length > 0 && bytes > bytesLeft) {
        this.#write(batch)
        batch = []
        bytesLeft = this.#options.settings.batchBytesMax
      }
      batch.push(id)
      bytesLeft -= bytes
    }
    if (batch.length > 0) this.#write(batch)
  }

  /** What can't be written waits for the next pass. */
  #write(ids: readonly string[]): void {
    for (const id of ids) this.#ids.hold(id)
    this.#turn.append(ids.map(idTombstone), (error) => {
      for (const id of ids) {
        this.#ids.free(id)
        if (error === ErrorCode.None) this.#ids.delete(id)
      }
    })
  }
}
