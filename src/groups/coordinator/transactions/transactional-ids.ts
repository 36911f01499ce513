// The transactional ids of one partition of __transaction_state, and the writes that change their states.
//
// Invariants: an id has the newest state that is in the log. While the next state is being written the id is busy, and
//             other changes are rejected. `memory` accounts for every id.

import { ErrorCode } from '../../../base/model/error-codes.ts'
import { appendError } from '../append-error.ts'
import { type CoordinatorMemory, textBytes } from '../memory.ts'
import type { TransactionSettings, TransactionTurn } from './contract.ts'
import { partitionsBytes } from './partitions.ts'
import { stateRecord } from './transaction-records.ts'
import { isPrepared, Status, type TransactionState } from './transaction-state.ts'

/** The measured memory of an id's state and map entry, without the id's string. */
const ID_BYTES = 208

export class TransactionalIds {
  readonly #turn: TransactionTurn
  readonly #settings: TransactionSettings
  readonly #memory: CoordinatorMemory
  readonly #states = new Map<string, TransactionState>()
  readonly #busy = new Set<string>()
  /** The start of each open transaction by the monotonic clock, by id. */
  readonly openSinceMs = new Map<string, number>()
  /**
   * The open transactions that were loaded with a start in the future. One of the clocks was wrong, so their age is
   * unknown.
   */
  readonly #undated = new Set<string>()
  /** Called when a change has settled, with or without an error, and the id is not busy. */
  onFree: (id: string) => void = () => undefined

  constructor(turn: TransactionTurn, settings: TransactionSettings, memory: CoordinatorMemory) {
    this.#turn = turn
    this.#settings = settings
    this.#memory = memory
  }

  find(id: string): TransactionState | undefined {
    return this.#states.get(id)
  }

  all(): IterableIterator<[string, TransactionState]> {
    return this.#states.entries()
  }

  get count(): number {
    return this.#states.size
  }

  /** No id may be busy. */
  copy() {
    return { states: this.#states, openSinceMs: this.openSinceMs, undated: this.#undated }
  }

  restore({ states, openSinceMs, undated }: ReturnType<TransactionalIds['copy']>): void {
    for (const [id, state] of states) this.set(id, state)
    for (const [id, sinceMs] of openSinceMs) this.openSinceMs.set(id, sinceMs)
    for (const id of undated) this.#undated.add(id)
  }

  /** Runs after the load. Only the wall clock can tell how long the loaded transactions have been open. */
  dateLoaded(): void {
    const { nowMs, wallMs } = this.#turn
    for (const id of this.openSinceMs.keys()) {
      const ageMs = wallMs - this.find(id)!.startMs
      this.openSinceMs.set(id, nowMs - Math.max(0, ageMs))
      if (ageMs < 0) this.#undated.add(id)
    }
  }

  /** Returns the earliest time at which the id's open transaction may have begun, by the current wall clock. */
  earliestStartMs(id: string): number {
    const { nowMs, wallMs } = this.#turn
    return this.#undated.has(id) ? 0 : Math.max(0, wallMs - (nowMs - (this.openSinceMs.get(id) ?? nowMs)))
  }

  hasRoomForNew(id: string): boolean {
    return this.#memory.hasRoomFor(ID_BYTES + textBytes(id))
  }

  /** Returns whether there is memory for the transaction's new partitions. */
  hasRoomToGrow(state: TransactionState, next: TransactionState): boolean {
    return this.#memory.hasRoomToGrow(partitionsBytes(next.partitions) - partitionsBytes(state.partitions))
  }

  /** Records of level 0 cannot mark a transaction as version 2. */
  canWrite(version: number): boolean {
    return version < 2 || this.#settings.level() >= 1
  }

  /** Returns whether a change is in flight, or the transaction is ending. */
  isBusy(id: string): boolean {
    const state = this.#states.get(id)
    return this.#busy.has(id) || (state !== undefined && isPrepared(state))
  }

  hold(id: string): void {
    this.#busy.add(id)
  }

  free(id: string): void {
    this.#busy.delete(id)
  }

  /** Keeps the id busy while a producer id is allocated. `taken` gets -1 if none is available now. */
  takeProducerId(id: string, taken: (producerId: number) => void): void {
    this.hold(id)
    const ticket = this.#turn.expectResult((producerId) => {
      this.free(id)
      taken(producerId)
    })
    this.#turn.effects.takeProducerId(ticket)
  }

  /** Writes the next state. `settled` gets None once it is in the log and applied, or else the error for the client. */
  change(id: string, next: TransactionState, settled: (error: ErrorCode) => void): void {
    const record = stateRecord(id, next, this.#settings.level())
    this.hold(id)
    this.#turn.append([record], (error) => {
      this.free(id)
      if (error === ErrorCode.None) this.set(id, next)
      settled(appendError(error) as ErrorCode)
      if (!this.isBusy(id)) this.onFree(id)
    })
  }

  set(id: string, next: TransactionState): void {
    const state = this.#states.get(id)
    this.#memory.add(bytesOf(id, next) - bytesOf(id, state))
    this.#states.set(id, next)
    if (next.status !== Status.Ongoing) this.#close(id)
    else if (!this.openSinceMs.has(id)) this.openSinceMs.set(id, this.#turn.nowMs)
  }

  delete(id: string): void {
    this.#memory.add(-bytesOf(id, this.#states.get(id)))
    this.#states.delete(id)
    this.#close(id)
  }

  #close(id: string): void {
    this.openSinceMs.delete(id)
    this.#undated.delete(id)
  }
}

function bytesOf(id: string, state: TransactionState | undefined): number {
  return state === undefined ? 0 : ID_BYTES + textBytes(id) + partitionsBytes(state.partitions)
}
