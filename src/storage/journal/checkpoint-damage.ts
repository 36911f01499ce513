// The damage of a replica within its checkpoint row, little-endian:
//
//    0  f64  the offset to copy anew from, or -1          16  u32  holes:     i64 first offset, i64 offset after the
//                                                         last
//    8  f64  the end that the log must reach, or -1       20  u32  segments:  i64 base offset
import { getInt64Little, setInt64Little } from '../../base/lib/int64.ts'
import type { StoredDamage } from '../log/damage.ts'

const HEAD_BYTES = 24
const HOLE_BYTES = 16
const SEGMENT_BYTES = 8

export function damageBytes({ holes, segments }: StoredDamage): number {
  return HEAD_BYTES + holes.length * HOLE_BYTES + segments.length * SEGMENT_BYTES
}

/** Returns where the encoded damage ends. */
export function encodeDamage(view: DataView, start: number, damage: StoredDamage): number {
  view.setFloat64(start, damage.refetchOffset, true)
  view.setFloat64(start + 8, damage.requiredEnd, true)
  view.setUint32(start + 16, damage.holes.length, true)
  view.setUint32(start + 20, damage.segments.length, true)

  let at = start + HEAD_BYTES
  for (const { from, to } of damage.holes) {
    setInt64Little(view, at, from)
    setInt64Little(view, at + 8, to)
    at += HOLE_BYTES
  }
  for (const baseOffset of damage.segments) {
    setInt64Little(view, at, baseOffset)
    at += SEGMENT_BYTES
  }
  return at
}

/** Returns null if the damage does not end before `end`. */
export function decodeDamage(view: DataView, start: number, end: number): StoredDamage | null {
  if (start + HEAD_BYTES > end) return null
  const holeCount = view.getUint32(start + 16, true)
  const segmentCount = view.getUint32(start + 20, true)
  const holesAt = start + HEAD_BYTES
  const segmentsAt = holesAt + holeCount * HOLE_BYTES
  if (segmentsAt + segmentCount * SEGMENT_BYTES > end) return null

  return {
    holes: Array.from({ length: holeCount }, (_, i) => ({
      from: getInt64Little(view, holesAt + i * HOLE_BYTES),
      to: getInt64Little(view, holesAt + i * HOLE_BYTES + 8),
    })),
    segments: Array.from({ length: segmentCount }, (_, i) => getInt64Little(view, segmentsAt + i * SEGMENT_BYTES)),
    refetchOffset: view.getFloat64(start, true),
    requiredEnd: view.getFloat64(start + 8, true),
  }
}
