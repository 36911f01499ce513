// Turns the turns of three builds into figures: a ratio for each measure, and the noise beside it. Pure.
import { sum } from '../compare/processes.ts'
import { median } from '../compare/statistics.ts'
import type { Latency } from '../load/generator.ts'
import type { Cost } from './contender.ts'

export interface Turn extends Cost {
  /** The records for which the CPU time was taken. */
  readonly records: number
  readonly recordsPerSecond?: number
  readonly latencies?: Latency['histogram']
  /** The brokers' CPU time in the whole round, also while the others had their turns. */
  readonly roundSeconds?: number
}

/** `again` is a second server of the build `before`. */
export type Three<Item> = readonly [before: Item, now: Item, again: Item]

export interface Measure {
  readonly title: string
  /** Its figures are medians over the rounds, which one disturbed turn cannot move. Others take all turns together. */
  readonly isByRound?: boolean
  of(turns: readonly Turn[]): number
}

function microsPerRecord(secondsOf: (turn: Turn) => number): Measure['of'] {
  return (turns) => (1e6 * sum(turns, secondsOf)) / sum(turns, ({ records }) => records)
}

function latencyMs(turns: readonly Turn[], share: number): number {
  const buckets = turns.flatMap(({ latencies = [] }) => latencies).sort(([a], [b]) => a - b)
  let left = Math.ceil(share * sum(buckets, ([, count]) => count))
  for (const [nanoseconds, count] of buckets) {
    left -= count
    if (left <= 0) return nanoseconds / 1e6
  }
  return Number.NaN
}

export const CPU_MEASURES: readonly Measure[] = [
  { title: 'CPU, µs a record', isByRound: true, of: microsPerRecord((turn) => turn.brokerSeconds) },
  // Work that comes in lumps, as write-back does, would be missing from a median.
  { title: "with the kernel's threads", of: microsPerRecord((turn) => turn.brokerSeconds + turn.kernelSeconds) },
]

export const TRAFFIC_MEASURES: readonly Measure[] = [
  ...CPU_MEASURES,
  { title: 'and between its turns', of: microsPerRecord((turn) => turn.roundSeconds! + turn.kernelSeconds) },
  { title: 'records/s', isByRound: true, of: ([turn]) => turn!.recordsPerSecond! },
  { title: 'median, ms', of: (turns) => latencyMs(turns, 0.5) },
  { title: 'p99, ms', of: (turns) => latencyMs(turns, 0.99) },
]

export const OPEN_LOOP_MEASURES: readonly Measure[] = [
  ...TRAFFIC_MEASURES,
  { title: 'p99 / median', of: (turns) => latencyMs(turns, 0.99) / latencyMs(turns, 0.5) },
]

export function figuresOf({ of, isByRound }: Measure, rounds: readonly Three<Turn>[]) {
  const groups = isByRound ? rounds.map((round) => [round]) : [rounds]
  const valuesOf = (side: 0 | 1 | 2) => groups.map((group) => of(group.map((round) => round[side])))
  const before = valuesOf(0)
  const ratioOf = (side: 1 | 2) => median(valuesOf(side).map((value, index) => value / before[index]!))
  return { before: median(before), now: median(valuesOf(1)), ratio: ratioOf(1), noise: ratioOf(2) }
}
