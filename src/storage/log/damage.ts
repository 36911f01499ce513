// `Damage` records what one replica of a partition lacks or cannot read. It is pure, and a healthy log has none.
//
// Owner: the log, whose `noteDamage` is the only way to change it. Until the log is open, its recovery owns it.
//
// Invariants: holes are in order, and no two touch. A segment is corrupt or absent, never both.
//             A hole that no file reveals is stored in the log's checkpoint row, before the bytes that revealed it go.
//             Nothing is stored of an absent segment: every start looks for its file again.

import { assert } from '../../base/lib/assert.ts'
import { isSameValue } from '../../base/lib/same-value.ts'
import { type OffsetRange, withoutRange, withRange } from '../../base/model/damage.ts'
import { NO_OFFSET } from '../../base/model/ids.ts'
import type { LogIdentity } from './identity.ts'
import { segmentPath } from './segment/segment.ts'

/** This is the `requiredEnd` of a log that has lost its end, and does not know where that was. */
export const UNKNOWN_END = Number.POSITIVE_INFINITY

export interface StoredDamage {
  readonly holes: readonly OffsetRange[]
  /** The base offsets of the corrupt segments. */
  readonly segments: readonly number[]
  readonly refetchOffset: number
  readonly requiredEnd: number
}

/** Nothing reads such a segment. `fault` says what is wrong with its file, in words for the operator. */
export type BadSegment =
  /** Some of its bytes may be intact, and a rewrite will save them. */
  | { readonly state: 'corrupt'; readonly fault: string }
  /** Its file is missing or unusable, and may come back. Its offsets count as a hole meanwhile. */
  | { readonly state: 'absent'; readonly fault: string; readonly offsets: OffsetRange }

export type DamageEvent =
  | { readonly type: 'segment-corrupt'; readonly baseOffset: number; readonly fault: string }
  /** `offsets` begin at the segment's base offset. */
  | { readonly type: 'segment-absent'; readonly offsets: OffsetRange; readonly fault: string }
  | { readonly type: 'segment-returned'; readonly baseOffset: number }
  /** The segment of these offsets has a new file, which lacks only `holes`. */
  | { readonly type: 'segment-rewritten'; readonly offsets: OffsetRange; readonly holes: readonly OffsetRange[] }
  | { readonly type: 'records-missing'; readonly offsets: OffsetRange }
  /** Recovery has missed these batches, so it knows nothing of their producers, transactions and leader epochs. */
  | { readonly type: 'batches-missed'; readonly offsets: OffsetRange }
  | { readonly type: 'state-in-doubt'; readonly offset: number }
  | { readonly type: 'state-settled' }
  | { readonly type: 'end-in-doubt'; readonly requiredEnd: number }
  | { readonly type: 'end-settled' }
  /** The records before `offset` are deleted, and so are the segments before the one at `firstBaseOffset`. */
  | { readonly type: 'deleted'; readonly offset: number; readonly firstBaseOffset: number }
  | { readonly type: 'truncated'; readonly offset: number }
  /** A repair has asked the other replicas and the tier. */
  | { readonly type: 'searched'; readonly isLost: boolean }
  | { readonly type: 'loss-accepted' }

export type DamageCopy = Pick<Damage, 'stored' | 'segments'>

export type ReadonlyDamage = Omit<Damage, 'apply'>

export class Damage {
  #storedHoles: readonly OffsetRange[] = []
  #holes: readonly OffsetRange[] = []
  readonly #segments = new Map<number, BadSegment>()
  #refetchOffset = NO_OFFSET
  #requiredEnd = NO_OFFSET
  #startOffset = 0
  #isLost = false

  static of(stored: StoredDamage): Damage {
    const damage = new Damage()
    for (const offsets of stored.holes) damage.apply({ type: 'records-missing', offsets })
    for (const baseOffset of stored.segments) {
      damage.apply({ type: 'segment-corrupt', baseOffset, fault: 'an earlier run has found it corrupt' })
    }
    damage.#refetchOffset = stored.refetchOffset
    damage.#requiredEnd = stored.requiredEnd
    return damage
  }

  /** Unlike the stored form, a copy has the absent segments and the faults. */
  static from({ stored, segments }: DamageCopy): Damage {
    const damage = Damage.of(stored)
    for (const [baseOffset, bad] of segments) {
      if (bad.state === 'absent') damage.apply({ type: 'segment-absent', offsets: bad.offsets, fault: bad.fault })
      else damage.#segments.set(baseOffset, bad)
    }
    return damage
  }

  get stored(): StoredDamage {
    const { refetchOffset, requiredEnd } = this
    return { holes: this.#storedHoles, segments: this.basesOf('corrupt'), refetchOffset, requiredEnd }
  }

  /** The offsets whose records are missing. It is the same array for as long as they stay the same. */
  get holes(): readonly OffsetRange[] {
    return this.#holes
  }

  /** The bad segments, by base offset. */
  get segments(): ReadonlyMap<number, BadSegment> {
    return this.#segments
  }

  /** The log's transactions or leader epochs are unknown from this offset on, so it is copied anew from there. */
  get refetchOffset(): number {
    return this.#refetchOffset
  }

  /** The log may lack committed records at its end, and must not lead before its high watermark has reached this. */
  get requiredEnd(): number {
    return this.#requiredEnd
  }

  /** The last search has found the missing records nowhere. This is not stored. */
  get isLost(): boolean {
    return this.#isLost
  }

  get isShort(): boolean {
    return this.#requiredEnd !== NO_OFFSET
  }

  get isEmpty(): boolean {
    return this.#holes.length === 0 && this.#segments.size === 0 && this.#refetchOffset === NO_OFFSET && !this.isShort
  }

  /** Everything before this offset can be read. It is Infinity if nothing within the log is missing. */
  get firstOffset(): number {
    let first = this.#holes[0]?.from ?? Number.POSITIVE_INFINITY
    for (const baseOffset of this.#segments.keys()) first = Math.min(first, baseOffset)
    return first
  }

  get missingCount(): number {
    return this.#holes.reduce((sum, { from, to }) => sum + to - from, 0)
  }

  /** Returns the base offsets of the segments in that state, in order. */
  basesOf(state: BadSegment['state']): number[] {
    return [...this.#segments].flatMap(([base, each]) => (each.state === state ? base : [])).sort((a, b) => a - b)
  }

  /** Returns the hole that contains `offset`, or else the next one. */
  holeFrom(offset: number): OffsetRange | undefined {
    return this.#holes.find(({ to }) => to > offset)
  }

  /** Whether a hole begins before `offset`, and ends after `baseOffset`. */
  hasHoleBetween(baseOffset: number, offset: number): boolean {
    return (this.holeFrom(baseOffset)?.from ?? offset) < offset
  }

  apply(event: DamageEvent): void {
    this.#change(event)

    let holes = this.#storedHoles
    for (const each of this.#segments.values()) {
      if (each.state !== 'absent') continue
      holes = withRange(holes, { from: Math.max(each.offsets.from, this.#startOffset), to: each.offsets.to })
    }
    if (!isSameValue(holes, this.#holes)) this.#holes = holes
    const areInOrder = holes.every(({ from, to }, i) => from < to && from > (holes[i - 1]?.to ?? -1))
    assert(areInOrder, 'holes are in order, and no two touch', { event: event.type })
  }

  #change(event: DamageEvent): void {
    switch (event.type) {
      case 'segment-corrupt':
        this.#segments.set(event.baseOffset, { state: 'corrupt', fault: event.fault })
        break
      case 'segment-absent':
        this.#segments.set(event.offsets.from, { state: 'absent', fault: event.fault, offsets: event.offsets })
        break
      case 'segment-returned':
        assert(this.#segments.get(event.baseOffset)?.state === 'absent', 'only an absent segment returns', event)
        this.#segments.delete(event.baseOffset)
        break
      case 'segment-rewritten':
        this.#segments.delete(event.offsets.from)
        this.#storedHoles = event.holes.reduce(withRange, withoutRange(this.#storedHoles, event.offsets))
        break
      case 'records-missing':
        this.#storedHoles = withRange(this.#storedHoles, event.offsets)
        break
      case 'batches-missed':
        this.#change({ type: 'state-in-doubt', offset: event.offsets.from })
        this.#change({ type: 'end-in-doubt', requiredEnd: event.offsets.to })
        break
      case 'state-in-doubt':
        if (this.#refetchOffset === NO_OFFSET || event.offset < this.#refetchOffset) this.#refetchOffset = event.offset
        break
      case 'state-settled':
        this.#refetchOffset = NO_OFFSET
        break
      case 'end-in-doubt':
        this.#requiredEnd = Math.max(this.#requiredEnd, event.requiredEnd)
        break
      case 'end-settled':
        this.#requiredEnd = NO_OFFSET
        break
      case 'deleted':
        this.#startOffset = event.offset
        this.#storedHoles = withoutRange(this.#storedHoles, { from: 0, to: event.offset })
        for (const base of this.#segments.keys()) if (base < event.firstBaseOffset) this.#segments.delete(base)
        break
      case 'truncated':
        this.#truncate(event.offset)
        break
      case 'searched':
        this.#isLost = event.isLost
        break
      case 'loss-accepted':
        assert(this.#segments.size === 0, 'a loss is accepted only when every segment has an intact file')
        this.#storedHoles = []
        this.#refetchOffset = NO_OFFSET
    }
  }

  #truncate(offset: number): void {
    this.#startOffset = Math.min(this.#startOffset, offset)
    this.#storedHoles = withoutRange(this.#storedHoles, { from: offset, to: Number.POSITIVE_INFINITY })
    for (const base of this.#segments.keys()) if (base >= offset) this.#segments.delete(base)
    if (this.#refetchOffset >= offset) this.#refetchOffset = NO_OFFSET
  }
}

/** Returns the path of the log's first bad file, and what is wrong with it. */
export function firstFaultOf(log: { identity: LogIdentity; damage: ReadonlyDamage | null }): string | undefined {
  const [first] = [...(log.damage?.segments ?? [])].sort(([a], [b]) => a - b)
  return first && `${segmentPath(log.identity.directory, first[0], 'log')}: ${first[1].fault}`
}
