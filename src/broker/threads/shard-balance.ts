// Decides when partitions move between shards. Each shard compiles, warms and caches a program of its own, so a light load costs least on
// one shard. It is gathered there while all shards together have little to do, and spread when one of them is nearly full.
//
// Pure: measurements in, shifts out. The driver (shard-balancer.ts) tells what became of it before the next measurement.
//
// Invariant: partitions gather only while the load is light, and spread only while it is not. So no partition goes to and fro.
import type { PartitionLoad } from '../../shard/reports/partition-loads.ts'

/**
 * Shares of a core. While all shards together run for less than the first, the load is light: one shard does it in about half of that.
 * A shard that has run, or waited for a core, for the second is full.
 */
const LIGHT_MAX = 0.5
const FULL_MIN = 0.6
/** Partitions spread if another shard has less to do than this part of what the full one has. */
const SPREAD_SHARE_MAX = 0.6
/** A shard that does less sleeps nearly always. */
const IDLE_MAX = 0.005
/** A shard from which nothing could go is left alone for so long. */
const REST_MS = 60_000

/** A shard's thread spent these shares of the time since the last measurement. */
export interface ShardTime {
  /** It ran on a core. */
  readonly ran: number
  /** It was ready to run, and others had the cores. */
  readonly waited: number
}

/** The partitions of one shard go to another; or, when they spread, to all that have less to do. */
export type Shift =
  | { readonly kind: 'gather'; readonly from: number; readonly to: number }
  /** `wanted`: what each shard has to do, as a share of a core. */
  | { readonly kind: 'spread'; readonly from: number; readonly wanted: readonly number[] }

export class ShardBalance {
  readonly #lightMsMin: number
  /** Since when the load has been light; Infinity while it is not. */
  #lightSinceMs = Number.POSITIVE_INFINITY
  /** At the last measurement a shard was full. */
  #wasFull = false
  /** By shard. */
  readonly #restsUntilMs: number[] = []

  /** `lightMsMin`: how long the load must have been light. */
  constructor(lightMsMin: number) {
    this.#lightMsMin = lightMsMin
  }

  /** `times`: by shard. */
  measured(nowMs: number, times: readonly ShardTime[]): Shift[] {
    const isLight = times.reduce((sum, { ran }) => sum + ran, 0) < LIGHT_MAX
    this.#lightSinceMs = isLight ? Math.min(this.#lightSinceMs, nowMs) : Number.POSITIVE_INFINITY
    const wanted = times.map(({ ran, waited }) => ran + waited)
    const fullest = indexOfMost(wanted)
    const isFull = !isLight && wanted[fullest]! >= FULL_MIN
    const isWorthIt = Math.min(...wanted) < wanted[fullest]! * SPREAD_SHARE_MAX
    const spreads = isFull && this.#wasFull && isWorthIt && !this.#rests(fullest, nowMs)
    // Partitions that have moved are measured anew before more of them move.
    this.#wasFull = isFull && !spreads
    if (spreads) return [{ kind: 'spread', from: fullest, wanted }]
    return nowMs - this.#lightSinceMs < this.#lightMsMin ? [] : this.#gather(nowMs, times)
  }

  /** Nothing could go from there. */
  stayed(nowMs: number, { from }: Shift): void {
    this.#restsUntilMs[from] = nowMs + REST_MS
  }

  /** All who have something to do give it to the shard with most. */
  #gather(nowMs: number, times: readonly ShardTime[]): Shift[] {
    const to = indexOfMost(times.map(({ ran }) => ran))
    return [...times.keys()]
      .filter((shard) => shard !== to && times[shard]!.ran >= IDLE_MAX && !this.#rests(shard, nowMs))
      .map((from) => ({ kind: 'gather', from, to }))
  }

  #rests(shard: number, nowMs: number): boolean {
    return nowMs < (this.#restsUntilMs[shard] ?? 0)
  }
}

export interface PartitionMove {
  readonly load: PartitionLoad
  readonly to: number
}

/**
 * Says which partitions leave the shard, and where they go. All of them gather on one shard. When the load spreads, the busiest partition
 * comes first, and each goes to the shard that has least to do by then.
 */
export function partitionsToMove(shift: Shift, loads: readonly PartitionLoad[]): PartitionMove[] {
  if (shift.kind === 'gather') return loads.map((load) => ({ load, to: shift.to }))
  const { from } = shift
  const records = loads.reduce((sum, load) => sum + load.records, 0)
  const share = shift.wanted[from]! / records
  // The full shard is first among equals, so a single busy partition stays.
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
