// One partition's batch on its way into the log of this shard, and back to who asked: a call of this shard, or a ticket
// of another. Pooled.
//
// Life: queued in the tick -> validated with all others in one native call -> perhaps opened, or written anew, by another
// thread -> refused, or appended -> answered (acks=0 and 1: see `Appends`; acks=all: once the high watermark covers it).

import type { AppendWaiter } from '../../log/batch.ts'
import type { AwaitsOffset } from '../../log/commit-queue.ts'
import type { PartitionLog } from '../../log/partition-log.ts'
import type { AskedMarker } from '../../log/producers/transaction-marker.ts'
import { ErrorCode } from '../../model/error-codes.ts'
import type { Appends } from './appends.ts'
import type { OpenedBatch } from './recompress.ts'
import type { TransactionVerification } from './transaction-verification.ts'

/** Is told on this shard what became of an append. */
export interface AppendCaller {
  /**
   * `answerIndex` is what it gave with the append; the error may be one of api/record-errors.ts. Once, perhaps before the append
   * was queued.
   */
  onAppended(answerIndex: number, error: number, baseOffset: number, appendTimeMs: number, logStartOffset: number): void
}

/** What a batch of the broker's own is to a transaction: its marker, or records that belong to it. */
export interface OwnTransaction {
  readonly marker?: AskedMarker
  /** Null if the transaction was open. */
  readonly check?: TransactionVerification | null
}

export class Append implements AppendWaiter, AwaitsOffset {
  readonly #owner: Appends
  /** Null while it is not known to be here. `enter` sets it. */
  log: PartitionLog | null = null
  arena = 0
  block = 0
  offset = 0
  length = 0
  acks = 0
  /** Of its Produce request. */
  apiVersion = 0
  transactionalId: string | null = null
  /** It may go on into its transaction: see `TransactionVerifications`. */
  isAdmitted = false
  /** What the coordinator was asked for it; null if its transaction was open. */
  check: TransactionVerification | null = null
  /** It has been with the opener thread: see `Openings`. */
  isChecked = false
  /** It has been with a background thread, and its batch is as its topic wants it: see `Recodings`. */
  isRecoded = false
  /** The broker's own, which need no proof. */
  isOwn = false
  /** It is a transaction's marker; null for records. */
  marker: AskedMarker | null = null
  /** The records as that thread has seen them; null if it did not look. */
  opened: OpenedBatch | null = null
  /** Null for another shard's. */
  call: AppendCaller | null = null
  /** What the caller knows it by. */
  answerIndex = 0
  fromShard = 0
  ticket = 0
  /** acks=all: how long other replicas may take. */
  timeoutMs = 0
  deadlineMs = 0
  /** acks=all: answered when the high watermark reaches it. */
  requiredOffset = 0
  baseOffset = -1
  /** -1 under CreateTime; of records that are untimely the time at which they are. */
  appendTimeMs = -1
  next: AwaitsOffset | null = null

  constructor(owner: Appends) {
    this.#owner = owner
  }

  onWritten(): void {
    this.#owner.answer(this, ErrorCode.None)
  }

  onReached(): void {
    this.#owner.answer(this, ErrorCode.None)
  }

  onGone(error: number): void {
    this.#owner.answer(this, error)
  }

  /** Its log is known. Until it is answered, the log counts it. */
  enter(log: PartitionLog): void {
    this.log = log
    log.waits.appends++
  }

  clear(): void {
    if (this.log !== null) this.log.waits.appends--
    this.log = null
    this.call = null
    this.next = null
    this.isChecked = false
    this.isRecoded = false
    this.isOwn = false
    this.marker = null
    this.transactionalId = null
    this.isAdmitted = false
    this.check = null
    this.opened = null
    this.baseOffset = -1
    this.appendTimeMs = -1
  }
}
