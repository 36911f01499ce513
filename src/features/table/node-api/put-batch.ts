// The puts that go to a partition together, and the order in which a partition's keys get their turns. Pure.

import { KIB } from '../../../base/lib/units.ts'
import { BATCH_HEADER_BYTES } from '../../../base/wire/record-batch.ts'
import type { Times } from '../model/condition.ts'
import { DRIFT_MS_MAX } from '../model/leader-facts.ts'
import type { KeyPuts } from './pending-puts.ts'
import type { Put } from './put.ts'

/** A leader reads a batch of this size even if its topic compresses it, and remembers the keys of several. */
const BATCH_BYTES = 240 * KIB
const BATCH_PUTS_MAX = 2048
/** A leader must not refuse a lease for a drift that the table puts up with. */
const LEASE_SLACK_MS = 2 * DRIFT_MS_MAX
const ALWAYS: Span = { notBeforeMs: 0, beforeMs: Number.POSITIVE_INFINITY }

type Span = Pick<Times, 'notBeforeMs' | 'beforeMs'>

/** The puts of one key that follow each other in a batch. */
export interface Run {
  readonly keyPuts: KeyPuts
  readonly puts: Put[]
}

export class PutBatch {
  readonly runs: Run[] = []
  /**
   * Either all puts are checked or none is. So a put without a condition is never refused for its neighbours, and its
   * retries are those of any idempotent producer.
   */
  isChecked = false
  /** It is null unless a verdict depends on whether a row has expired, or a lease begins. */
  times: Span | null = null
  #count = 0
  #freeBytes: number
  /** The table reckons that the leader has this time now. */
  readonly #leaderMs: number

  constructor(messageBytesMax: number, leaderMs: number) {
    this.#leaderMs = leaderMs
    this.#freeBytes = Math.min(BATCH_BYTES, messageBytesMax) - BATCH_HEADER_BYTES
  }

  get isFull(): boolean {
    return this.#count >= BATCH_PUTS_MAX || (this.#count > 0 && this.#freeBytes <= 0)
  }

  /** Returns false if the put must wait for another batch. A key's puts must be added one after the other. */
  add(keyPuts: KeyPuts, put: Put): boolean {
    if (this.#count === 0) this.isChecked = put.isChecked
    else if (this.isFull || put.bytes > this.#freeBytes || put.isChecked !== this.isChecked) return false
    if (put.wish.lastOffset !== undefined && put.wish.ttlMs !== undefined) this.#beginLease()
    this.#count++
    this.#freeBytes -= put.bytes
    const last = this.runs.at(-1)
    if (last?.keyPuts === keyPuts) last.puts.push(put)
    else this.runs.push({ keyPuts, puts: [put] })
    return true
  }

  /** The put was judged by a row that expires at this time. */
  relyOn({ wish: { lastOffset, isExpiry } }: Put, deadlineMs: number): void {
    if (lastOffset === undefined) return
    const { notBeforeMs, beforeMs } = this.times ?? ALWAYS
    if (lastOffset === null || isExpiry) this.times = { notBeforeMs: Math.max(notBeforeMs, deadlineMs), beforeMs }
    else this.times = { notBeforeMs, beforeMs: Math.min(beforeMs, deadlineMs) }
  }

  /**
   * A leader refuses these times if its clock has gone back, since the table would take the lease for expired. So does
   * a leader whose time is not checked.
   */
  #beginLease(): void {
    const { notBeforeMs, beforeMs } = this.times ?? ALWAYS
    this.times = { notBeforeMs: Math.max(notBeforeMs, this.#leaderMs - LEASE_SLACK_MS), beforeMs }
  }
}

export interface Turn {
  readonly keys: KeyPuts[]
  /** The leader has refused these keys this often in a row. */
  readonly refusalCount: number
}

/**
 * A leader refuses a whole batch for one key. Its other keys then go again without newcomers, so that a hot key cannot
 * get them refused for ever. If they are refused again, they are halved, and wait behind the newcomers.
 */
export class Turns {
  readonly #turns: Turn[] = []

  get isEmpty(): boolean {
    return this.#turns.length === 0
  }

  add(keyPuts: KeyPuts): void {
    const last = this.#turns.at(-1)
    if (last?.refusalCount === 0) last.keys.push(keyPuts)
    else this.#turns.push({ keys: [keyPuts], refusalCount: 0 })
  }

  take(): Turn {
    return this.#turns.shift()!
  }

  /** These keys had no room in their turn's batch. */
  giveBack(turn: Turn): void {
    if (turn.keys.length > 0) this.#turns.unshift(turn)
  }

  onRefused(keys: KeyPuts[], refusalCount: number): void {
    const half = Math.ceil(keys.length / 2)
    if (refusalCount === 1) this.#turns.unshift({ keys, refusalCount })
    else for (const part of [keys.slice(0, half), keys.slice(half)]) this.#turns.push({ keys: part, refusalCount })
  }
}
