// The state that the parts of a machine share during a step: the time, the effects, the appends and calls in flight,
// and the timers.
import { assert } from '../../base/lib/assert.ts'
import { Deadlines, type Timed } from '../../base/lib/deadlines.ts'
import type { Unthrottled } from '../../base/wire/codec.ts'
import type { CoordinatorEffects, CoordinatorRecord, Token, TransactionProducer } from './contract.ts'

/**
 * A timer that can be postponed at no cost: it keeps its place in the heap, and takes a new one only when it comes up
 * too early. So a heartbeat allocates nothing and moves nothing.
 */
export class Timer implements Timed {
  /** The key in the heap, which is never later than `dueMs`. */
  deadlineMs = 0
  heapIndex = -1
  dueMs = 0
  readonly fire: () => void

  constructor(fire: () => void) {
    this.fire = fire
  }
}

/**
 * Receives the outcome of an append. With no error the records are committed. After REQUEST_TIMED_OUT and
 * NOT_ENOUGH_REPLICAS_AFTER_APPEND they may still become committed, and the client retries. After any other error they
 * never will be.
 */
export type Settled = (error: number) => void

export class Turn<Effects extends CoordinatorEffects = CoordinatorEffects> {
  nowMs = 0
  wallMs = 0
  effects!: Effects
  #nextTicket = 1
  /** The callbacks of the appends in flight, by ticket, in order. */
  readonly #unsettled = new Map<number, Settled[]>()
  #nextCallTicket = 1
  /** The callbacks of the other effects in flight, by ticket. */
  readonly #calls = new Map<number, (result: number) => void>()
  readonly #timers = new Deadlines<Timer>()

  begin(nowMs: number, wallMs: number, effects: Effects): void {
    this.nowMs = nowMs
    this.wallMs = wallMs
    this.effects = effects
  }

  get isIdle(): boolean {
    return this.#unsettled.size === 0 && this.#calls.size === 0
  }

  respond<Response>(token: Token<Response>, response: Unthrottled<NoInfer<Response>>): void {
    this.effects.respond(token, response)
  }

  append(records: readonly CoordinatorRecord[], settled: Settled, producer?: TransactionProducer): void {
    this.effects.append(this.expectAppend(settled), records, producer)
  }

  /** Returns the ticket for an effect that appends. */
  expectAppend(settled: Settled): number {
    this.#unsettled.set(this.#nextTicket, [settled])
    return this.#nextTicket++
  }

  settle(ticket: number, error: number): void {
    const [first] = this.#unsettled.keys()
    assert(first === ticket, 'appends settle in the order of their tickets')
    const waiting = this.#unsettled.get(ticket)!
    this.#unsettled.delete(ticket)
    for (const settled of waiting) settled(error)
  }

  /**
   * Returns the ticket for any other effect that has one result, such as a request to the controller or to another
   * broker.
   */
  expectResult(onResult: (result: number) => void): number {
    this.#calls.set(this.#nextCallTicket, onResult)
    return this.#nextCallTicket++
  }

  onResult(ticket: number, result: number): void {
    const onResult = this.#calls.get(ticket)
    assert(onResult !== undefined, 'an effect has one result')
    this.#calls.delete(ticket)
    onResult(result)
  }

  /** Calls `run` once all appends now in flight have settled, with or without an error. */
  whenSettled(run: () => void): void {
    const last = this.#nextTicket - 1
    const waiting = this.#unsettled.get(last)
    if (waiting === undefined) run()
    else waiting.push(run)
  }

  schedule(timer: Timer, delayMs: number): void {
    timer.dueMs = this.nowMs + delayMs
    if (timer.heapIndex >= 0 && timer.deadlineMs <= timer.dueMs) return
    this.#timers.remove(timer)
    timer.deadlineMs = timer.dueMs
    this.#timers.add(timer)
  }

  cancel(timer: Timer): void {
    this.#timers.remove(timer)
  }

  fireDue(): void {
    for (let timer = this.#timers.popDue(this.nowMs); timer; timer = this.#timers.popDue(this.nowMs)) {
      if (timer.dueMs <= this.nowMs) timer.fire()
      else {
        timer.deadlineMs = timer.dueMs
        this.#timers.add(timer)
      }
    }
  }

  nextDeadlineMs(): number {
    return this.#timers.nextMs()
  }
}
