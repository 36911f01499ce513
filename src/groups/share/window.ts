// The open records of a share partition: those between its start and its end that are not settled. Pure.
//
// Each has a slot in a few typed arrays, so it takes 23 bytes and no object, however far it lies from the others. When
// the slots are used up, a sweep drops those of settled records. Blocks of slots have counts and deadlines, so that a
// search passes millions of waiting records.
//
// Invariants: slots are in the order of their offsets, since records enter only at the end. An offset without a slot is
//             settled. Only `enter` and `trim` sweep, so a slot's number is valid until then.

export const NO_SLOT = -1
const BLOCK_SHIFT = 10
const SLOTS_MIN = 64
/** A search first tries this many slots after the one that it has found last. */
const NEAR_SLOTS = 4
/** A window with no more slots than this never shrinks. */
const KEPT_SLOTS = 8192

export const State = {
  /** It is acknowledged or archived, and that is committed or needs no write. */
  Settled: 0,
  Available: 1,
  Acquired: 2,
  /** A write will settle it. */
  Settling: 3,
  /** A write will give it back, with its delivery count. */
  Returning: 4,
  /** It waits for its delay or its backoff. */
  Waiting: 5,
  /** An earlier record with its key is open. */
  Blocked: 6,
  /** It is rejected or at the delivery count limit, and waits for its turn to become a dead letter. */
  Doomed: 7,
  /** It is on its way to the dead-letter topic. */
  Dying: 8,
} as const
export type State = (typeof State)[keyof typeof State]
const STATES = Object.keys(State).length

/** A window as plain data. The rest follows from it. */
export type WindowCopy = Pick<
  Window,
  | 'start'
  | 'end'
  | 'openCount'
  | 'gapCount'
  | 'slotCount'
  | 'offsets'
  | 'states'
  | 'deliveryCounts'
  | 'holders'
  | 'timesMs'
  | 'keys'
>

export class Window {
  /** Every offset before it is settled. */
  start: number
  /** No offset from it on has entered. */
  end: number
  /** The number of open records in each state. */
  readonly counts = new Int32Array(STATES)
  openCount = 0
  /** The runs of settled offsets between open ones. Each is a range of the stored state. */
  gapCount = 0
  /** No lock and no wait ends earlier. */
  deadlineMs = Number.POSITIVE_INFINITY
  offsets = new Float64Array(0)
  states = new Uint8Array(0)
  deliveryCounts = new Int16Array(0)
  holders = new Int32Array(0)
  /** The end of a lock, or of a wait. */
  timesMs = new Float64Array(0)
  /** Key order creates it at its first use. A record that is in no key's chain has NaN. */
  keys: Float64Array | null = null
  /** The slots from this one on are unused. */
  slotCount = 0
  sweepCount = 0
  /**
   * For each block, these have the number of its records in each state, and a time before which none of them is due.
   */
  #blockCounts = new Uint16Array(0)
  #blockDeadlinesMs = new Float64Array(0)
  /** The slots before it are settled. */
  #head = 0
  #recent = 0

  constructor(start: number) {
    this.start = start
    this.end = start
  }

  /** The window takes the copy's arrays over. */
  static from(copy: WindowCopy): Window {
    const window = new Window(copy.start)
    window.#allocate(copy.states.length)
    Object.assign(window, copy)
    window.#sweep(copy.states.length)
    return window
  }

  /** The copy shares the arrays, so this window must not be used any more. */
  copy(): WindowCopy {
    const { start, end, openCount, gapCount, slotCount, offsets, states, deliveryCounts, holders, timesMs, keys } = this
    return { start, end, openCount, gapCount, slotCount, offsets, states, deliveryCounts, holders, timesMs, keys }
  }

  /** Returns the first slot with this offset or a later one, or `slotCount`. Offsets mostly come in a row. */
  slotFrom(offset: number): number {
    const { offsets, slotCount } = this
    for (let slot = this.#recent + 1; slot < slotCount && slot <= this.#recent + NEAR_SLOTS; slot++) {
      if (offsets[slot] !== offset) continue
      this.#recent = slot
      return slot
    }
    let low = this.#head
    for (let high = slotCount; low < high;) {
      const middle = (low + high) >>> 1
      if (offsets[middle]! < offset) low = middle + 1
      else high = middle
    }
    this.#recent = low
    return low
  }

  /** Whether the slot has this offset, and it is open. The slot need not exist. */
  isOpen(slot: number, offset: number): boolean {
    return slot >= 0 && slot < this.slotCount && this.offsets[slot] === offset && this.states[slot] !== State.Settled
  }

  /** The offset at the end enters as available. Returns its slot. */
  enter(deliveryCount: number): number {
    if (this.slotCount === this.states.length) this.#sweep(this.slotCount)
    const slot = this.slotCount++
    this.offsets[slot] = this.end++
    this.states[slot] = State.Available
    this.deliveryCounts[slot] = deliveryCount
    if (this.keys !== null) this.keys[slot] = Number.NaN
    this.openCount++
    this.#count(slot, 1)
    return slot
  }

  /** The offsets from the end up to `end` enter as settled. */
  skipTo(end: number): void {
    if (this.openCount === 0) this.start = end
    else if (this.isOpen(this.slotCount - 1, this.end - 1)) this.gapCount++
    this.end = end
  }

  /** Changes the state of an open record. After some are settled, call `advanceStart`. */
  set(slot: number, state: State): void {
    this.#count(slot, -1)
    this.states[slot] = state
    if (state === State.Settled) this.#onSettled(slot)
    else this.#count(slot, 1)
  }

  setTime(slot: number, timeMs: number): void {
    this.timesMs[slot] = timeMs
    if (timeMs < this.#blockDeadlinesMs[slot >> BLOCK_SHIFT]!) this.#blockDeadlinesMs[slot >> BLOCK_SHIFT] = timeMs
    if (timeMs < this.deadlineMs) this.deadlineMs = timeMs
  }

  advanceStart(): void {
    while (this.#head < this.slotCount && this.states[this.#head] === State.Settled) this.#head++
    this.start = this.firstOpen(State.Settled)
  }

  /** Returns the first open offset that does not have this state, or the end. */
  firstOpen(except: State): number {
    const { states, slotCount } = this
    for (let slot = this.#head; slot < slotCount; slot++)
      if (states[slot] !== State.Settled && states[slot] !== except) return this.offsets[slot]!
    return this.end
  }

  /** Returns the first slot from this one on that has the state, or NO_SLOT. */
  find(state: State, from: number): number {
    if (this.counts[state] === 0) return NO_SLOT
    const { states, slotCount } = this
    for (let slot = Math.max(from, this.#head); slot < slotCount;) {
      const block = slot >> BLOCK_SHIFT
      const end = Math.min(slotCount, (block + 1) << BLOCK_SHIFT)
      if (this.#blockCounts[block * STATES + state] === 0) slot = end
      for (; slot < end; slot++) if (states[slot] === state) return slot
    }
    return NO_SLOT
  }

  forEachIn(state: State, visit: (slot: number) => void): void {
    for (let slot = this.find(state, 0); slot !== NO_SLOT; slot = this.find(state, slot + 1)) visit(slot)
  }

  /** Visits the acquired and the waiting records whose time has come. The visitor gives each another state. */
  forEachDue(nowMs: number, visit: (slot: number) => void): void {
    if (nowMs < this.deadlineMs) return
    const { states, timesMs, slotCount } = this
    const deadlinesMs = this.#blockDeadlinesMs
    this.deadlineMs = Number.POSITIVE_INFINITY
    for (let block = 0; block < deadlinesMs.length; block++) {
      if (deadlinesMs[block]! <= nowMs) {
        deadlinesMs[block] = Number.POSITIVE_INFINITY
        for (let slot = block << BLOCK_SHIFT; slot < slotCount && slot >> BLOCK_SHIFT === block; slot++) {
          if (!hasTimer(states[slot]!)) continue
          if (timesMs[slot]! <= nowMs) visit(slot)
          else this.setTime(slot, timesMs[slot]!)
        }
      }
      this.deadlineMs = Math.min(this.deadlineMs, deadlinesMs[block]!)
    }
  }

  /** Gives memory back once most slots are unused. */
  trim(): void {
    if (this.states.length > Math.max(KEPT_SLOTS, 3 * this.openCount)) this.#sweep(KEPT_SLOTS)
  }

  #count(slot: number, by: number): void {
    const state = this.states[slot]!
    this.counts[state]! += by
    this.#blockCounts[(slot >> BLOCK_SHIFT) * STATES + state]! += by
  }

  /** Everything before the start counts as one settled run, which is no gap. */
  #onSettled(slot: number): void {
    const offset = this.offsets[slot]!
    if (this.isOpen(slot - 1, offset - 1)) this.gapCount++
    if (offset + 1 < this.end && !this.isOpen(slot + 1, offset + 1)) this.gapCount--
    this.openCount--
  }

  /** A quarter of the slots at least is free afterwards, so a record pays for a few moves. */
  #sweep(slotsMin: number): void {
    const { offsets, states, deliveryCounts, holders, timesMs, keys, slotCount, openCount } = this
    const capacity = 4 * openCount < 3 * slotsMin ? slotsMin : SLOTS_MIN + Math.ceil(1.5 * openCount)
    if (capacity !== states.length) this.#allocate(capacity)
    this.counts.fill(0)
    this.#blockCounts.fill(0)
    this.#blockDeadlinesMs.fill(Number.POSITIVE_INFINITY)
    for (let from = this.#head, to = 0; from < slotCount; from++) {
      if (states[from] === State.Settled) continue
      this.offsets[to] = offsets[from]!
      this.states[to] = states[from]!
      this.deliveryCounts[to] = deliveryCounts[from]!
      this.holders[to] = holders[from]!
      if (hasTimer(states[from]!)) this.setTime(to, timesMs[from]!)
      else this.timesMs[to] = timesMs[from]!
      if (keys !== null) this.keys![to] = keys[from]!
      this.#count(to++, 1)
    }
    this.slotCount = openCount
    this.#head = 0
    this.sweepCount++
  }

  #allocate(capacity: number): void {
    const blockCount = (capacity >> BLOCK_SHIFT) + 1
    this.offsets = new Float64Array(capacity)
    this.states = new Uint8Array(capacity)
    this.deliveryCounts = new Int16Array(capacity)
    this.holders = new Int32Array(capacity)
    this.timesMs = new Float64Array(capacity)
    this.keys &&= new Float64Array(capacity)
    this.#blockCounts = new Uint16Array(blockCount * STATES)
    this.#blockDeadlinesMs = new Float64Array(blockCount)
  }
}

function hasTimer(state: number): boolean {
  return state === State.Acquired || state === State.Waiting
}
