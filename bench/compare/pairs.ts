// Samples millrace and its peers in turn, A B C C B A, until there are enough valid pairs, and compares them.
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

interface Rival {
  run: number
  /** The peer's pace during calibration. */
  best?: number | undefined
  sample(): Promise<Sample>
}

interface Pairing {
  pairs: number
  /** The key of the value by which pairs become void. */
  pace?: string | undefined
  beforeRound?(): Promise<void>
  ours(): Promise<Sample>
  peers: Rival[]
}

export const validOf = (pairs: Pair[]) => pairs.filter((pair) => !pair.isVoid)

/** Returns the pairs of each peer. Those of one round share millrace's sample. */
export async function takePairs({ pairs, pace, beforeRound, ours, peers }: Pairing) {
  const all = peers.map((peer) => ({ peer, pairs: [] as Pair[], best: null as number | null }))
  for (let attempt = 0; attempt < pairs * ATTEMPTS_PER_PAIR; attempt++) {
    const lacking = all.filter((taken) => validOf(taken.pairs).length < pairs)
    if (lacking.length === 0) break
    await beforeRound?.()
    const turns = [...[ours, ...lacking.map(({ peer }) => peer.sample)].entries()]
    const samples: Sample[] = []
    for (const [index, sample] of attempt % 2 === 0 ? turns : turns.reverse()) samples[index] = await sample()
    for (const [index, taken] of lacking.entries()) {
      taken.pairs.push({ run: taken.peer.run, isVoid: false, ours: samples[0]!, theirs: samples[index + 1]! })
      if (pace !== undefined) taken.best = markVoid(taken.pairs, pace, taken.peer.best)
    }
  }
  return all
}

/** Returns the peer's best pace, which is its second highest, since the highest may be luck. */
function markVoid(pairs: Pair[], pace: string, calibrated: number | undefined): number {
  const paces = pairs.map(({ theirs }) => theirs.values[pace]!).concat(calibrated ?? [])
  const best = paces.toSorted((a, b) => b - a)[1] ?? paces[0]!
  for (const pair of pairs) pair.isVoid = pair.theirs.values[pace]! < best * PACE_SHARE_MIN
  return best
}

export type Comparison = ReturnType<typeof compare>[number]

/** Returns, for each measure, the spread of both sides and of their ratio. A ratio above 1 favours millrace. */
export function compare(measures: Measures, pairs: Pair[]) {
  const valid = validOf(pairs)
  if (valid.length === 0) return []
  return Object.entries(measures).map(([key, { title, unit, better }]) => {
    // JSON keeps an unknown value as null.
    const valueIn = ({ values }: Sample) => values[key] ?? Number.NaN
    const spread = (which: Which) => spreadOf(valid.map((pair) => valueIn(pair[which])))
    const ratioOf = (pair: Pair) => {
      const ours = valueIn(pair.ours)
      const theirs = valueIn(pair.theirs)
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
