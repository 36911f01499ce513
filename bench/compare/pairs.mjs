// Two sides in turn, A B B A, until there are enough pairs that count; and what the pairs say.
import { expectedOf, isTelling, isWithin, median, spreadOf } from './statistics.mjs'

/** The peer must come this near to the best it was seen to do, or the pair says nothing about it. */
const OF_ITS_BEST_MIN = 0.8
/** Void pairs are taken again, but not for ever. */
const ATTEMPTS_A_PAIR = 2

/**
 * `sample(which)` resolves to a sample of `ours` or `theirs`. `best` is what the peer's calibration gave, if it had one; its
 * best is what it was seen to do twice, for once may be luck. Each pair says of which `run` it is: those of one run share
 * their brokers.
 */
export async function takePairs({ run, pairs, pace, best, sample, onSample = () => {} }) {
  const taken = []
  const paces = best === undefined ? [] : [best]
  let greatest = best
  for (let attempt = 0; attempt < pairs * ATTEMPTS_A_PAIR; attempt++) {
    const pair = { run }
    for (const which of attempt % 2 === 0 ? ['ours', 'theirs'] : ['theirs', 'ours']) {
      pair[which] = await sample(which)
      onSample(which, pair[which])
    }
    taken.push(pair)
    if (pace !== undefined) {
      paces.push(pair.theirs.values[pace])
      greatest = paces.toSorted((a, b) => b - a)[1] ?? paces[0]
    }
    for (const each of taken) each.isVoid = isVoid(each, pace, greatest)
    if (taken.filter((each) => !each.isVoid).length === pairs) break
  }
  return { pairs: taken, best: pace === undefined ? null : greatest }
}

function isVoid({ theirs }, pace, best) {
  return pace !== undefined && theirs.values[pace] < best * OF_ITS_BEST_MIN
}

/** For each measure both sides' spread, and that of the ratio pair by pair: how many times better ours is. */
export function compare(measures, targets, pairs) {
  const valid = pairs.filter((pair) => !pair.isVoid)
  if (valid.length === 0) return []
  return Object.entries(measures).map(([key, { title, unit, better }]) => {
    const ours = spreadOf(valid.map((pair) => pair.ours.values[key]))
    const theirs = spreadOf(valid.map((pair) => pair.theirs.values[key]))
    const ratioOf = (pair) => timesBetter(pair.ours.values[key], pair.theirs.values[key], better)
    const ratio = spreadOf(valid.map(ratioOf))
    return {
      key,
      title,
      unit,
      better,
      ours,
      theirs,
      ratio,
      expected: expectedOf(valid.map(ratioOf)),
      repeat: repeatOf(valid, ratioOf),
      target: targets[key] ?? null,
      isMet: isMet(targets[key], ours, ratio),
    }
  })
}

/**
 * The last run's ratio, and whether it was to be expected from the pairs before; null if these tell nothing, as after a first
 * run.
 */
function repeatOf(pairs, ratioOf) {
  const last = pairs.at(-1).run
  const before = pairs.filter(({ run }) => run < last)
  const expected = expectedOf(before.map(ratioOf))
  if (expected === null || !isTelling(expected)) return null
  const ratio = median(pairs.filter(({ run }) => run === last).map(ratioOf))
  return { ratio, isWithin: isWithin(ratio, expected) }
}

function timesBetter(ours, theirs, better) {
  if (ours === theirs) return 1
  return better === 'more' ? ours / theirs : theirs / ours
}

/** Null where nothing was set. */
function isMet(target, ours, ratio) {
  if (target === undefined) return null
  return (
    (target.ratio === undefined || ratio.median >= target.ratio) &&
    (target.least === undefined || ours.median >= target.least) &&
    (target.most === undefined || ours.median <= target.most)
  )
}

/** The latencies of all runs of a side as one histogram of [nanoseconds, count]; null if none were recorded. */
export function latencies(pairs) {
  const valid = pairs.filter((pair) => !pair.isVoid)
  if (valid.length === 0 || valid.some(({ ours, theirs }) => !ours.buckets || !theirs.buckets)) return null
  return { ours: merged(valid.map(({ ours }) => ours)), theirs: merged(valid.map(({ theirs }) => theirs)) }
}

/** Of two runs; null if one has none. */
export function mergedLatencies(first, second) {
  if (first === null || second === null) return null
  const both = (which) => merged([{ buckets: first[which] }, { buckets: second[which] }])
  return { ours: both('ours'), theirs: both('theirs') }
}

function merged(samples) {
  const counts = new Map()
  for (const [value, count] of samples.flatMap(({ buckets }) => buckets)) {
    counts.set(value, (counts.get(value) ?? 0) + count)
  }
  return [...counts].sort(([a], [b]) => a - b)
}
