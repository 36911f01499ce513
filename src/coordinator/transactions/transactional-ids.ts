// The transactional ids of one partition of __transaction_state, and how a state replaces the one before it.
//
// Invariants: an id has the newest state that is in the log. While the next one is being written the id is busy, and whoever asks for
//             another change is sent away. `memory` counts what is there.

import { ErrorCode } from '../../model/error-codes.ts'
import { appendError } from '../append-error.ts'
import { type CoordinatorMemory, textBytes } from '../memory.ts'
import type { TransactionSettings, TransactionTurn } from './contract.ts'
import { partitionsBytes } from './partitions.ts'
import { stateRecord } from './transaction-records.ts'
import { isPrepared, Status, type TransactionState } from './transaction-state.ts'

/** An id beside its text: the state, and its place among the others. Measured. */
const ID_BYTES = 208

export class TransactionalIds {
  readonly #turn: TransactionTurn
  readonly #settings: TransactionSettings
  readonly #memory: CoordinatorMemory
  readonly #states = new Map<string, TransactionState>()
  readonly #busy = new Set<string>()
  /** Ids with an open transaction, and when it began, by the monotonic clock. */
  readonly openSinceMs = new Map<string, number>()
  /** Open transactions that were loaded with a start in the future: one of the clocks was wrong, so nobody knows their age. */
  readonly #undated = new Set<string>()
  /** A change is over, whichever way, and the id may have another. */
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

  /** All is loaded. Only the wall clock knows how long transactions were open before. */
  dateLoaded(): void {
    const { nowMs, wallMs } = this.#turn
    for (const id of this.openSinceMs.keys()) {
      const ageMs = wallMs - this.find(id)!.startMs
      this.openSinceMs.set(id, nowMs - Math.max(0, ageMs))
      if (ageMs < 0) this.#undated.add(id)
    }
  }

  /** The earliest time at which the id's open transaction may have begun, by the wall clock as it is now. */
  earliestStartMs(id: string): number {
    const { nowMs, wallMs } = this.#turn
    return this.#undated.has(id) ? 0 : Math.max(0, wallMs - (nowMs - (this.openSinceMs.get(id) ?? nowMs)))
  }

  hasRoomForNew(id: string): boolean {
    return this.#memory.hasRoomFor(ID_BYTES + textBytes(id))
  }

  /** Whether an open transaction may have more partitions. */
  hasRoomToGrow(state: TransactionState, next: TransactionState): boolean {
    return this.#memory.hasRoomToGrow(partitionsBytes(next.partitions) - partitionsBytes(state.partitions))
  }

  /** Records of level 0 can't say that a transaction is of version 2. */
  canWrite(version: number): boolean {
    return version < 2 || this.#settings.level() >= 1
  }

  /** A change is under way. */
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

  /** For the producer of an id. -1: none can be had now. */
  takeProducerId(id: string, taken: (producerId: number) => void): void {
    this.hold(id)
    const ticket = this.#turn.expectResult((producerId) => {
      this.free(id)
      taken(producerId)
    })
    this.#turn.effects.takeProducerId(ticket)
  }

  /** `settled` hears None when the state is in the log and the id has it, else the error for whoever asked. */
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
