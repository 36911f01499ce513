// `Damage` records what one replica of a partition lacks or cannot read. It is pure, and a healthy log has none.
//
// Owner: the shard of the partition. The log's checkpoint row stores it, so call `PartitionLog.beforeRowChange` before
// any change. upkeep/repair/ finds and repairs the damage.
//
// Invariant: a hole is durable before the bytes that reveal it are removed from their segment.

import type { OffsetRange } from '../model/damage.ts'

export const NO_OFFSET = -1

export interface StoredDamage {
  readonly holes: readonly OffsetRange[]
  readonly segments: readonly number[]
  readonly refetchOffset: number
  readonly requiredEnd: number
}

export class Damage {
  /** The offsets whose records are missing from the segments, in order. Two holes never touch. */
  holes: readonly OffsetRange[] = []
  /** The base offsets of the segments whose files are corrupt, short or missing. Nothing reads them until they are rewritten. */
  readonly segments = new Set<number>()
  /** The log's transactions are not known from this offset on, so it must be copied anew from there. */
  refetchOffset = NO_OFFSET
  /** The log may lack committed records at its end, and must not lead before its high watermark has reached this offset. */
  requiredEnd = NO_OFFSET
  /** The last attempt at a repair has found no replica with the missing records. This is not stored. */
  isLost = false

  static of(stored: StoredDamage): Damage {
    const damage = new Damage()
    damage.holes = stored.holes
    for (const baseOffset of stored.segments) damage.segments.add(baseOffset)
    damage.refetchOffset = stored.refetchOffset
    damage.requiredEnd = stored.requiredEnd
    return damage
  }

  get stored(): StoredDamage {
    const { holes, refetchOffset, requiredEnd } = this
    return { holes, segments: [...this.segments].sort((a, b) => a - b), refetchOffset, requiredEnd }
  }

  get isShort(): boolean {
    return this.requiredEnd !== NO_OFFSET
  }

  get isEmpty(): boolean {
    return this.holes.length === 0 && this.segments.size === 0 && this.refetchOffset === NO_OFFSET && !this.isShort
  }

  /** Everything before this offset can be read. It is Infinity if nothing within the log is missing. */
  get firstOffset(): number {
    let first = this.holes[0]?.from ?? Number.POSITIVE_INFINITY
    for (const baseOffset of this.segments) first = Math.min(first, baseOffset)
    return first
  }

  get missingCount(): number {
    return this.holes.reduce((sum, { from, to }) => sum + to - from, 0)
  }

  /** Returns the hole that contains `offset`, or else the next one. */
  holeFrom(offset: number): OffsetRange | undefined {
    return this.holes.find(({ to }) => to > offset)
  }

  addHole(hole: OffsetRange): void {
    if (hole.from >= hole.to) return
    const before = this.holes.filter(({ to }) => to < hole.from)
    const after = this.holes.filter(({ from }) => from > hole.to)
    const touching = this.holes.slice(before.length, this.holes.length - after.length)
    const from = Math.min(hole.from, touching[0]?.from ?? hole.from)
    const to = Math.max(hole.to, touching.at(-1)?.to ?? hole.to)
    this.holes = [...before, { from, to }, ...after]
  }

  removeHole(filled: OffsetRange): void {
    const rests = this.holes.flatMap(({ from, to }) => [
      { from, to: Math.min(to, filled.from) },
      { from: Math.max(from, filled.to), to },
    ])
    if (filled.from < filled.to) this.holes = rests.filter(({ from, to }) => from < to)
  }

  refetchFrom(offset: number): void {
    this.refetchOffset = this.refetchOffset === NO_OFFSET ? offset : Math.min(this.refetchOffset, offset)
  }

  /** The records before `offset` are deleted, and so are the segments before the one at `firstBaseOffset`. */
  forgetBefore(offset: number, firstBaseOffset: number): void {
    this.removeHole({ from: 0, to: offset })
    for (const baseOffset of this.segments) if (baseOffset < firstBaseOffset) this.segments.delete(baseOffset)
  }

  /** The records from `offset` on are truncated. */
  forgetFrom(offset: number): void {
    this.removeHole({ from: offset, to: Number.POSITIVE_INFINITY })
    for (const baseOffset of this.segments) if (baseOffset >= offset) this.segments.delete(baseOffset)
    if (this.refetchOffset >= offset) this.refetchOffset = NO_OFFSET
  }
}
