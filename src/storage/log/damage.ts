// `Damage` records what one replica of a partition lacks or cannot read. It is pure, and a healthy log has none.
//
// Owner: the shard of the partition. The log's checkpoint row stores it, so call `PartitionLog.beforeRowChange` before
// any change. upkeep/repair/ finds and repairs the damage.
//
// Invariant: a hole is durable before the bytes that reveal it are removed from their segment.

import { type OffsetRange, withRange } from '../../base/model/damage.ts'
import { NO_OFFSET } from '../../base/model/ids.ts'

/** This is the `requiredEnd` of a log that has lost its end, and does not know where that was. */
export const UNKNOWN_END = Number.POSITIVE_INFINITY

export interface StoredDamage {
  readonly holes: readonly OffsetRange[]
  readonly segments: readonly number[]
  readonly refetchOffset: number
  readonly requiredEnd: number
}

export class Damage {
  /** The offsets whose records are missing from the segments, in order. Two holes never touch. */
  holes: readonly OffsetRange[] = []
  /**
   * The base offsets of the segments whose files are corrupt, short or missing. Nothing reads them until they are
   * rewritten.
   */
  readonly segments = new Set<number>()
  /** The log's transactions are not known from this offset on, so it must be copied anew from there. */
  refetchOffset = NO_OFFSET
  /**
   * The log may lack committed records at its end, and must not lead before its high watermark has reached this offset.
   */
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

  /** Whether a hole begins before `offset`, and ends after `baseOffset`. */
  hasHoleBetween(baseOffset: number, offset: number): boolean {
    return (this.holeFrom(baseOffset)?.from ?? offset) < offset
  }

  addHole(hole: OffsetRange): void {
    this.holes = withRange(this.holes, hole)
  }

  removeHole(filled: OffsetRange): void {
    const rests = this.holes.flatMap(({ from, to }) => [
      { from, to: Math.min(to, filled.from) },
      { from: Math.max(from, filled.to), to },
    ])
    if (filled.from < filled.to) this.holes = rests.filter(({ from, to }) => from < to)
  }

  requireEnd(offset: number): void {
    this.requiredEnd = Math.max(this.requiredEnd, offset)
  }

  /**
   * Recovery has missed these batches, so it knows nothing of their producers, transactions and leader epochs either.
   */
  passOver(missed: OffsetRange): void {
    this.refetchFrom(missed.from)
    this.requireEnd(missed.to)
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
