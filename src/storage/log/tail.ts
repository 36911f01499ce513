// The batches of one partition that no segment has yet, oldest first. Readers near the end read them, and the drainer
// writes them to the segment.
//
// Owner: the shard of the partition. It is a growing ring of references, so a batch is found by its offset in O(log n).
import { assert } from '../../base/lib/assert.ts'
import { Pool } from '../../base/lib/pool.ts'
import { SLICE_WORDS } from '../../base/native/contract.ts'
import type { AppendedBatch } from './appended-batch.ts'

/** The limits of one write to a segment. */
export const SLICES_PER_WRITE = 1024
const BYTES_PER_WRITE = 4 << 20

type Ring = (AppendedBatch<unknown> | undefined)[]

const FIRST_RING_LENGTH = 8
const SPARE_RING_LENGTH_MAX = 16_384
const SPARE_RINGS_MAX = 8

/**
 * This thread's spare rings, by length. A busy log gets a new tail after each drain, which grows to the length of the
 * last one.
 */
const spareRings = new Map<number, Pool<Ring>>()
for (let length = FIRST_RING_LENGTH * 2; length <= SPARE_RING_LENGTH_MAX; length *= 2) {
  spareRings.set(length, new Pool<Ring>(() => new Array(length), SPARE_RINGS_MAX))
}

export class Tail<Batch extends AppendedBatch<unknown> = AppendedBatch<unknown>> {
  #ring: Ring = new Array(FIRST_RING_LENGTH)
  #head = 0
  #count = 0
  /** This copy of the last batch's end spares an append a cache miss. */
  #endOffset = 0
  byteLength = 0
  /** How often the oldest batch was carried: written to the journal again, instead of to its segment. */
  timesCarried = 0

  get count(): number {
    return this.#count
  }

  /**
   * Whether every batch was carried. They are then in one journal write, and in memory that only carried batches share.
   */
  get isCarried(): boolean {
    return this.timesCarried > 0 && this.#count > 0 && this.at(0).sequence === this.at(this.#count - 1).sequence
  }

  at(index: number): Batch {
    return this.#ring[(this.#head + index) & (this.#ring.length - 1)] as Batch
  }

  push(batch: Batch): void {
    const isNext = this.#count === 0 || this.#endOffset === batch.baseOffset - batch.gap
    assert(isNext, 'a batch follows the last one of the tail')
    if (this.#count === this.#ring.length) this.#grow()
    this.#ring[(this.#head + this.#count) & (this.#ring.length - 1)] = batch
    this.#count++
    this.#endOffset = batch.nextOffset
    this.byteLength += batch.length
  }

  shift(): Batch {
    const batch = this.at(0)
    this.#ring[this.#head] = undefined
    this.#head = (this.#head + 1) & (this.#ring.length - 1)
    this.#count--
    this.byteLength -= batch.length
    return batch
  }

  /** Removes and returns the batches from `offset` on, newest first. A batch must begin at `offset`. */
  truncateFrom(offset: number): Batch[] {
    const gone: Batch[] = []
    while (this.#count > 0 && this.at(this.#count - 1).baseOffset >= offset) {
      const index = (this.#head + --this.#count) & (this.#ring.length - 1)
      const batch = this.#ring[index] as Batch
      this.#ring[index] = undefined
      this.byteLength -= batch.length
      this.#endOffset = batch.baseOffset - batch.gap
      gone.push(batch)
    }
    return gone
  }

  /**
   * Fills `slices` with the oldest batches for one write, and returns their number. They belong to one segment, and end
   * at the latest with the one that holds the record before `endOffset`.
   */
  gather(slices: Int32Array, endOffset: number): number {
    const { segment, position } = this.at(0)
    assert(position === segment.drainedBytes, 'a segment is written where the previous write ended')
    let count = 0
    for (; count < this.#count && count < SLICES_PER_WRITE; count++) {
      const batch = this.at(count)
      const isNext = batch.segment === segment && batch.position - position < BYTES_PER_WRITE
      if (!isNext || batch.baseOffset - batch.gap >= endOffset) break
      const slice = count * SLICE_WORDS
      slices[slice] = batch.arena
      slices[slice + 1] = batch.offset
      slices[slice + 2] = batch.length
    }
    return count
  }

  /**
   * Returns the first offset of the newest batches that fit `bytesMax` together and are in no journal write before
   * `sequence`.
   */
  startOfNewest(bytesMax: number, sequence: number): number {
    for (let i = this.#count - 1, bytes = 0; i >= 0; i--) {
      const batch = this.at(i)
      bytes += batch.length
      if (bytes > bytesMax || (batch.sequence !== 0 && batch.sequence < sequence)) return batch.nextOffset
    }
    return this.startOffset
  }

  /** The end offset of the last batch before the tail. The tail must not be empty. */
  get startOffset(): number {
    const first = this.at(0)
    return first.baseOffset - first.gap
  }

  /**
   * The index of the batch that holds `offset`, or of the next one if `offset` is in a gap; -1 when it is older than
   * the tail (or beyond its end).
   */
  indexOf(offset: number): number {
    if (this.#count === 0 || offset < this.startOffset || offset >= this.#endOffset) return -1
    let low = 0
    let high = this.#count - 1
    while (low < high) {
      const middle = (low + high) >>> 1
      if (this.at(middle).nextOffset > offset) high = middle
      else low = middle + 1
    }
    return low
  }

  /** Returns the ring of an empty tail to the pool, when its log drops it. */
  close(): void {
    if (this.#ring.length > FIRST_RING_LENGTH) this.#moveTo(new Array(FIRST_RING_LENGTH))
  }

  #grow(): void {
    const length = this.#ring.length * 2
    this.#moveTo(spareRings.get(length)?.take() ?? new Array(length))
  }

  #moveTo(ring: Ring): void {
    for (let i = 0; i < this.#count; i++) ring[i] = this.at(i)
    spareRings.get(this.#ring.length)?.give(this.#ring.fill(undefined))
    this.#ring = ring
    this.#head = 0
  }
}
