// Samples two sides in turn, A B B A, until there are enough valid pairs, and compares them.
import type { Latency } from '../load/generator.ts'
import { expectedOf, isTelling, isWithin, median, spreadOf } from './statistics.ts'

/** A pair is void if the peer stays below this share of its best pace. */
const PACE_SHARE_MIN = 0.8
const ATTEMPTS_PER_PAIR = 2

export const SIDES = ['ours', 'theirs'] as const
export type Which = (typeof SIDES)[number]
export type Values = Record<string, number>
export type Measures = Record<string, { title: string; unit: string; better: 'more' | 'less' }>
/** Bounds by measure: the least ratio to Apache Kafka, and the least or greatest value of millrace. */
export type Targets = Record<string, { ratio?: number; least?: number; most?: number }>

export interface Sample {
  values: Values
  /** The time of a 4 KiB write and fdatasync just before. */
  syncUs?: number
  /** The share of CPU time that the hypervisor took. */
  stolen?: number
  /** Other processes took CPU. */
  isNoisy?: boolean
  buckets?: Latency['histogram'] | undefined
}

/** The pairs of one `run` share their brokers. */
export type Pair = Record<Which, Sample> & { run: number; isVoid: boolean }

interface Pairing {
  run: number
  pairs: number
  /** The key of the value by which pairs become void. */
  pace?: string | undefined
  /** The peer's pace during calibration. */
  best?: number | undefined
  sample(which: Which): Promise<Sample>
}

export const validOf = (pairs: Pair[]) => pairs.filter((pair) => !pair.isVoid)

/** The peer's best pace is its second highest, since the highest may be luck. */
export async function takePairs({ run, pairs, pace, best, sample }: Pairing) {
  const taken: Pair[] = []
  const paces = best === undefined ? [] : [best]
  for (let attempt = 0; attempt < pairs * ATTEMPTS_PER_PAIR && validOf(taken).length < pairs; attempt++) {
    const both =
      attempt % 2 === 0
        ? { ours: await sample('ours'), theirs: await sample('theirs') }
        : { theirs: await sample('theirs'), ours: await sample('ours') }
    taken.push({ run, isVoid: false, ...both })
    if (pace === undefined) continue
    paces.push(both.theirs.values[pace]!)
    best = paces.toSorted((a, b) => b - a)[1] ?? paces[0]!
    for (const pair of taken) pair.isVoid = pair.theirs.values[pace]! < best * PACE_SHARE_MIN
  }
  return { pairs: taken, best: pace === undefined ? null : best! }
}

export type Comparison = ReturnType<typeof compare>[number]

/** Returns, for each measure, the spread of both sides and of their ratio. A ratio above 1 favours millrace. */
export function compare(measures: Measures, pairs: Pair[]) {
  const valid = validOf(pairs)
  if (valid.length === 0) return []
  return Object.entries(measures).map(([key, { title, unit, better }]) => {
    const spread = (which: Which) => spreadOf(valid.map((pair) => pair[which].values[key]!))
    const ratioOf = (pair: Pair) => {
      const [ours, theirs] = [pair.ours.values[key]!, pair.theirs.values[key]!]
      return ours === theirs ? 1 : better === 'more' ? ours / theirs : theirs / ours
    }
    return {
      key,
      label: unit === '' ? title : `${title}, ${unit}`,
      ours: spread('ours'),
      theirs: spread('theirs'),
      ratio: spreadOf(valid.map(ratioOf)),
      expected: expectedOf(valid.map(ratioOf)),
      repeat: repeatOf(valid, ratioOf),
    }
  })
}

/** Returns the last run's ratio, and whether the earlier runs predicted it. Null if they predict nothing. */
function repeatOf(pairs: Pair[], ratioOf: (pair: Pair) => number) {
  const last = pairs.at(-1)!.run
  const expected = expectedOf(pairs.filter(({ run }) => run < last).map(ratioOf))
  if (expected === null || !isTelling(expected)) return null
  const ratio = median(pairs.filter(({ run }) => run === last).map(ratioOf))
  return { ratio, isWithin: isWithin(ratio, expected) }
}
