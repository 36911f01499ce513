// One partition's batch from a produce request, until its result goes back to a call on this shard or a ticket of
// another. Pooled.
//
// An append is queued during a tick, and validated with all others in one native call. Another thread may then
// decompress or recompress it. It is rejected or appended. With acks=all its result waits for the high watermark. For
// acks=0 and 1, see `Appends`.

import { ErrorCode } from '../../../base/model/error-codes.ts'
import type { AwaitsOffset } from '../../../storage/log/commit-queue.ts'
import type { PartitionLog } from '../../../storage/log/partition-log.ts'
import { NO_OWNER } from '../../../storage/log/producers/producer-shares.ts'
import type { RequestedMarker } from '../../../storage/log/producers/transaction-marker.ts'
import type { DecompressedBatch } from './recompress.ts'

/** Receives the result of an append, on the caller's shard. */
export interface AppendCaller {
  /**
   * Called once, possibly before the call that queues the append returns. `resultIndex` is the value that the caller
   * passed with it. The error may be one of server/api/record-errors.ts.
   */
  onAppended(resultIndex: number, error: number, baseOffset: number, appendTimeMs: number, logStartOffset: number): void
}

interface AppendOwner {
  complete(append: Append, error: number): void
  acknowledge(append: Append): void
}

/** The part of a `TransactionVerification` that a batch is validated against. */
export interface VerificationGuard {
  readonly leaderEpoch: number
  readonly lowestSequence: number
  readonly addsPartition: boolean
}

/** The role of an internal batch in a transaction: its marker, or records that belong to it. */
export interface InternalTransaction {
  readonly marker?: RequestedMarker
  /** Null if the transaction was already open in the partition. */
  readonly verification?: VerificationGuard | null
}

export class Append implements AwaitsOffset {
  readonly #owner: AppendOwner
  /** Null until `enter` sets it. */
  log: PartitionLog | null = null
  arena = 0
  block = 0
  offset = 0
  length = 0
  /**
   * If recompression has moved the batch, the block that it came in stays held until its records are accepted.
   * Otherwise -1.
   */
  receivedBlock = -1
  receivedArena = 0
  acks = 0
  /** It is 0 for a batch that no client has sent. */
  connectionId = 0
  /** The user who has sent the batch: see storage/log/producers/producer-shares.ts. */
  producerOwner = NO_OWNER
  /** Unless this is -1, the batch is appended only at this offset. */
  expectedOffset = -1
  /** Unless this is null, the batch is appended only if a feature finds that it holds. */
  condition: Uint8Array | null = null
  /** One of those two has kept the batch out of the log, which then ended at `baseOffset`. */
  isConflict = false
  /** The append waits for the batch's write on this broker, as acks=1 does, and not for the high watermark. */
  awaitsWriteOnly = false
  /** The high watermark has passed the batch. */
  isCommitted = false
  /** The version of the Produce request. */
  apiVersion = 0
  transactionalId: string | null = null
  /** Whether the batch has been admitted to its transaction: see `TransactionVerifications`. */
  isAdmitted = false
  /** The verification that admitted the batch. Null if its transaction was already open in the partition. */
  verification: VerificationGuard | null = null
  /** Whether the add-on's thread has validated the records: see `Decompressions`. */
  isValidated = false
  /** Whether the batch has passed through `Recompressions`, and so has its topic's codec. */
  isRecompressed = false
  /** Whether the broker built the batch itself. Then it is not validated. */
  isInternal = false
  /** Set if the batch is a transaction marker. */
  marker: RequestedMarker | null = null
  /** The summary of the records from `Recompressions`. Null if they were not decompressed there. */
  decompressed: DecompressedBatch | null = null
  /** Null if the append came from another shard. */
  call: AppendCaller | null = null
  /** The number by which the caller identifies the append. */
  resultIndex = 0
  fromShard = 0
  ticket = 0
  /** With acks=all, the time that replication may take. */
  timeoutMs = 0
  deadlineMs = 0
  /** The append completes when the high watermark, or the written offset, reaches this offset. */
  requiredOffset = 0
  baseOffset = -1
  /**
   * The log append time, or -1 with CreateTime. If timestamps are out of range, the time that they were validated
   * against.
   */
  appendTimeMs = -1
  next: AwaitsOffset | null = null

  constructor(owner: AppendOwner) {
    this.#owner = owner
  }

  onReached(): void {
    this.isCommitted = !this.awaitsWriteOnly
    if (this.isConflict) this.#owner.complete(this, ErrorCode.OffsetOutOfRange)
    else this.#owner.acknowledge(this)
  }

  onGone(error: number): void {
    this.#owner.complete(this, error)
  }

  /** Sets the log, which counts the append as pending until it completes. */
  enter(log: PartitionLog): void {
    this.log = log
    log.waits.appends++
  }

  clear(): void {
    if (this.log !== null) this.log.waits.appends--
    this.log = null
    this.call = null
    this.next = null
    this.isValidated = false
    this.isRecompressed = false
    this.isInternal = false
    this.marker = null
    this.producerOwner = NO_OWNER
    this.transactionalId = null
    this.isAdmitted = false
    this.verification = null
    this.decompressed = null
    this.expectedOffset = -1
    this.condition = null
    this.isConflict = false
    this.awaitsWriteOnly = false
    this.isCommitted = false
    this.baseOffset = -1
    this.appendTimeMs = -1
  }
}
