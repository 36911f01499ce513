// Aborts transactions that have been open for longer than their producer's `transaction.timeout.ms`.
//
// Time is measured by the monotonic clock, so a jump of the wall clock aborts nothing.

import { NO_TRANSACTION_TIMEOUT_MS } from '../../../base/model/protocol-values.ts'
import { Timer } from '../turn.ts'
import type { TransactionSettings, TransactionTurn } from './contract.ts'
import type { Endings } from './endings.ts'
import type { TransactionalIds } from './transactional-ids.ts'

export class Timeouts {
  readonly #turn: TransactionTurn
  readonly #ids: TransactionalIds
  readonly #endings: Endings
  readonly #settings: TransactionSettings
  readonly #timer = new Timer(() => this.#onCheck())

  constructor(turn: TransactionTurn, ids: TransactionalIds, endings: Endings, settings: TransactionSettings) {
    this.#turn = turn
    this.#ids = ids
    this.#endings = endings
    this.#settings = settings
  }

  /** The time of the next check. */
  get dueMs(): number {
    return this.#timer.dueMs
  }

  start(dueMs = this.#turn.nowMs + this.#settings.timeoutIntervalMs): void {
    this.#turn.schedule(this.#timer, dueMs - this.#turn.nowMs)
  }

  #onCheck(): void {
    for (const [id, sinceMs] of this.#ids.openSinceMs) {
      const { timeoutMs } = this.#ids.find(id)!
      const isOver = timeoutMs !== NO_TRANSACTION_TIMEOUT_MS && this.#turn.nowMs - sinceMs > timeoutMs
      // If the abort fails, the next check retries.
      if (isOver && !this.#ids.isBusy(id)) this.#endings.fence(id, () => {})
    }
    this.start()
  }
}
