// A partition's leader sends these facts, which only it knows, with its current end. All fields are float64. Pure.
//
//   byte 0     the time by which the leader expires things, for clients that read no further than byte 40
//   byte 8     start
//   byte 16    lossMs
//   byte 24    16 bytes that a leader of 0.6.0 fills, and that are now 0
//   byte 40    leaderMs
//   byte 48    latestMs
//   byte 56    the number of steps, and then `lastMs`, `nextMs` and `byMs` of each
import type { ClockStep } from '../../../base/lib/clock-steps.ts'
import { viewOf } from '../../../base/lib/view-of.ts'

const SHORT_COUNT = 5
const STEPS_AT = 8
/** A table's idea of its leader's time may be ahead by this much. */
export const DRIFT_MS_MAX = 1000

export interface LeaderFacts {
  /** The timestamp that a record gets now. */
  readonly leaderMs: number
  /** The log start offset. */
  readonly start: number
  /** The time at which an operator has last accepted a loss of the partition's records, or 0. */
  readonly lossMs: number
  /** No node has given a later timestamp since the last step. */
  readonly latestMs: number
  /** The last steps of the leader's timestamps. It is null if the leader does not tell them. */
  readonly steps: readonly ClockStep[] | null
}

/** Returns a number above 0 that tells these steps from others. */
export function markOf(steps: readonly ClockStep[]): number {
  return 1 + Math.abs(steps.at(-1)?.nextMs ?? 0)
}

export function factsBytes({ leaderMs, start, lossMs, latestMs, steps }: LeaderFacts, expiryMs: number): Uint8Array {
  const ofSteps = steps?.flatMap(({ lastMs, nextMs, byMs }) => [lastMs, nextMs, byMs])
  const numbers = [expiryMs, start, lossMs, 0, 0, ...(ofSteps ? [leaderMs, latestMs, steps!.length, ...ofSteps] : [])]
  const bytes = new Uint8Array(8 * numbers.length)
  for (const [index, value] of numbers.entries()) viewOf(bytes).setFloat64(8 * index, value)
  return bytes
}

/** Returns null unless the bytes have the facts. More may follow them. */
export function factsIn(bytes: Uint8Array | undefined): LeaderFacts | null {
  if (bytes === undefined || bytes.length < 8 * SHORT_COUNT) return null
  const view = viewOf(bytes)
  const numbers = Array.from({ length: bytes.length >> 3 }, (_, index) => view.getFloat64(8 * index))
  const [expiryMs = 0, start = 0, lossMs = 0, , , leaderMs = expiryMs, latestMs = leaderMs, stepCount] = numbers
  const length = stepCount === undefined ? SHORT_COUNT : STEPS_AT + 3 * stepCount
  const isValid = [leaderMs, start, lossMs, stepCount ?? 0].every((value) => value >= 0) && length <= numbers.length
  if (!isValid || !numbers.slice(0, length).every((value) => Math.abs(value) <= Number.MAX_SAFE_INTEGER)) return null

  const stepAt = (at: number) => ({ lastMs: numbers[at]!, nextMs: numbers[at + 1]!, byMs: numbers[at + 2]! })
  const steps = stepCount === undefined ? null : Array.from({ length: stepCount }, (_, i) => stepAt(STEPS_AT + 3 * i))
  return { leaderMs, start, lossMs, latestMs, steps }
}
