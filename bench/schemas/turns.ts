// Sizes each contender's work by time, and lets the contenders take turns.
import { digits, median, spreadOf, spreadText } from '../compare/statistics.ts'

/** A short run says little about a long one, so a count grows by this factor at most. */
const GROWTH_MAX = 20
/** A run must have this share of a sample's time before the sample is sized by it. */
const TELLING_SHARE = 0.25
/** The first run is sized for this pace in bytes of JSON, which even a slow build reaches. */
const FIRST_BYTES_PER_SECOND = 1.6e6
/** Topics and inputs are in memory, so a sample ends at this many bytes of JSON even if it has time left. */
const BYTES_MAX = 300e6

export interface Run {
  readonly records: number
  readonly cpuSeconds: number
  /** The time by which the next run is sized. */
  readonly seconds: number
}

/** Handles at least `count` records. The count never falls from one call to the next, so a backlog need only grow. */
export type Contender = (count: number) => Promise<Run>

export interface Pace {
  readonly samples: number
  /** The time that a sample should take. */
  readonly seconds: number
  readonly warmUpSeconds: number
}

/** Resolves to each contender's samples, in CPU microseconds for a record. The order is A B C, C B A. */
export async function takeTurns(contenders: readonly Contender[], pace: Pace, jsonBytes: number): Promise<number[][]> {
  const all = contenders.map((contender) => ({ run: sized(contender, pace, jsonBytes), samples: [] as number[] }))
  for (const { run } of all) {
    for (let spent = 0, isSized = false; !isSized || spent < pace.warmUpSeconds;) {
      const { seconds, isTelling } = await run()
      spent += seconds
      isSized = isTelling
    }
  }
  for (let round = 0; round < pace.samples; round++) {
    for (const { run, samples } of round % 2 === 0 ? all : all.toReversed()) {
      const { records, cpuSeconds } = await run()
      samples.push((cpuSeconds / records) * 1e6)
    }
  }
  return all.map(({ samples }) => samples)
}

/** Each run sizes the next, so that fixed costs come to the same share of every contender's samples. */
function sized(contender: Contender, { seconds }: Pace, jsonBytes: number) {
  const countMax = Math.ceil(BYTES_MAX / jsonBytes)
  let count = Math.ceil((FIRST_BYTES_PER_SECOND * seconds) / jsonBytes)
  return async () => {
    const run = await contender(count)
    const isTelling = run.seconds >= seconds * TELLING_SHARE || count === countMax
    // A count that is too high stays so, which is why a short run aims at only half of the time.
    const growth = Math.min(GROWTH_MAX, (isTelling ? seconds : seconds / 2) / run.seconds)
    count = Math.min(countMax, Math.max(count, Math.ceil(run.records * growth)))
    return { ...run, isTelling }
  }
}

/** Returns our figure, and for each other contender its figure and the median of the rounds' ratios of ours to it. */
export function cellsOf([ours, ...others]: readonly number[][]): string[] {
  const figure = (samples: number[]) => spreadText(spreadOf(samples))
  const ratio = (theirs: number[]) => digits(median(ours!.map((sample, round) => sample / theirs[round]!)))
  return [figure(ours!), ...others.flatMap((theirs) => [figure(theirs), ratio(theirs)])]
}
