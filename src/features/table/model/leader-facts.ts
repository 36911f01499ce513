// What only a partition's leader knows, and tells with its current end. Pure.
//
//   byte 0    float64    leaderMs
//   byte 8    float64    start
//   byte 16   float64    lossMs
//   byte 24   float64    doubtMs
//   byte 32   float64    steadyFromMs
import { viewOf } from '../../../base/lib/view-of.ts'

const BYTES = 40
/** A leader's doubt drifts with its clock. Puts that are this near to an expiry are refused, and go again. */
export const DRIFT_MS_MAX = 1000

export interface LeaderFacts {
  /** The wall time by which the leader expires things. */
  readonly leaderMs: number
  /** The log start offset. */
  readonly start: number
  /** The time at which an operator has last accepted a loss of the partition's records, or 0. */
  readonly lossMs: number
  /** While the leader doubts a jump of its clock, its timestamps are this far ahead of `leaderMs`. */
  readonly doubtMs: number
  /** The leader's timestamps have had no jump from this one on. */
  readonly steadyFromMs: number
}

export type Doubt = Pick<LeaderFacts, 'doubtMs' | 'steadyFromMs'>

/** Whether rows go by the leader's timestamps under this doubt, and those have jumped since. */
export function haveStampsJumped(doubt: Doubt, steadyFromMs: number): boolean {
  return doubt.doubtMs > 0 && Math.abs(steadyFromMs - doubt.steadyFromMs) > DRIFT_MS_MAX
}

export function factsBytes({ leaderMs, start, lossMs, doubtMs, steadyFromMs }: LeaderFacts): Uint8Array {
  const bytes = new Uint8Array(BYTES)
  for (const [index, value] of [leaderMs, start, lossMs, doubtMs, steadyFromMs].entries())
    viewOf(bytes).setFloat64(8 * index, value)
  return bytes
}

/** Returns null unless the bytes have the facts. More may follow them. */
export function factsIn(bytes: Uint8Array | undefined): LeaderFacts | null {
  if (bytes === undefined || bytes.length < BYTES) return null
  const view = viewOf(bytes)
  const facts = {
    leaderMs: view.getFloat64(0),
    start: view.getFloat64(8),
    lossMs: view.getFloat64(16),
    doubtMs: view.getFloat64(24),
    steadyFromMs: view.getFloat64(32),
  }
  return Object.values(facts).every((value) => value >= 0 && value <= Number.MAX_SAFE_INTEGER) ? facts : null
}
