// A batch from its first record to its response, and the partition that it goes to.
import { realClock } from '../../base/lib/real-env.ts'
import type { EngineError } from '../log/errors.ts'
import type { AwaitedAppend } from './awaited-append.ts'
import type { AwaitedRecords } from './awaited-records.ts'
import type { BatchWriter } from './batch-writer.ts'

export const ANY_OFFSET = -1

/** The leader stores the batch only if its feature finds that these bytes hold. */
export interface BatchCondition {
  readonly bytes: Uint8Array
  /** A broker that cannot judge the condition may store the batch all the same. */
  readonly isOptional: boolean
}

/** Takes a closed batch. Its bytes lack their CRC, and are valid only during the call. */
export type BatchSink = (batch: Batch, bytes: Buffer) => void

/** The state that the partitions of one topic share. */
export interface AppendLog {
  /** The batches that the next flush waits for. */
  unflushed: AwaitedAppend
  /** The error of a record that nobody awaits, until a flush reports it. */
  unreported: EngineError | null
  /** A batch closes at this size. */
  batchBytes: number
  readonly batchBytesMax: number
}

export interface AppendTarget {
  readonly log: AppendLog
  readonly partition: number
  /** The topic and the partition's number, for messages. */
  readonly name: string
  readonly sink: BatchSink
  open: Batch | null
  /** The closed batches that have no result yet. */
  closedCount: number
  /** The end offset of the last acknowledged batch. */
  acknowledgedOffset: number
}

export class Batch {
  readonly target: AppendTarget
  readonly flush: AwaitedAppend
  /** A timeout counts from the first record, although the batch may wait behind others before it closes. */
  readonly begunMs = realClock.nowMs()
  /** It is null once the batch is closed. */
  writer: BatchWriter | null
  awaited: AwaitedRecords | null = null
  recordCount = 0
  settledCount = 0
  /** The batch's part of the memory budget. */
  heldBytes = 0
  expectedOffset = ANY_OFFSET
  condition: BatchCondition | null = null
  /** Its place among the open batches. */
  index = 0

  constructor(target: AppendTarget, writer: BatchWriter) {
    this.target = target
    this.flush = target.log.unflushed
    this.writer = writer
  }
}
