// Remembers when records came to a log. Their timestamps do not say so, because producers choose them. Pure, and only
// in memory.
//
// Time counts in slots. Older slots merge into periods of at most an eighth of their age. All logs have the same
// periods, so the counts of a topic's partitions cover the same time.

const SLOT_MS = 10_000
/** This is a little over two hours, which have fewer than 64 periods. */
const KEPT_SLOTS = 832
const MARKS_MAX = 80

/** The time is passed in an object, because V8 would allocate to pass so large a number by itself. */
interface Time {
  readonly wallMs: number
}

/** This is plain data, which follows a log to another shard. */
export interface Arrivals {
  /** Every arrival from this slot on is known. */
  fromSlot: number
  /** An append compares this slot of the last arrival, or -1, since `marks` would cost it two cache misses. */
  lastSlot: number
  /** Each mark is two numbers: a slot, and the first offset that was appended in it. */
  marks: number[] | null
}

export function newArrivals(endOffset: number, time: Time): Arrivals {
  return { fromSlot: endOffset === 0 ? 0 : slotOf(time) + 1, lastSlot: -1, marks: null }
}

export function forgetArrivals(arrivals: Arrivals, time: Time): void {
  arrivals.fromSlot = slotOf(time) + 1
  arrivals.lastSlot = -1
  arrivals.marks = null
}

export function noteArrival(arrivals: Arrivals, batch: { readonly baseOffset: number }, time: Time): void {
  const { marks } = arrivals
  const slot = slotOf(time)
  if (arrivals.lastSlot === slot) return
  // The clock may have gone back, or the log may have been truncated.
  if (marks !== null && (marks.at(-2)! > slot || marks.at(-1)! > batch.baseOffset)) forgetArrivals(arrivals, time)
  arrivals.lastSlot = slot
  if (arrivals.marks === null) arrivals.marks = [slot, batch.baseOffset]
  else if (arrivals.marks.push(slot, batch.baseOffset) === 2 * MARKS_MAX) merge(arrivals, slot)
}

/**
 * Returns the first offset that is known to have come within `ms`, or Infinity. Unless `isExact`, earlier ones may have
 * come too.
 */
export function firstArrival(
  { fromSlot, marks }: Arrivals,
  ms: number,
  time: Time,
): { offset: number; isExact: boolean } {
  const since = periodOf(slotOf({ wallMs: Math.max(0, time.wallMs - ms) }), slotOf(time))
  const offset = marks?.find((_, i) => i % 2 === 1 && marks[i - 1]! >= since) ?? Number.POSITIVE_INFINITY
  return { offset, isExact: since >= fromSlot }
}

/** Keeps the first mark of each period. */
function merge(arrivals: Arrivals, now: number): void {
  const marks = arrivals.marks!
  const oldest = periodOf(now - KEPT_SLOTS, now)
  if (marks[0]! < oldest) arrivals.fromSlot = Math.max(arrivals.fromSlot, oldest)
  const isKept = (at: number) => marks[at]! >= oldest && (at === 0 || marks[at - 2]! < periodOf(marks[at]!, now))
  arrivals.marks = marks.filter((_, i) => isKept(i - (i % 2)))
}

/**
 * Returns the first slot of a slot's period. A period's length is a power of two, and it begins at a multiple of that.
 */
function periodOf(slot: number, now: number): number {
  const length = 1 << Math.max(0, 31 - Math.clz32((now - slot) >> 3))
  const first = slot & -length
  return first === slot ? slot : periodOf(first, now)
}

function slotOf(time: Time): number {
  return (time.wallMs / SLOT_MS) | 0
}
