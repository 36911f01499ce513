// A record batch that was appended and is not yet in its segment file: where its bytes are, and who waits for it.
//
// Owner: the shard of its partition. Objects are pooled: one per batch, reused once the batch is drained.
// Life:  appended -> written to the journal -> fsynced (durable) -> drained to its segment -> back to the pool. Its block is held
//        all that time; a batch that is carried forward moves to another block (see storage/checkpoint/carrier.ts).
//
// A journal entry that holds no records, such as a truncation, travels as a batch without bytes.
import { ENTRY_APPEND } from './entry-kinds.ts'
import type { Segment } from './segment/segment.ts'

export interface AppendWaiter {
  /** The batch is written, and survives a crash of this process (acks=1). */
  onWritten(): void
  /** The batch will never be written, because the disk has failed. */
  onGone(error: number): void
}

export class AppendedBatch<Log> {
  log!: Log
  segment!: Segment
  /** The kind of journal entry. Except in ENTRY_APPEND and ENTRY_APPEND_SPARSE, only log, offset and epoch are used. */
  kind = ENTRY_APPEND
  /** The journal write that has the batch (the latest, if it was carried forward); 0 while none has it; or KEPT. */
  sequence = 0
  /** The byte position in the segment. */
  position = 0
  arena = 0
  block = 0
  offset = 0
  length = 0
  baseOffset = 0
  nextOffset = 0
  /** The number of offsets between the previous batch and this one, which compaction removed at the leader. */
  gap = 0
  maxTimestamp = -1
  leaderEpoch = 0
  crc = 0
  /** A reading of the shard's TickClock. */
  acceptedAt = 0
  /** The waiter is notified once, when the journal has written the batch. The field is null afterwards. */
  waiter: AppendWaiter | null = null
  /** The callback of a journal entry without records. It runs once, in journal order, when the entry is durable. */
  onDurable: (() => void) | null = null
  /** The next batch of the shard, in append order: the journal's queue. */
  next: AppendedBatch<Log> | null = null

  /** The position of the next batch in the segment. */
  get endPosition(): number {
    return this.position + this.length
  }

  clear(): void {
    this.kind = ENTRY_APPEND
    this.sequence = 0
    this.gap = 0
    this.onDurable = null
    this.waiter = null
    this.next = null
  }
}
