// Decides how many shards a log directory has, and between which of them partitions move. Each shard compiles, warms
// and caches its own copy of the program, and has its own fsyncs, so a load costs least on few shards. A full shard
// shares its load with one other, which begins for it if need be. So a rising load doubles the shards. When fewer have
// long been enough, the last ones end.
//
// Pure: measurements in, plans out. A shard is named by its position among those of the directory.
//
// Invariant: a shard that has gathered is not full, and two that have shared a full one are not light together. So no
//            partition moves back and forth.

import type { PartitionMove, WeighedPartition } from '../../shard/changes/changing-shard.ts'

/**
 * These are shares of a core. Shards are light if together they run for less than LIGHT_MAX. A shard is full if it runs
 * for FULL_MIN. So is one that is not light, and runs or waits for a core for STARVED_MIN.
 */
const LIGHT_MAX = 0.5
const FULL_MIN = 0.6
const STARVED_MIN = 0.9
/** A shard that runs this much does not show how much more its load needs. */
const SATURATED_MIN = 0.8
/** The same two bounds for the fill. Half of a limit leaves a load some seconds to grow before anything is refused. */
const LIGHT_FILL_MAX = 0.4
const FULL_FILL_MIN = 0.5
/** Partitions spread only to a shard with less than this share of the full shard's load. */
const SPREAD_SHARE_MAX = 0.6
/** So little makes no shard fuller, whatever it has already. */
const NEGLIGIBLE = 0.05
/** A full shard from which no partition could move tries again this soon, because its load may change its kind. */
const BACKOFF_MS = 10_000

export interface ShardLoad {
  /** The share of the time since the last measurement in which the shard's busiest thread ran on a core. */
  readonly ran: number
  /** The share in which that thread was runnable while other threads had the cores. */
  readonly waited: number
  /** See server/shard/changes/fill.ts. */
  readonly fill: number
}

/** A spread evens out one measure of two shards. */
export interface Spread {
  readonly from: number
  readonly to: number
  readonly by: 'ran' | 'fill'
}

export interface Plan {
  /** The number of shards that stay. The spreads need those that have yet to begin. */
  readonly count: number
  readonly spreads: readonly Spread[]
}

export const NO_LOAD: ShardLoad = { ran: 0, waited: 0, fill: 0 }

export class ShardBalance {
  readonly #lightMsMin: number
  /** For each number of shards, the time since which that many have been enough; Infinity while they are not. */
  readonly #enoughSinceMs: number[] = []
  /** The shards that were full at the last measurement. */
  #wereFull: readonly number[] = []
  #lastSpreads: readonly Spread[] = []
  /** The end of each full shard's backoff. */
  readonly #backoffUntilMs = new Map<number, number>()

  /** `lightMsMin` is how long the load must be light before shards end (millrace.shards.gather.ms). */
  constructor(lightMsMin: number) {
    this.#lightMsMin = lightMsMin
  }

  /** `loads` has one entry for each running shard. The directory may have `countMax`. */
  measured(nowMs: number, loads: readonly ShardLoad[], countMax: number): Plan {
    this.#enoughSinceMs.length = loads.length
    for (let count = 1; count < loads.length; count++) {
      const sinceMs = Math.min(this.#enoughSinceMs[count] ?? nowMs, nowMs)
      this.#enoughSinceMs[count] = areEnough(count, loads) ? sinceMs : Number.POSITIVE_INFINITY
    }
    const enough = this.#enoughSinceMs.findIndex((sinceMs) => nowMs - sinceMs >= this.#lightMsMin)
    const full = [...loads.keys()].filter((shard) => fullBy(loads[shard]!) !== null)
    for (const shard of this.#backoffUntilMs.keys()) if (!full.includes(shard)) this.#backoffUntilMs.delete(shard)
    // A taker may look full only because its code is cold. If its giver is still full too, the load is rising.
    const rising = this.#lastSpreads.flatMap(({ from, to }) => (full.includes(from) ? [from, to] : []))
    const confirmed = [...this.#wereFull, ...rising]
    const isDue = (shard: number) => confirmed.includes(shard) && nowMs >= (this.#backoffUntilMs.get(shard) ?? 0)
    const plan = pair(full.filter(isDue), loads, countMax)
    this.#wereFull = full
    this.#lastSpreads = plan.spreads
    return plan.spreads.length === 0 && enough > 0 ? { count: enough, spreads: [] } : plan
  }

  /** Reports that no partition of the spread could move. */
  stayed(nowMs: number, { from }: Spread): void {
    this.#backoffUntilMs.set(from, nowMs + BACKOFF_MS)
  }
}

function fullBy({ ran, waited, fill }: ShardLoad): Spread['by'] | null {
  if (fill >= FULL_FILL_MIN) return 'fill'
  return ran >= FULL_MIN || (ran >= LIGHT_MAX && ran + waited >= STARVED_MIN) ? 'ran' : null
}

export function isFull(load: ShardLoad): boolean {
  return fullBy(load) !== null
}

/** Each turn of such a shard's event loop takes long, and so does every step of a move, whatever its disk can do. */
export function isStarved({ ran, waited }: ShardLoad): boolean {
  return ran + waited >= STARVED_MIN
}

/**
 * Returns the number of shards to launch for a plan. Each pair with a new shard may have to double once more. If a load
 * saturates several shards, it may need two more doublings.
 */
export function countAhead({ count, spreads }: Plan, loads: readonly ShardLoad[], countMax: number): number {
  const isSurge = loads.length > 1 && loads.every(({ ran }) => ran >= SATURATED_MIN)
  const pairs = spreads.filter(({ to, by }) => to >= loads.length && by === 'ran').length
  return Math.min(countMax, count + 2 * pairs * (isSurge ? 3 : 1))
}

/** Finds a partner for each full shard, the busiest first: the one with the least load, or else a new one. */
function pair(full: readonly number[], loads: readonly ShardLoad[], countMax: number): Plan {
  const spreads: Spread[] = []
  let count = loads.length
  for (const from of full.toSorted((a, b) => loads[b]!.ran - loads[a]!.ran)) {
    const by = fullBy(loads[from]!)!
    const [partner] = [...loads.keys()]
      .filter((shard) => fullBy(loads[shard]!) === null && !spreads.some(({ to }) => to === shard))
      .sort((a, b) => loads[a]![by] - loads[b]![by])
    if (partner !== undefined && loads[partner]![by] < SPREAD_SHARE_MAX * loads[from]![by])
      spreads.push({ from, to: partner, by })
    else if (count < countMax) spreads.push({ from, to: count++, by })
  }
  return { count, spreads }
}

/** Returns for each shard the one among the first `count` that has its partitions when the others have ended. */
export function homesAmong(count: number, loads: readonly ShardLoad[]): number[] {
  const sizeOf = ({ ran, fill }: ShardLoad) => ran + fill
  const homes = [...loads.keys()]
  const sizes = loads.slice(0, count).map(sizeOf)
  for (const shard of homes.slice(count).sort((a, b) => sizeOf(loads[b]!) - sizeOf(loads[a]!))) {
    const home = sizes.indexOf(Math.min(...sizes))
    homes[shard] = home
    // Idle shards are dealt out in turn too.
    sizes[home]! += Math.max(sizeOf(loads[shard]!), NEGLIGIBLE / loads.length)
  }
  return homes
}

/** A full shard that remains needs a light one beside it, or the next measurement would begin one. */
function areEnough(count: number, loads: readonly ShardLoad[]): boolean {
  const homes = homesAmong(count, loads)
  const groups = Array.from({ length: count }, (_, home) => loads.filter((_, shard) => homes[shard] === home))
  const fits = (group: readonly ShardLoad[], by: Spread['by'], lightMax: number) => {
    const sum = sumOf(group, by)
    return sum < lightMax || sum - Math.max(...group.map((load) => load[by])) < NEGLIGIBLE
  }
  const isLight = (group: readonly ShardLoad[]) =>
    sumOf(group, 'ran') < LIGHT_MAX && sumOf(group, 'fill') < LIGHT_FILL_MAX
  const lightCount = groups.filter(isLight).length
  return (
    2 * lightCount >= count &&
    groups.every((group) => fits(group, 'ran', LIGHT_MAX) && fits(group, 'fill', LIGHT_FILL_MAX))
  )
}

function sumOf(loads: readonly ShardLoad[], by: Spread['by']): number {
  return loads.reduce((sum, load) => sum + load[by], 0)
}

/**
 * Returns the partitions that leave a shard with the load `from` for one with the load `to`. It takes the heaviest
 * first, and gives each to the shard with less. The fixed ones stay.
 */
export function partitionsToMove(
  from: number,
  to: number,
  partitions: readonly WeighedPartition[],
): WeighedPartition[] {
  const share = from / partitions.reduce((sum, { weight }) => sum + weight, 0)
  let lead = partitions.reduce((sum, { weight, isFixed }) => sum + (isFixed ? weight * share : 0), -to)
  return partitions
    .filter(({ isFixed }) => !isFixed)
    .toSorted((a, b) => b.weight - a.weight)
    .filter(({ weight }) => {
      // The full shard wins a tie, so a single busy partition stays.
      const leaves = lead > 0
      lead += (leaves ? -weight : weight) * share
      return leaves
    })
}

export type PlannedMove = PartitionMove & Pick<WeighedPartition, 'bulk' | 'isInternal'>

/**
 * Returns the rounds in which the partitions move. Clients wait for a whole round, so it gives each taker a limited
 * bulk. A coordinator must send its markers before it moves, so no partition that could get one is in its round.
 */
export function roundsOf(moves: readonly PlannedMove[]): PlannedMove[][] {
  return [...Map.groupBy(moves, ({ isInternal }) => isInternal).values()].flatMap((alike) => {
    const rounds: PlannedMove[][] = []
    for (const ofTaker of Map.groupBy(alike, ({ to }) => to).values()) {
      let round = -1
      let bulk = Number.POSITIVE_INFINITY
      for (const move of ofTaker) {
        bulk += move.bulk
        if (bulk > 1) {
          round++
          bulk = move.bulk
        }
        rounds[round] ??= []
        rounds[round]!.push(move)
      }
    }
    return rounds
  })
}
