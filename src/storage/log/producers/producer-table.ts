// This table holds a partition's producers: one cell for each producer, and one for each batch that it remembers.
//
//   producer   numbers  id, time of its last write      words  epoch, newest batch, state, -1
//   batch      numbers  base offset, largest timestamp  words  base sequence, last sequence, CRC, next batch
//
// Pure. The state word has the owner in its lower half, then the number of batches and the flags. A producer's batches
// form a ring, in which the oldest follows the newest. A full ring reuses its oldest cell, so a steady producer
// allocates nothing.
import { CELL_NUMBERS, CELL_WORDS, IdTable, NO_CELL } from './id-table.ts'

/**
 * A producer has at most this many batches in flight. Apache Kafka recognises a retry of any of them, and so does
 * `findBatch`.
 */
export const BATCHES_RECOGNISED = 5
/** A truncation may remove all batches that were in flight. The one before them then gives the next sequence. */
const BATCHES_REMEMBERED = BATCHES_RECOGNISED + 1
export const SEQUENCE_LIMIT = 2 ** 31

/**
 * The epoch began with a marker, so its first sequence must be 0. Otherwise a producer without batches may send any
 * sequence.
 */
export const BEGAN_WITH_MARKER = 1 << 20
/** Two producers use this id: see server/shard/produce/site-sequences.ts. Only the leader's memory has this. */
export const IS_SHARED = 1 << 21

/** The encoders of rows and snapshots read the cells themselves, because calls would triple their time in cold code. */
export const LAST_WRITE_MS = 1
export const EPOCH = 4
export const NEWEST = 5
export const STATE = 6
export const OWNER_MASK = 0xffff
export const COUNT_SHIFT = 16
export const COUNT_MASK = 0xf << COUNT_SHIFT

export const BASE_OFFSET = 0
export const MAX_TIMESTAMP = 1
export const BASE_SEQUENCE = 4
export const LAST_SEQUENCE = 5
const CRC = 6
export const NEXT = 7

export class ProducerTable extends IdTable {
  override remove(producer: number): void {
    this.keepBatches(producer, 0)
    super.remove(producer)
  }

  /** Returns a table with the same producers, and no free cell. */
  compacted(): ProducerTable {
    const table = new ProducerTable()
    table.reserve(this.size, this.usedCellCount)
    for (let cell = 0; cell < this.cellCount; cell++) {
      if (!this.isEntry(cell)) continue
      const producer = table.add(this.idOf(cell))
      table.beginEpoch(producer, this.epochOf(cell))
      table.setLastWriteMs(producer, this.lastWriteMsOf(cell))
      table.#setState(producer, ~COUNT_MASK, this.words[cell * CELL_WORDS + STATE]! & ~COUNT_MASK)
      table.takeBatches(producer, this, cell, this.batchCountOf(cell))
    }
    return table
  }

  // --- producers ----------------------------------------------------------------------------------------------------

  epochOf(producer: number): number {
    return this.words[producer * CELL_WORDS + EPOCH]!
  }

  /** Drops the producer's batches. */
  beginEpoch(producer: number, epoch: number): void {
    this.words[producer * CELL_WORDS + EPOCH] = epoch
    this.keepBatches(producer, 0)
  }

  lastWriteMsOf(producer: number): number {
    return this.numbers[producer * CELL_NUMBERS + LAST_WRITE_MS]!
  }

  setLastWriteMs(producer: number, timeMs: number): void {
    this.numbers[producer * CELL_NUMBERS + LAST_WRITE_MS] = timeMs
  }

  ownerOf(producer: number): number {
    return this.words[producer * CELL_WORDS + STATE]! & OWNER_MASK
  }

  setOwner(producer: number, owner: number): void {
    this.#setState(producer, OWNER_MASK, owner)
  }

  hasFlag(producer: number, flag: number): boolean {
    return (this.words[producer * CELL_WORDS + STATE]! & flag) !== 0
  }

  setFlag(producer: number, flag: number): void {
    this.#setState(producer, flag, flag)
  }

  #setState(producer: number, mask: number, bits: number): void {
    const at = producer * CELL_WORDS + STATE
    this.words[at] = (this.words[at]! & ~mask) | bits
  }

  // --- their batches ------------------------------------------------------------------------------------------------

  batchCountOf(producer: number): number {
    return (this.words[producer * CELL_WORDS + STATE]! & COUNT_MASK) >> COUNT_SHIFT
  }

  /** The producer must have a batch, as for `oldestOf`. */
  newestOf(producer: number): number {
    return this.words[producer * CELL_WORDS + NEWEST]!
  }

  oldestOf(producer: number): number {
    return this.nextOf(this.newestOf(producer))
  }

  nextOf(batch: number): number {
    return this.words[batch * CELL_WORDS + NEXT]!
  }

  /** Returns how many of the producer's batches, the oldest first, begin before `offset`. */
  batchCountBefore(producer: number, offset: number): number {
    const count = this.batchCountOf(producer)
    let batch = this.newestOf(producer)
    if (count === 0 || this.baseOffsetOf(batch) < offset) return count
    let before = 0
    for (batch = this.nextOf(batch); this.baseOffsetOf(batch) < offset; batch = this.nextOf(batch)) before++
    return before
  }

  /** Returns the newest recognised batch with these sequences, or NO_CELL. */
  findBatch(producer: number, baseSequence: number, lastSequence: number): number {
    const { words } = this
    let found = NO_CELL
    let batch = this.newestOf(producer)
    for (let left = this.batchCountOf(producer); left > 0; left--) {
      batch = words[batch * CELL_WORDS + NEXT]!
      const at = batch * CELL_WORDS
      const isSame = words[at + BASE_SEQUENCE] === baseSequence && words[at + LAST_SEQUENCE] === lastSequence
      if (isSame && left <= BATCHES_RECOGNISED) found = batch
    }
    return found
  }

  /** `crc` is 0 if it is unknown. */
  addBatch(
    producer: number,
    baseSequence: number,
    lastSequence: number,
    baseOffset: number,
    maxTimestamp: number,
    crc: number,
  ): void {
    const isFull = this.batchCountOf(producer) === BATCHES_REMEMBERED
    const batch = isFull ? this.oldestOf(producer) : this.#widenRing(producer)
    const { words, numbers } = this
    words[producer * CELL_WORDS + NEWEST] = batch
    numbers[batch * CELL_NUMBERS + BASE_OFFSET] = baseOffset
    numbers[batch * CELL_NUMBERS + MAX_TIMESTAMP] = maxTimestamp
    words[batch * CELL_WORDS + BASE_SEQUENCE] = baseSequence
    words[batch * CELL_WORDS + LAST_SEQUENCE] = lastSequence
    words[batch * CELL_WORDS + CRC] = crc
  }

  /** Returns a new cell that follows the producer's newest batch. */
  #widenRing(producer: number): number {
    const batch = this.addCell()
    const count = this.batchCountOf(producer)
    this.#link(batch, count === 0 ? batch : this.oldestOf(producer))
    if (count > 0) this.#link(this.newestOf(producer), batch)
    this.#setState(producer, COUNT_MASK, (count + 1) << COUNT_SHIFT)
    return batch
  }

  /** Replaces the producer's batches with the oldest `count` of a producer in another table. */
  takeBatches(producer: number, other: ProducerTable, from: number, count: number): void {
    this.keepBatches(producer, 0)
    for (let i = 0, batch = other.newestOf(from); i < count; i++) {
      batch = other.nextOf(batch)
      const baseOffset = other.baseOffsetOf(batch)
      const maxTimestamp = other.maxTimestampOf(batch)
      const crc = other.crcOf(batch)
      this.addBatch(producer, other.baseSequenceOf(batch), other.lastSequenceOf(batch), baseOffset, maxTimestamp, crc)
    }
  }

  /** Drops all but the producer's oldest `keptCount` batches. */
  keepBatches(producer: number, keptCount: number): void {
    const count = this.batchCountOf(producer)
    if (keptCount === count) return
    const oldest = this.oldestOf(producer)
    for (let i = 0, batch = oldest; i < count; i++) {
      const next = this.nextOf(batch)
      if (i === keptCount - 1) {
        this.#link(batch, oldest)
        this.words[producer * CELL_WORDS + NEWEST] = batch
      } else if (i >= keptCount) this.freeCell(batch)
      batch = next
    }
    this.#setState(producer, COUNT_MASK, keptCount << COUNT_SHIFT)
  }

  #link(batch: number, next: number): void {
    this.words[batch * CELL_WORDS + NEXT] = next
  }

  baseOffsetOf(batch: number): number {
    return this.numbers[batch * CELL_NUMBERS + BASE_OFFSET]!
  }

  maxTimestampOf(batch: number): number {
    return this.numbers[batch * CELL_NUMBERS + MAX_TIMESTAMP]!
  }

  baseSequenceOf(batch: number): number {
    return this.words[batch * CELL_WORDS + BASE_SEQUENCE]!
  }

  lastSequenceOf(batch: number): number {
    return this.words[batch * CELL_WORDS + LAST_SEQUENCE]!
  }

  /** The batch's last record lies so far behind its first. */
  offsetDeltaOf(batch: number): number {
    return (this.lastSequenceOf(batch) - this.baseSequenceOf(batch)) & (SEQUENCE_LIMIT - 1)
  }

  crcOf(batch: number): number {
    return this.words[batch * CELL_WORDS + CRC]!
  }
}
