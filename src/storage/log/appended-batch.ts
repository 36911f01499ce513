// A record batch that was appended and is not yet in its segment file: where its bytes are, and who waits for it.
//
// Owner: the shard of its partition. Objects are pooled: one per batch, reused once the batch is drained.
// Life:  appended -> waiting -> written to the journal -> fsynced (durable) -> drained to its segment -> back to the
//        pool. A batch that is written once, or directly, goes from waiting to its segment. Its block is held all that
//        time; a batch that is carried forward moves to another block (see
//        storage/shard-storage/checkpoint/carrier.ts).
//
// A journal entry that holds no records, such as a truncation, travels as a batch without bytes.
import { ENTRY_APPEND } from './entry-kinds.ts'
import type { Segment } from './segment/segment.ts'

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
  /** A producer with acks=1 waits for the write, and not for the fsync after it. */
  isWriteAwaited = false
  /** The callback of a journal entry without records. It runs once, in journal order, when the entry is durable. */
  onDurable: (() => void) | null = null
  /** The next of its log's waiting batches, and later the next in the journal's queue. */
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
    this.isWriteAwaited = false
    this.next = null
  }
}
