// The segments of one log, oldest first. There is at least one. The last is the active segment, which takes the
// appends.
//
// Owner: the shard of the partition. Methods that remove segments return them, and the caller owns their files.
import { assert } from '../../../base/lib/assert.ts'
import { KIB } from '../../../base/lib/units.ts'
import type { LogIdentity } from '../identity.ts'
import { Segment } from './segment.ts'

/**
 * A larger snapshot waits in memory only while its segment is active. Without it, a truncation begins at an earlier
 * snapshot, and reads more batches.
 */
const WAITING_SNAPSHOT_BYTES_MAX = 64 * KIB

/** The clock and the randomness by which segments roll. All logs of a shard share one. */
export interface RollSource {
  /** The wall-clock time, for segments whose records have no timestamp. */
  wallMs: number
  /** Returns a random number from 0 to 1 for segment.jitter.ms, so that not all segments roll at once. */
  chance(): number
}

/** Returns how many of the segments, which are in order, begin at or before `offset`. */
export function countUpTo(segments: readonly { readonly baseOffset: number }[], offset: number): number {
  let low = 0
  let high = segments.length
  while (low < high) {
    const middle = (low + high) >>> 1
    if (segments[middle]!.baseOffset <= offset) low = middle + 1
    else high = middle
  }
  return low
}

/** Returns the index of the segment that holds `offset`, or 0 if that is before all of them. */
export function indexAt(segments: readonly Segment[], offset: number): number {
  return Math.max(0, countUpTo(segments, offset) - 1)
}

export class SegmentList {
  /** The array stays the same object for as long as the log lives. */
  readonly all: Segment[]
  readonly #identity: LogIdentity
  readonly #rolls: RollSource
  #replacements = 0

  constructor(identity: LogIdentity, all: Segment[], rolls: RollSource) {
    this.#identity = identity
    this.all = all
    this.#rolls = rolls
    // A segment that comes from another shard keeps its times.
    if (this.active.openedAtMs === 0) this.#open(this.active)
  }

  get active(): Segment {
    return this.all[this.all.length - 1]!
  }

  /** The number of calls of `replace` so far. */
  get replacements(): number {
    return this.#replacements
  }

  /** The segment that holds `offset`, which is drained. */
  of(offset: number): Segment {
    return this.all[indexAt(this.all, offset)]!
  }

  /** Returns the first segment that begins after `offset`. */
  after(offset: number): Segment | undefined {
    return this.all[countUpTo(this.all, offset)]
  }

  /** Begins an empty segment at `baseOffset`. `producers` is the producer state there. */
  begin(baseOffset: number, producers: Segment['producers']): void {
    const isLarge = this.all.length > 1 && (this.active.producers?.length ?? 0) > WAITING_SNAPSHOT_BYTES_MAX
    if (isLarge) this.active.producers = null
    const segment = new Segment(this.#identity, baseOffset, 0)
    segment.producers = producers
    this.all.push(segment)
    this.#open(segment)
  }

  /** Removes the active segment, which is empty. The caller must begin another at once. */
  dropEmpty(): void {
    const { active } = this
    assert(active.appendedBytes === 0, 'only an empty segment is dropped', { bytes: active.appendedBytes })
    active.isGone = true
    this.all.pop()
  }

  /** Truncates the list. `segment` is the remainder of the one with its base offset, and becomes the active segment. */
  truncateTo(segment: Segment): Segment[] {
    const gone = this.#take(
      this.all.findIndex(({ baseOffset }) => baseOffset === segment.baseOffset),
      this.all.length,
    )
    this.all.push(segment)
    this.#open(segment)
    return gone
  }

  /** Removes all segments. The caller must begin another at once. */
  takeAll(): Segment[] {
    return this.#take(0, this.all.length)
  }

  /** Replaces adjacent sealed segments with `segment`. */
  replace(replaced: readonly Segment[], segment: Segment): void {
    const first = this.all.indexOf(replaced[0]!)
    const areAdjacent = first >= 0 && replaced.every((each, i) => this.all[first + i] === each)
    assert(areAdjacent && first + replaced.length < this.all.length, 'only adjacent sealed segments are replaced', {
      first,
      replaced: replaced.length,
      segments: this.all.length,
    })
    this.#take(first, replaced.length)
    this.all.splice(first, 0, segment)
    this.#replacements++
  }

  /** Whether some segments lie entirely before `localStartOffset`. */
  hasObsolete(localStartOffset: number): boolean {
    return this.all.length > 1 && this.all[1]!.baseOffset <= localStartOffset
  }

  /** Removes those segments, but never the active one. */
  takeObsolete(localStartOffset: number): Segment[] {
    let count = 0
    while (count + 1 < this.all.length && this.all[count + 1]!.baseOffset <= localStartOffset) count++
    return this.#take(0, count)
  }

  /** Marks all segments as gone, so that nothing reads them any more. */
  close(): void {
    for (const segment of this.all) segment.isGone = true
  }

  #take(first: number, count: number): Segment[] {
    const taken = this.all.splice(first, count)
    for (const segment of taken) segment.isGone = true
    return taken
  }

  #open(active: Segment): void {
    active.openedAtMs = this.#rolls.wallMs
    active.rollChance = this.#rolls.chance()
    if (active.appendedBytes > 0) return
    // An empty segment counts as checked, so that the scrubber does not read its batches both now and when it is
    // sealed.
    active.checkedMs = this.#rolls.wallMs
    active.awaitsChecksums = true
  }
}
