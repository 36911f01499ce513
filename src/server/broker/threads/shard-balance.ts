// Decides when partitions move between shards. Each shard compiles, warms and caches its own copy of the program, and
// has its own fsyncs, so a load costs least on few shards. A full shard shares its partitions with one other, and
// shards that have been light together for a while become one.
//
// Pure: measurements in, shifts out. The driver (shard-balancer.ts) reports the outcome of a shift before the next
// measurement.
//
// Invariant: a shard that has gathered is not full, and two that have shared a full one are not light together. So no
//            partition moves back and forth.
import type { PartitionLoad } from '../../shard/reports/partition-loads.ts'

/**
 * These are shares of a core. Shards are light if together they run for less than LIGHT_MAX. A shard is full if it runs
 * for FULL_MIN. So is one that is not light, and runs or waits for a core for STARVED_MIN.
 */
const LIGHT_MAX = 0.5
const FULL_MIN = 0.6
const STARVED_MIN = 0.9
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

/** A gather moves all partitions of one shard to another. A spread evens out the load of the two. */
export interface Shift {
  readonly kind: 'gather' | 'spread'
  readonly from: number
  readonly to: number
  /** The shards that the load needs after the shifts of this measurement. */
  readonly needed: readonly number[]
}

export class ShardBalance {
  readonly #lightMsMin: number
  /** For each number of shards, the time since which that many have been enough; Infinity while they are not. */
  readonly #enoughSinceMs: number[] = []
  /** The shards that were full at the last measurement. */
  #wereFull: readonly number[] = []
  /** The end of each shard's backoff. */
  readonly #backoffUntilMs: number[] = []

  /** `lightMsMin` is how long the load must be light before partitions gather (millrace.shards.gather.ms). */
  constructor(lightMsMin: number) {
    this.#lightMsMin = lightMsMin
  }

  /** `times` has one entry for each shard. */
  measured(nowMs: number, times: readonly ShardTime[]): Shift[] {
    const loads = times.map(({ ran }) => ran)
    const busiestFirst = [...loads.keys()].sort((a, b) => loads[b]! - loads[a]!)
    const { needed } = pack(busiestFirst, loads, 0)
    const full = busiestFirst.filter((shard) => isFull(times[shard]!))
    for (const count of loads.keys()) {
      const sinceMs = Math.min(this.#enoughSinceMs[count] ?? nowMs, nowMs)
      this.#enoughSinceMs[count] = count < needed.length + full.length ? Number.POSITIVE_INFINITY : sinceMs
    }
    const spreading = full.filter((shard) => this.#wereFull.includes(shard) && !this.#isBackingOff(shard, nowMs))
    const spreads = pair(spreading, busiestFirst, loads, needed)
    // After a spread, the load is measured again before more partitions move.
    this.#wereFull = spreads.length > 0 ? [] : full
    if (spreads.length > 0) return spreads
    const enough = this.#enoughSinceMs.findIndex((sinceMs) => nowMs - sinceMs >= this.#lightMsMin)
    if (enough < 0) return []
    return pack(busiestFirst, loads, enough).gathers.filter(({ from }) => !this.#isBackingOff(from, nowMs))
  }

  /** Reports that no partition of the shift could move. */
  stayed(nowMs: number, { from }: Shift): void {
    this.#backoffUntilMs[from] = nowMs + BACKOFF_MS
  }

  #isBackingOff(shard: number, nowMs: number): boolean {
    return nowMs < (this.#backoffUntilMs[shard] ?? 0)
  }
}

function isFull({ ran, waited }: ShardTime): boolean {
  return ran >= FULL_MIN || (ran >= LIGHT_MAX && ran + waited >= STARVED_MIN)
}

/**
 * Gives each shard that is not idle to the busiest one with which it is light. Those that remain are needed, `keptMin`
 * at least.
 */
function pack(
  busiestFirst: readonly number[],
  loads: readonly number[],
  keptMin: number,
): { needed: number[]; gathers: Shift[] } {
  const packed = [...loads]
  const needed: number[] = []
  const gathers: Shift[] = []
  for (const from of busiestFirst.filter((shard) => loads[shard]! >= IDLE_MAX)) {
    const to = needed.find((shard) => packed[shard]! + loads[from]! < LIGHT_MAX)
    if (to === undefined || needed.length < keptMin) needed.push(from)
    else {
      packed[to]! += loads[from]!
      gathers.push({ kind: 'gather', from, to, needed })
    }
  }
  return { needed, gathers }
}

/**
 * Finds a partner for each full shard: the busiest one with which neither is full, or else the one with the least load.
 */
function pair(
  full: readonly number[],
  busiestFirst: readonly number[],
  loads: readonly number[],
  inUse: readonly number[],
): Shift[] {
  const needed = [...inUse]
  const spreads: Shift[] = []
  for (const from of full) {
    const free = busiestFirst.filter(
      (shard) =>
        loads[shard]! < loads[from]! * SPREAD_SHARE_MAX &&
        !full.includes(shard) &&
        !spreads.some(({ to }) => to === shard),
    )
    const to = free.find((shard) => loads[shard]! + loads[from]! < 2 * FULL_MIN) ?? free.at(-1)
    if (to === undefined) break
    if (!needed.includes(to)) needed.push(to)
    spreads.push({ kind: 'spread', from, to, needed })
  }
  return spreads
}

/**
 * Returns the partitions that leave the shard. A spread takes the busiest first, and gives each to the shard with less
 * load.
 */
export function partitionsToMove(
  { kind, from, to }: Shift,
  times: readonly ShardTime[],
  loads: readonly PartitionLoad[],
): readonly PartitionLoad[] {
  if (kind === 'gather') return loads
  const share = times[from]!.ran / loads.reduce((sum, { records }) => sum + records, 0)
  let lead = -times[to]!.ran
  return loads
    .toSorted((a, b) => b.records - a.records)
    .filter(({ records }) => {
      // The full shard wins a tie, so a single busy partition stays.
      const leaves = lead > 0
      lead += (leaves ? -records : records) * share
      return leaves
    })
}
