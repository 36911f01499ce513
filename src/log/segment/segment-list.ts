// The segments of one log, oldest first. There is at least one; the last is active: what is appended goes there.
//
// Owner: the shard of the partition. Methods that take segments out of the log return them, and their files are the caller's.
import { assert } from '../../lib/assert.ts'
import type { LogIdentity } from '../identity.ts'
import { Segment } from './segment.ts'

/** The time of day and chance, by which segments roll. One for all logs of a shard. */
export interface RollSource {
  /** Time of day, for segments whose records have no time. */
  wallMs: number
  /** From 0 to 1, each time anew: so that not all segments roll at once. */
  chance(): number
}

export class SegmentList {
  /** One array for as long as the log lives. */
  readonly all: Segment[]
  readonly #identity: LogIdentity
  readonly #rolls: RollSource
  #replacements = 0

  constructor(identity: LogIdentity, all: Segment[], rolls: RollSource) {
    this.#identity = identity
    this.all = all
    this.#rolls = rolls
    this.#open(this.active)
  }

  get active(): Segment {
    return this.all[this.all.length - 1]!
  }

  /** How often other segments took the place of some. */
  get replacements(): number {
    return this.#replacements
  }

  /** The segment that holds `offset`, which is drained. */
  of(offset: number): Segment {
    let low = 0
    let high = this.all.length - 1
    while (low < high) {
      const middle = (low + high + 1) >>> 1
      if (this.all[middle]!.baseOffset <= offset) low = middle
      else high = middle - 1
    }
    return this.all[low]!
  }

  /** Begins an empty segment at `baseOffset`, which has `producers` as of there. */
  begin(baseOffset: number, producers: Segment['producers']): void {
    const segment = new Segment(this.#identity, baseOffset, 0)
    segment.producers = producers
    this.all.push(segment)
    this.#open(segment)
  }

  /** Takes the active segment out, which is empty. Another has to begin at once. */
  dropEmpty(): void {
    const { active } = this
    assert(active.appendedBytes === 0, 'only an empty segment is dropped', { bytes: active.appendedBytes })
    active.isGone = true
    this.all.pop()
  }

  /** The log is cut: `segment` is what is left of the one with its base offset, and active from now on. */
  cutTo(segment: Segment): Segment[] {
    const gone = this.#take(
      this.all.findIndex(({ baseOffset }) => baseOffset === segment.baseOffset),
      this.all.length,
    )
    this.all.push(segment)
    this.#open(segment)
    return gone
  }

  /** Takes all of them out. Another has to begin at once. */
  takeAll(): Segment[] {
    return this.#take(0, this.all.length)
  }

  /** `segment` takes the place of `replaced`, neighbours that are sealed. */
  replace(replaced: readonly Segment[], segment: Segment): void {
    const first = this.all.indexOf(replaced[0]!)
    const isRun = first >= 0 && replaced.every((each, i) => this.all[first + i] === each)
    assert(isRun && first + replaced.length < this.all.length, 'neighbours are replaced, and not the active one', {
      first,
      replaced: replaced.length,
      segments: this.all.length,
    })
    this.#take(first, replaced.length)
    this.all.splice(first, 0, segment)
    this.#replacements++
  }

  /** Whether there are segments of which no record is left where the log begins at `logStartOffset`. */
  hasObsolete(logStartOffset: number): boolean {
    return this.all.length > 1 && this.all[1]!.baseOffset <= logStartOffset
  }

  /** Takes those segments out; the active one stays. */
  takeObsolete(logStartOffset: number): Segment[] {
    let count = 0
    while (count + 1 < this.all.length && this.all[count + 1]!.baseOffset <= logStartOffset) count++
    return this.#take(0, count)
  }

  /** The log is closed: nobody reads them any more. */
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
  }
}
