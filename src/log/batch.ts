// A record batch that was appended and is not yet in its segment file: where its bytes lie, and who waits for it.
//
// Owner: the shard of its partition. Pooled: one object a batch, used again once the batch is drained.
// Life:  appended -> journal group written -> synced (durable) -> drained to its segment -> back to the pool. Its block
//        is held all that time; a batch that is carried forward moves to another block (see carrier.ts).
//
// A control record, which the journal keeps for the log and which is no part of it, travels as a batch without bytes.
import { ENTRY_APPEND } from './entry-kinds.ts'
import type { PartitionLog } from './partition-log.ts'
import type { Segment } from './segment/segment.ts'

/** The sequence of a batch that recovery has kept in memory: in this run's journal it is not, but in the log's row. */
export const KEPT = -1

/** Is told what becomes of a batch. */
export interface AppendWaiter {
  /** The batch is written where it survives this process (acks=1). */
  onWritten(): void
  /** It never will be: the disk has failed. */
  onGone(error: number): void
}

export class Batch {
  log!: PartitionLog
  segment!: Segment
  /** ENTRY_APPEND or ENTRY_APPEND_SPARSE, or what kind of control record it is: of that only log, offset and epoch count. */
  kind = ENTRY_APPEND
  /** The journal group that has the batch (the last one, if it was carried forward). 0 while no group has it; or KEPT. */
  sequence = 0
  /** In the segment. */
  position = 0
  arena = 0
  block = 0
  offset = 0
  length = 0
  baseOffset = 0
  nextOffset = 0
  /** How many offsets are missing between the batch before and this one: compaction has taken them at the leader. */
  gap = 0
  maxTimestamp = -1
  leaderEpoch = 0
  crc = 0
  /** A reading of the shard's TickClock. */
  acceptedAt = 0
  /** Told once, when the journal has written it; then null. */
  waiter: AppendWaiter | null = null
  /** A control record's: called once, in the order of the journal, when it is durable. */
  onDurable: (() => void) | null = null
  /** The next batch of the shard, in append order: the journal's queue. */
  next: Batch | null = null

  /** In the segment: where the next batch begins. */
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
