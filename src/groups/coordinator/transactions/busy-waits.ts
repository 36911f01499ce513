// Delays additions of partitions while their transactional id is busy. Usually the previous transaction is still
// ending, or the first partition of this one is being written. The additions wait briefly and are then made together.

import type { ErrorCode } from '../../../base/model/error-codes.ts'
import type { PartitionsSchema } from '../../../base/wire/generated/transaction-records.ts'
import { Timer } from '../turn.ts'
import type { TransactionTurn } from './contract.ts'

/** After this time the producer gets CONCURRENT_TRANSACTIONS, as from Apache Kafka. */
const WAIT_MS_MAX = 100

export interface Producer {
  readonly transactionalId: string
  readonly producerId: number
  readonly producerEpoch: number
}

export interface Addition {
  readonly producer: Producer
  readonly partitions: readonly PartitionsSchema[]
  readonly settled: (error: ErrorCode) => void
}

export class BusyWaits {
  readonly #turn: TransactionTurn
  readonly #onLate: (addition: Addition) => void
  /** The waiting additions by transactional id, oldest first. */
  readonly #waiting = new Map<string, { readonly untilMs: number; readonly additions: Addition[] }>()
  readonly #timer = new Timer(() => this.#endLate())

  /** `onLate` is called for an addition whose id is still busy after the wait. */
  constructor(turn: TransactionTurn, onLate: (addition: Addition) => void) {
    this.#turn = turn
    this.#onLate = onLate
  }

  add(addition: Addition): void {
    const { transactionalId: id } = addition.producer
    const known = this.#waiting.get(id)
    if (known !== undefined) {
      known.additions.push(addition)
      return
    }
    if (this.#waiting.size === 0) this.#turn.schedule(this.#timer, WAIT_MS_MAX)
    this.#waiting.set(id, { untilMs: this.#turn.nowMs + WAIT_MS_MAX, additions: [addition] })
  }

  /** Removes and returns the id's waiting additions. */
  take(id: string): readonly Addition[] {
    const waiting = this.#waiting.get(id)
    if (waiting === undefined) return NOTHING
    this.#waiting.delete(id)
    return waiting.additions
  }

  #endLate(): void {
    const { nowMs } = this.#turn
    for (const [id, { untilMs }] of this.#waiting) {
      if (untilMs > nowMs) {
        this.#turn.schedule(this.#timer, untilMs - nowMs)
        return
      }
      for (const addition of this.take(id)) this.#onLate(addition)
    }
  }
}

const NOTHING: readonly Addition[] = []
