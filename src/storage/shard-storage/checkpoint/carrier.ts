// Carries logs with few batches forward. When a journal file must be freed, their batches are written again at the
// journal's head, which is cheaper than a segment write for each log.
//
// Owner: the shard. The journal calls it when it starts a write; all earlier writes are fsynced by then. A log's whole
// tail is carried, in order, except for batches that are not journaled yet: those follow in this write or a later one.
//
// Replay finds everything, however often a batch was carried. Call the copy of a batch in the latest write its last
// copy.
// - The last copies of a log's batches are in order, because a carry takes all journaled batches and puts them after
//   their earlier copies.
// - The last copy of an undrained batch always exists, because a file is freed only when its batches are durable in a
//   later write too.
// Replay appends a batch that begins at its log's end. When it reaches a last copy, it has all earlier batches (by
// induction), so it appends the batch unless an older copy did. The batches that it skips are older copies, or follow a
// batch whose last copy is still to come.
//
// A carried batch moves to memory that only carried batches share. Otherwise each would pin the whole block that it was
// received into.

import { List, removeFirst } from '../../../base/lib/list.ts'
import type { Arena, ArenaView } from '../../../base/memory/arena.ts'
import { Pieces } from '../../../base/memory/pieces.ts'
import type { CarriedBatches, Journal } from '../../journal/journal.ts'
import { JOURNAL_ENTRY_BYTES } from '../../journal/write-format.ts'
import { type Batch, KEPT } from '../../log/batch.ts'
import type { PartitionLog } from '../../log/partition-log.ts'
import type { Drainer } from '../write/drainer.ts'

export interface CarrierOptions {
  /** Also the number of `arena`. */
  shardIndex: number
  arena: Arena
  arenas: readonly ArenaView[]
  drainer: Drainer
  /** The most that one journal write carries. A log with more is drained instead. */
  writeBytesMax: number
  onCarried: (batches: number, bytes: number) => void
  /** Schedules a tick, in which the journal starts its next write. */
  wake: () => void
}

export class Carrier implements CarriedBatches {
  readonly #options: CarrierOptions
  readonly #pieces: Pieces
  readonly #waiting: PartitionLog[] = []
  /**
   * The logs in the write in flight, the end offsets of their carried batches, and the blocks that are held for the
   * write.
   */
  readonly #logs = new List<PartitionLog>()
  readonly #ends: number[] = []
  readonly #blocks: number[] = []
  #bytes = 0
  /** Callbacks that resolve the promises of `carry`. */
  #awaiting: (() => void)[] = []

  constructor(options: CarrierOptions) {
    this.#options = options
    this.#pieces = new Pieces(options.arena)
  }

  get isEmpty(): boolean {
    return this.#waiting.length === 0
  }

  /** Resolves when each of the logs is carried, or is being drained because it could not be. */
  carry(logs: readonly PartitionLog[]): Promise<void> {
    if (logs.length === 0) return Promise.resolve()
    this.#waiting.push(...logs)
    this.#options.wake()
    return new Promise((resolve) => this.#awaiting.push(resolve))
  }

  /**
   * Recovery only. Keeps the log's batches in memory, and releases the block that they were read into. Returns false if
   * there is no room.
   */
  keep(log: PartitionLog): boolean {
    const tail = log.tail!
    for (let i = 0; i < tail.count; i++) {
      const batch = tail.at(i)
      if (batch.sequence === KEPT) continue
      if (!this.#moveBatch(batch)) return false
      batch.sequence = KEPT
    }
    tail.timesCarried = 1
    return true
  }

  onWriteStarting(journal: Journal, sequence: number, bytesMax: number): void {
    const { drainer, writeBytesMax } = this.#options
    const limit = Math.min(writeBytesMax, bytesMax)
    let bytes = 0
    let count = 0
    for (; count < this.#waiting.length; count++) {
      const log = this.#waiting[count]!
      if (log.isClosed || drainer.isDraining(log)) continue
      // Carried after the truncation's journal entry, the truncated batches would come back on replay.
      if (log.isTruncating) {
        drainer.start(log)
        continue
      }
      const logBytes = carriedBytesOf(log, sequence)
      if (logBytes === 0) continue
      if (bytes + logBytes > limit && logBytes <= writeBytesMax) break
      if (logBytes > writeBytesMax || !this.#move(log, sequence)) drainer.start(log)
      else {
        this.#carry(journal, log, sequence)
        bytes += logBytes
      }
    }
    removeFirst(this.#waiting, count)
    if (this.#waiting.length === 0 && this.#logs.count === 0) this.#resolveCarried()
  }

  /** The journal has no file for the write. One becomes free only if these logs are drained instead. */
  onNoRoom(): void {
    for (let i = 0; i < this.#logs.count; i++) this.#options.drainer.start(this.#logs.at(i))
    for (const log of this.#waiting.splice(0)) this.#options.drainer.start(log)
    this.#releaseWrite()
    this.#resolveCarried()
  }

  onWriteDurable(sequence: number): void {
    if (this.#logs.count === 0 && this.#awaiting.length === 0) return
    const { drainer, onCarried } = this.#options
    let batches = 0
    for (let i = 0; i < this.#logs.count; i++) {
      const log = this.#logs.at(i)
      const { tail } = log
      let count = 0
      while (tail !== null && count < tail.count && tail.at(count).nextOffset <= this.#ends[i]!) {
        tail.at(count++).sequence = sequence
      }
      // The log may be drained by now.
      if (tail === null || count === 0 || log.isClosed) continue
      batches += count
      tail.timesCarried++
      drainer.onCarried(log, sequence)
    }
    if (this.#logs.count > 0) onCarried(batches, this.#bytes)
    this.#releaseWrite()
    if (this.#waiting.length === 0) this.#resolveCarried()
  }

  #carry(journal: Journal, log: PartitionLog, sequence: number): void {
    const tail = log.tail!
    let end = 0
    for (let i = 0; i < tail.count && isJournaled(tail.at(i), sequence); i++) {
      const batch = tail.at(i)
      journal.addCarried(batch)
      // The batch may be drained, and its memory released, before the disk has read it.
      this.#options.arena.hold(batch.block)
      this.#blocks.push(batch.block)
      this.#bytes += batch.length
      end = batch.nextOffset
    }
    this.#logs.push(log)
    this.#ends.push(end)
  }

  /**
   * Moves the batches to the memory for carried batches. Returns false if there is no room. No write reads the old
   * place any more.
   */
  #move(log: PartitionLog, sequence: number): boolean {
    const tail = log.tail!
    for (let i = 0; i < tail.count && isJournaled(tail.at(i), sequence); i++) {
      if (!this.#moveBatch(tail.at(i))) return false
    }
    return true
  }

  #moveBatch(batch: Batch): boolean {
    const { shardIndex, arena, arenas } = this.#options
    const from = arenas[batch.arena]!
    const offset = this.#pieces.put(from.bytes.subarray(batch.offset, batch.offset + batch.length))
    if (offset < 0) return false
    from.release(batch.block)
    batch.arena = shardIndex
    batch.block = arena.blockOf(offset)
    batch.offset = offset
    return true
  }

  #releaseWrite(): void {
    for (const block of this.#blocks) this.#options.arena.release(block)
    this.#blocks.length = 0
    this.#ends.length = 0
    this.#logs.clear()
    this.#bytes = 0
  }

  #resolveCarried(): void {
    for (const resolve of this.#awaiting.splice(0)) resolve()
  }
}

/** The bytes that the log takes in a journal write when it is carried. */
function carriedBytesOf({ tail }: PartitionLog, sequence: number): number {
  let bytes = 0
  for (let i = 0; tail !== null && i < tail.count && isJournaled(tail.at(i), sequence); i++) {
    bytes += JOURNAL_ENTRY_BYTES + tail.at(i).length
  }
  return bytes
}

/** Whether the batch is in a journal write before `sequence`, or was kept by recovery. */
function isJournaled(batch: Batch, sequence: number): boolean {
  return batch.sequence !== 0 && batch.sequence < sequence
}
