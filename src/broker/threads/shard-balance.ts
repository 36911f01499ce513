// Decides when partitions move between shards. Each shard compiles, warms and caches its own copy of the program, so a light
// load costs least on one shard. Partitions gather there while the total load is light, and spread when one shard is nearly saturated.
//
// Pure: measurements in, shifts out. The driver (shard-balancer.ts) reports the outcome of a shift before the next measurement.
//
// Invariant: partitions gather only while the load is light, and spread only while it is not. So no partition moves back and
//            forth.
import type { PartitionLoad } from '../../shard/reports/partition-loads.ts'

/**
 * Both are shares of a core. The load is light while all shards together run for less than LIGHT_MAX; one shard serves it in
 * about half of that time. A shard is full if it runs, or waits for a core, for at least FULL_MIN.
 */
const LIGHT_MAX = 0.5
const FULL_MIN = 0.6
/** Partitions spread only if another shard has less than this share of the full shard's load. */
const SPREAD_SHARE_MAX = 0.6
/** A shard with less load than this sleeps nearly all the time. */
const IDLE_MAX = 0.005
/** The backoff for a shard from which no partition could move. */
const BACKOFF_MS = 60_000

/** How a shard's thread spent the time since the last measurement, as shares of that time. */
export interface ShardTime {
  /** The share in which it ran on a core. */
  readonly ran: number
  /** The share in which it was runnable while other threads had the cores. */
  readonly waited: number
}

/** A gather moves the partitions of one shard to another. A spread moves them to all shards with less load. */
export type Shift =
  | { readonly kind: 'gather'; readonly from: number; readonly to: number }
  /** `wanted` is the load of each shard, as a share of a core. */
  | { readonly kind: 'spread'; readonly from: number; readonly wanted: readonly number[] }

export class ShardBalance {
  readonly #lightMsMin: number
  /** The time since which the load has been light, or Infinity while it is not. */
  #lightSinceMs = Number.POSITIVE_INFINITY
  /** A shard was full at the last measurement. */
  #wasFull = false
  /** The end of each shard's backoff. */
  readonly #backoffUntilMs: number[] = []

  /** `lightMsMin` is how long the load must be light before partitions gather (millrace.shards.gather.ms). */
  constructor(lightMsMin: number) {
    this.#lightMsMin = lightMsMin
  }

  /** `times` has one entry for each shard. */
  measured(nowMs: number, times: readonly ShardTime[]): Shift[] {
    const isLight = times.reduce((sum, { ran }) => sum + ran, 0) < LIGHT_MAX
    this.#lightSinceMs = isLight ? Math.min(this.#lightSinceMs, nowMs) : Number.POSITIVE_INFINITY
    const wanted = times.map(({ ran, waited }) => ran + waited)
    const fullest = indexOfMost(wanted)
    const isFull = !isLight && wanted[fullest]! >= FULL_MIN
    const isWorthIt = Math.min(...wanted) < wanted[fullest]! * SPREAD_SHARE_MAX
    const spreads = isFull && this.#wasFull && isWorthIt && !this.#isBackingOff(fullest, nowMs)
    // After a spread, the load is measured again before more partitions move.
    this.#wasFull = isFull && !spreads
    if (spreads) return [{ kind: 'spread', from: fullest, wanted }]
    return nowMs - this.#lightSinceMs < this.#lightMsMin ? [] : this.#gather(nowMs, times)
  }

  /** Reports that no partition of the shift could move. */
  stayed(nowMs: number, { from }: Shift): void {
    this.#backoffUntilMs[from] = nowMs + BACKOFF_MS
  }

  /** Every shard that is not idle gives its partitions to the busiest one. */
  #gather(nowMs: number, times: readonly ShardTime[]): Shift[] {
    const to = indexOfMost(times.map(({ ran }) => ran))
    return [...times.keys()]
      .filter((shard) => shard !== to && times[shard]!.ran >= IDLE_MAX && !this.#isBackingOff(shard, nowMs))
      .map((from) => ({ kind: 'gather', from, to }))
  }

  #isBackingOff(shard: number, nowMs: number): boolean {
    return nowMs < (this.#backoffUntilMs[shard] ?? 0)
  }
}

export interface PartitionMove {
  readonly load: PartitionLoad
  readonly to: number
}

/**
 * Returns the partitions that leave the shard, and their destinations. A gather sends all of them to one shard. A spread takes
 * the busiest partition first, and sends each to the shard with the least load at that point.
 */
export function partitionsToMove(shift: Shift, loads: readonly PartitionLoad[]): PartitionMove[] {
  if (shift.kind === 'gather') return loads.map((load) => ({ load, to: shift.to }))
  const { from } = shift
  const records = loads.reduce((sum, load) => sum + load.records, 0)
  const share = shift.wanted[from]! / records
  // The full shard wins a tie, so a single busy partition stays.
  const places = [from, ...shift.wanted.keys()]
  const wanted = shift.wanted.with(from, 0)
  return [...loads]
    .sort((a, b) => b.records - a.records)
    .map((load) => {
      const to = places.reduce((least, place) => (wanted[place]! < wanted[least]! ? place : least))
      wanted[to]! += load.records * share
      return { load, to }
    })
    .filter(({ to }) => to !== from)
}

function indexOfMost(numbers: readonly number[]): number {
  return numbers.indexOf(Math.max(...numbers))
}
