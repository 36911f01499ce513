// Expires transactional ids after `transactional.id.expiration.ms`. An id is removed from memory once its tombstone is
// in the log.
//
// There may be a million ids, so a pass scans them in slices, and continues when a slice's tombstones have settled.

import { ErrorCode } from '../../../base/model/error-codes.ts'
import { CHARACTER_BYTES_MAX, TOMBSTONE_BYTES } from '../record-bytes.ts'
import { Timer } from '../turn.ts'
import type { TransactionMachineOptions, TransactionTurn } from './contract.ts'
import { idTombstone } from './transaction-records.ts'
import { Status, type TransactionState } from './transaction-state.ts'
import type { TransactionalIds } from './transactional-ids.ts'

const SLICE_IDS = 1000
/** A shorter delay would run the next slice in the same step. */
const SLICE_DELAY_MS = 1

export class Expiry {
  readonly #turn: TransactionTurn
  readonly #ids: TransactionalIds
  readonly #options: TransactionMachineOptions
  /** The ids that the current pass has yet to scan. */
  #remaining: Iterator<[string, TransactionState]> | null = null
  readonly #timer = new Timer(() => this.#scanSlice())

  constructor(turn: TransactionTurn, ids: TransactionalIds, options: TransactionMachineOptions) {
    this.#turn = turn
    this.#ids = ids
    this.#options = options
  }

  /** The time of the next pass, or of the next slice of this one. */
  get dueMs(): number {
    return this.#timer.dueMs
  }

  start(dueMs = this.#turn.nowMs + this.#options.settings.expirationIntervalMs): void {
    this.#remaining = null
    this.#turn.schedule(this.#timer, dueMs - this.#turn.nowMs)
  }

  #scanSlice(): void {
    this.#remaining ??= this.#ids.all()
    const { settings, trustedMs } = this.#options
    const expiredMs = (trustedMs?.() ?? this.#turn.wallMs) - settings.expirationMs
    const expired: string[] = []
    let isLast = false
    for (let count = 0; count < SLICE_IDS && !isLast; count++) {
      const next = this.#remaining.next()
      if (next.done) isLast = true
      else if (this.#isExpired(next.value, expiredMs)) expired.push(next.value[0])
    }
    this.#remove(expired)
    this.#turn.whenSettled(() => {
      if (isLast) this.start()
      else this.#turn.schedule(this.#timer, SLICE_DELAY_MS)
    })
  }

  #isExpired([id, { status, updatedMs }]: [string, TransactionState], expiredMs: number): boolean {
    return updatedMs <= expiredMs && status !== Status.Ongoing && !this.#ids.isBusy(id)
  }

  /** Splits the tombstones into batches of at most `message.max.bytes`. */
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

  /** If the append fails, the next pass retries. */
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
