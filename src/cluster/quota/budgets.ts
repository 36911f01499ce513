// The use of each quota, in memory that all threads of a node share: a budget is the node's, whichever shards its
// connections are on.
//
// A budget is a leaky bucket. Use fills it, it drains at the quota's rate, and a client is paused for as long as it
// overflows. It begins to drain only `delayMs` after its first use. So a fresh client may use a whole window at once,
// as in Kafka, but has then had that window.
//
// A change of the quota never lengthens a pause. A lower one shrinks the level with the bucket, so what was allowed is
// no debt.
//
// The table is bounded, because client ids are free text. A new budget replaces the one of its set that will be empty
// first.
import { createHash } from 'node:crypto'

const SETS = 2048
const WAYS = 8
/** The words of an entry. A key of 0 marks a free one. */
const KEY = 0
const LEVEL = 1
const DRAINS_FROM_MS = 2
const EMPTY_AT_MS = 3
const PER_MS = 4
const ENTRY_WORDS = 5
/**
 * Before a bucket drains, an overflow pauses for this long at least, or the client would return to the same overflow at
 * once.
 */
const WAITING_PAUSE_MS = 100

export function createBudgetsMemory(): SharedArrayBuffer {
  return new SharedArrayBuffer(SETS * (WAYS * ENTRY_WORDS * 8 + 4))
}

export interface BudgetShape {
  /** The capacity, as the time that the quota takes to fill it. */
  readonly capacityMs: number
  readonly delayMs: number
  /** An overflow beyond this much time is forgiven. */
  readonly overflowMsMax: number
}

/** One quota for one name. */
export class Budget {
  readonly set: number
  readonly key: number
  readonly perMs: number
  readonly shape: BudgetShape

  constructor(name: string, perSecond: number, shape: BudgetShape) {
    // With a cryptographic hash, no client can choose an id that uses up another's budget.
    const hash = createHash('sha256').update(name).digest()
    this.set = hash.readUInt32BE(0) % SETS
    this.key = hash.readUIntBE(4, 6) + 1
    this.perMs = perSecond / 1000
    this.shape = shape
  }
}

export class Budgets {
  readonly #entries: Float64Array
  /** Each set has a lock, which is held for a few instructions. */
  readonly #locks: Int32Array

  constructor(memory: SharedArrayBuffer) {
    this.#entries = new Float64Array(memory, 0, SETS * WAYS * ENTRY_WORDS)
    this.#locks = new Int32Array(memory, this.#entries.byteLength, SETS)
  }

  /**
   * Adds to the use, or takes some back, and returns the pause in milliseconds. All threads must pass the same clock's
   * time.
   */
  add(budget: Budget, amount: number, nowMs: number): number {
    const locks = this.#locks
    while (Atomics.compareExchange(locks, budget.set, 0, 1) !== 0);
    const pauseMs = this.#add(budget, amount, nowMs)
    Atomics.store(locks, budget.set, 0)
    return pauseMs
  }

  #add({ set, key, perMs, shape }: Budget, amount: number, nowMs: number): number {
    const entries = this.#entries
    const at = this.#find(set, key)
    const isKnown = entries[at + KEY] === key
    if (!isKnown && amount <= 0) return 0
    // The clock may have gone back.
    let drainsFromMs = Math.min(entries[at + DRAINS_FROM_MS]!, nowMs + shape.delayMs)
    const scale = Math.min(1, perMs / entries[at + PER_MS]!)
    let level = isKnown ? entries[at + LEVEL]! * scale - Math.max(0, nowMs - drainsFromMs) * perMs : 0
    drainsFromMs = level > 0 ? Math.max(drainsFromMs, nowMs) : nowMs + shape.delayMs
    level = Math.min(Math.max(0, level) + amount, (shape.capacityMs + shape.overflowMsMax) * perMs)
    entries[at + KEY] = key
    entries[at + LEVEL] = level
    entries[at + PER_MS] = perMs
    entries[at + DRAINS_FROM_MS] = drainsFromMs
    entries[at + EMPTY_AT_MS] = drainsFromMs + level / perMs
    const overflowMs = level / perMs - shape.capacityMs
    return overflowMs > 0 ? Math.ceil(Math.max(overflowMs, Math.min(drainsFromMs - nowMs, WAITING_PAUSE_MS))) : 0
  }

  /** Returns the entry with the key, or else the one to replace. */
  #find(set: number, key: number): number {
    const entries = this.#entries
    const first = set * WAYS * ENTRY_WORDS
    let emptiest = first
    for (let at = first; at < first + WAYS * ENTRY_WORDS; at += ENTRY_WORDS) {
      if (entries[at + KEY] === key) return at
      if (entries[at + EMPTY_AT_MS]! < entries[emptiest + EMPTY_AT_MS]!) emptiest = at
    }
    return emptiest
  }
}
