// A partition keeps this list of the producers that it has forgotten before they expired. It is enough to refuse every
// batch that may be a retry of theirs.
//
// Pure. It is a sorted list of disjoint ranges of ids. Each has the highest epoch and the highest base sequence of its
// producers, the time of their last write, and their owners. Consecutive ids that have written alike share a range
// without any loss. When there are too many ranges, neighbours are joined, and the ids between them count as forgotten
// too, but only for those owners. The list never changes: each function returns a new one.
//
// Invariant: a batch that `mayRepeat` has once refused stays refused until its range expires.
import { NO_OWNER } from './producer-shares.ts'
import { SEQUENCE_LIMIT } from './producer-table.ts'

export type ForgottenProducers = Float64Array

const FIRST_ID = 0
const LAST_ID = 1
const EPOCH = 2
/** It is -1 if the producers have no batch in their epochs. */
const SEQUENCE = 3
const LAST_WRITE_MS = 4
/** It is the union of `bitsOf` each owner. */
const OWNERS = 5
export const RANGE_NUMBERS = 6

/**
 * Each broker hands out ids from its own block, so the ids that are still to come lie in wide gaps among the highest
 * ones: see cluster/controller/producer-id-pool.ts. These two numbers leave room for the blocks of thirty brokers.
 */
const RECENT_IDS = 32_000
const KEPT_GAPS = 32

export const NONE_FORGOTTEN: ForgottenProducers = new Float64Array(0)

/** Makes the range at `position` that of one producer. */
export function setProducer(
  ranges: ForgottenProducers,
  position: number,
  producerId: number,
  epoch: number,
  baseSequenceMax: number,
  lastWriteMs: number,
  owner: number,
): void {
  const at = position * RANGE_NUMBERS
  ranges[at + FIRST_ID] = producerId
  ranges[at + LAST_ID] = producerId
  ranges[at + EPOCH] = epoch
  ranges[at + SEQUENCE] = baseSequenceMax
  ranges[at + LAST_WRITE_MS] = lastWriteMs
  ranges[at + OWNERS] = bitsOf(owner)
}

/** A producer without a known owner may be anybody's, so it has all bits. */
function bitsOf(owner: number): number {
  return owner === NO_OWNER ? 0x7fffffff : (1 << (owner % 16)) | (0x10000 << ((owner >> 4) % 15))
}

/**
 * Whether the log may have this batch already. After an error, Java's producer raises its own epoch and sends its other
 * batches again from sequence 0. So a higher epoch does not clear a batch.
 */
export function mayRepeat(
  ranges: ForgottenProducers,
  producerId: number,
  epoch: number,
  baseSequence: number,
  owner: number,
): boolean {
  let low = 0
  let high = ranges.length / RANGE_NUMBERS
  while (low < high) {
    const middle = (low + high) >>> 1
    if (ranges[middle * RANGE_NUMBERS + LAST_ID]! < producerId) low = middle + 1
    else high = middle
  }
  const at = low * RANGE_NUMBERS
  if (at === ranges.length || ranges[at + FIRST_ID]! > producerId) return false
  const bits = bitsOf(owner)
  if ((ranges[at + OWNERS]! & bits) !== bits) return false
  return epoch < ranges[at + EPOCH]! || baseSequence <= ranges[at + SEQUENCE]!
}

/** Returns the same list if no range has its last write before `beforeMs`. */
export function withoutExpired(ranges: ForgottenProducers, beforeMs: number): ForgottenProducers {
  let at = 0
  while (at < ranges.length && ranges[at + LAST_WRITE_MS]! >= beforeMs) at += RANGE_NUMBERS
  if (at === ranges.length) return ranges
  const kept = ranges.slice()
  let end = at
  for (; at < ranges.length; at += RANGE_NUMBERS) {
    if (ranges[at + LAST_WRITE_MS]! < beforeMs) continue
    for (let i = 0; i < RANGE_NUMBERS; i++) kept[end++] = ranges[at + i]!
  }
  return kept.slice(0, end)
}

/** Returns ranges that refuse all that either list does: at most `rangesMax`, which must exceed KEPT_GAPS. */
export function joined(one: ForgottenProducers, other: ForgottenProducers, rangesMax: number): ForgottenProducers {
  const ranges = unionOf(one, other)
  if (ranges.length === 0) return NONE_FORGOTTEN
  const costs = new Float64Array(ranges.length / RANGE_NUMBERS - 1)
  for (let i = 0; i < costs.length; i++) costs[i] = costOfJoining(ranges, i * RANGE_NUMBERS)
  for (const gap of widestRecentGaps(ranges)) costs[gap] = Number.POSITIVE_INFINITY
  const joinCount = costs.length + 1 - rangesMax
  const sorted = costs.toSorted()
  const costMax = joinCount > 0 ? sorted[joinCount - 1]! : 0
  let tiesLeft = costMax === 0 ? costs.length : joinCount - sorted.indexOf(costMax)

  let last = 0
  for (let i = 0; i < costs.length; i++) {
    const at = (i + 1) * RANGE_NUMBERS
    if (costs[i]! < costMax || (costs[i] === costMax && tiesLeft-- > 0)) {
      for (let field = LAST_ID; field < OWNERS; field++) {
        ranges[last + field] = Math.max(ranges[last + field]!, ranges[at + field]!)
      }
      ranges[last + OWNERS]! |= ranges[at + OWNERS]!
    } else {
      last += RANGE_NUMBERS
      for (let field = 0; field < RANGE_NUMBERS; field++) ranges[last + field] = ranges[at + field]!
    }
  }
  return ranges.slice(0, last + RANGE_NUMBERS)
}

/** Returns the position of the range before each gap that must stay open for new producers. */
function widestRecentGaps(ranges: ForgottenProducers): number[] {
  const last = ranges.length - RANGE_NUMBERS
  const recentFrom = ranges[last + LAST_ID]! - RECENT_IDS
  const gaps: number[] = []
  for (let at = last; at > 0 && ranges[at + FIRST_ID]! > recentFrom; at -= RANGE_NUMBERS) {
    if (gapAfter(ranges, at - RANGE_NUMBERS) > 0) gaps.push(at - RANGE_NUMBERS)
  }
  gaps.sort((a, b) => gapAfter(ranges, b) - gapAfter(ranges, a))
  return gaps.slice(0, KEPT_GAPS).map((at) => at / RANGE_NUMBERS)
}

function gapAfter(ranges: ForgottenProducers, at: number): number {
  return Math.max(0, ranges[at + RANGE_NUMBERS + FIRST_ID]! - ranges[at + LAST_ID]! - 1)
}

/** Ranges that overlap are split, so that a producer raises the bounds of no other id. */
function unionOf(one: ForgottenProducers, other: ForgottenProducers): ForgottenProducers {
  const none = Number.POSITIVE_INFINITY
  const union = new Float64Array(2 * (one.length + other.length))
  let end = 0
  let nextId = Number.NEGATIVE_INFINITY
  for (let i = 0, j = 0; i < one.length || j < other.length; end += RANGE_NUMBERS) {
    const oneStart = i < one.length ? Math.max(one[i + FIRST_ID]!, nextId) : none
    const otherStart = j < other.length ? Math.max(other[j + FIRST_ID]!, nextId) : none
    const isInOne = oneStart <= otherStart
    const isInOther = otherStart <= oneStart
    const lastId = Math.min(
      isInOne ? one[i + LAST_ID]! : oneStart - 1,
      isInOther ? other[j + LAST_ID]! : otherStart - 1,
    )
    union[end + FIRST_ID] = Math.min(oneStart, otherStart)
    union[end + LAST_ID] = lastId
    for (let field = EPOCH; field < OWNERS; field++) {
      union[end + field] = Math.max(isInOne ? one[i + field]! : -1, isInOther ? other[j + field]! : -1)
    }
    union[end + OWNERS] = (isInOne ? one[i + OWNERS]! : 0) | (isInOther ? other[j + OWNERS]! : 0)
    // A client may send an id beyond 2^53, for which `lastId + 1` would not be the next one.
    nextId = Math.min(isInOne ? one[i + LAST_ID]! + 1 : oneStart, isInOther ? other[j + LAST_ID]! + 1 : otherStart)
    if (isInOne && one[i + LAST_ID] === lastId) i += RANGE_NUMBERS
    if (isInOther && other[j + LAST_ID] === lastId) j += RANGE_NUMBERS
  }
  return union.subarray(0, end)
}

/**
 * Returns how many more batches are refused if the range at `at` is joined with the next. So a long-lived producer with
 * a high sequence is the last to lose its exact answers.
 */
function costOfJoining(ranges: ForgottenProducers, at: number): number {
  const next = at + RANGE_NUMBERS
  const height = heightOf(
    Math.max(ranges[at + EPOCH]!, ranges[next + EPOCH]!),
    Math.max(ranges[at + SEQUENCE]!, ranges[next + SEQUENCE]!),
  )
  return gapAfter(ranges, at) * height + costOfRaising(ranges, at, height) + costOfRaising(ranges, next, height)
}

function costOfRaising(ranges: ForgottenProducers, at: number, height: number): number {
  const width = ranges[at + LAST_ID]! - ranges[at + FIRST_ID]! + 1
  return width * (height - heightOf(ranges[at + EPOCH]!, ranges[at + SEQUENCE]!))
}

/** Returns the number of an id's batches that these bounds refuse. */
function heightOf(epoch: number, sequence: number): number {
  return Math.max(0, epoch) * SEQUENCE_LIMIT + sequence + 1
}
