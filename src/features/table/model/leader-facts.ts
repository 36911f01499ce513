// What only a partition's leader knows, and tells with its current end. Pure.
//
//   byte 0    float64    leaderMs
//   byte 8    float64    start
//   byte 16   float64    lossMs
import { viewOf } from '../../../base/lib/view-of.ts'

const BYTES = 24

export interface LeaderFacts {
  /** The wall time by which the leader expires things. */
  readonly leaderMs: number
  /** The log start offset. */
  readonly start: number
  /** The time at which an operator has last accepted a loss of the partition's records, or 0. */
  readonly lossMs: number
}

export function factsBytes({ leaderMs, start, lossMs }: LeaderFacts): Uint8Array {
  const bytes = new Uint8Array(BYTES)
  for (const [index, value] of [leaderMs, start, lossMs].entries()) viewOf(bytes).setFloat64(8 * index, value)
  return bytes
}

/** Returns null unless the bytes have the facts. More may follow them. */
export function factsIn(bytes: Uint8Array | undefined): LeaderFacts | null {
  if (bytes === undefined || bytes.length < BYTES) return null
  const view = viewOf(bytes)
  const facts = { leaderMs: view.getFloat64(0), start: view.getFloat64(8), lossMs: view.getFloat64(16) }
  return Object.values(facts).every((value) => value >= 0 && value <= Number.MAX_SAFE_INTEGER) ? facts : null
}
