// The closed batches of one partition, their sequence numbers and their retries. Pure: responses and times in, results
// out.
//
// Invariants: An acknowledged batch is stored once, and after all earlier ones that are stored.
//             A batch that may be stored keeps its stamp. If that cannot go on, it fails, and a new epoch fences it.
import { ErrorCode } from '../../base/model/error-codes.ts'
import { mayPass } from '../routing/retries.ts'

/** A leader recognizes the retries of this many batches. */
export const IN_FLIGHT_MAX = 5
/**
 * A leader that does not know the producer accepts any sequence, so the second batch could pass a rejected first.
 * Batches therefore go one by one, unless one was acknowledged this recently.
 */
const KNOWN_MS = 10_000
const BACKOFF_MS = 100

/** The batch may be in the log after these. NetworkException stands for a lost response. */
const AFTER_APPEND: ReadonlySet<number> = new Set([
  ErrorCode.None,
  ErrorCode.NetworkException,
  ErrorCode.RequestTimedOut,
  ErrorCode.NotEnoughReplicasAfterAppend,
  ErrorCode.NotLeaderOrFollower,
  ErrorCode.KafkaStorageError,
  ErrorCode.UnknownServerError,
  ErrorCode.DuplicateSequenceNumber,
])
const STAMP_REJECTED: ReadonlySet<number> = new Set([
  ErrorCode.OutOfOrderSequenceNumber,
  ErrorCode.UnknownProducerId,
  ErrorCode.InvalidProducerEpoch,
])

export interface Producer {
  readonly producerId: number
  readonly producerEpoch: number
}

export interface Stamp extends Producer {
  readonly baseSequence: number
}

export interface Queued {
  readonly recordCount: number
  /** It is negative unless the batch is stored only at this offset. */
  readonly expectedOffset: number
  /** The batch expects an offset, or has another condition. */
  readonly isConditional: boolean
  readonly sinceMs: number
  stamp: Stamp | null
  isInFlight: boolean
  isInDoubt: boolean
}

export interface QueueResults<Batch> {
  onWritten(batch: Batch, baseOffset: number): void
  /** `endOffset` comes with OffsetOutOfRange, by which a leader rejects a conditional batch. */
  onFailed(batch: Batch, errorCode: number, endOffset: number): void
  split(batch: Batch): Batch[]
}

export function isTooLarge(errorCode: number): boolean {
  return errorCode === ErrorCode.MessageTooLarge || errorCode === ErrorCode.RecordListTooLarge
}

export class PartitionQueue<Batch extends Queued> {
  /** While it is null, the driver has to set one whose epoch this partition has not used. */
  producer: Producer | null = null
  /** The driver can get another producer id, which it cannot within a transaction. */
  mayChangeId = false
  /** The leader has forgotten the producer, and refuses its id in every epoch. The driver resets this. */
  needsId = false
  inFlightCount = 0
  readonly #results: QueueResults<Batch>
  #batches: Batch[] = []
  #sequence = 0
  #acknowledgedMs = Number.NEGATIVE_INFINITY
  #retryAtMs = Number.NEGATIVE_INFINITY
  /** After a failure nothing is sent until all responses are in. */
  #isRecovering = false
  /** The stamp of the first batch that has left a gap in the sequence. */
  #gap: Stamp | null = null
  #needsEpoch = false

  constructor(results: QueueResults<Batch>) {
    this.#results = results
  }

  get oldest(): Batch | undefined {
    return this.#batches[0]
  }

  push(batch: Batch): void {
    this.#batches.push(batch)
  }

  /** Returns the batch that may be sent now, on the connection of those in flight. */
  peek(nowMs: number): Batch | undefined {
    const batch = this.#batches[this.inFlightCount]
    if (batch === undefined || this.producer === null || this.#isRecovering || nowMs < this.#retryAtMs) return undefined
    return this.inFlightCount === 0 || this.mayPipeline(batch, nowMs) ? batch : undefined
  }

  /** A conditional batch goes alone, so that its conflict leaves no other in doubt. */
  mayPipeline(batch: Batch, nowMs: number): boolean {
    const isConditional = batch.isConditional || this.oldest!.isConditional
    return this.inFlightCount < IN_FLIGHT_MAX && !isConditional && nowMs - this.#acknowledgedMs < KNOWN_MS
  }

  onSent(batch: Batch): void {
    batch.isInFlight = true
    this.inFlightCount++
    if (batch.stamp !== null) return
    const { producerId, producerEpoch } = this.producer!
    batch.stamp = { producerId, producerEpoch, baseSequence: this.#sequence }
    this.#sequence = (this.#sequence + batch.recordCount) % 2 ** 31
  }

  /** Responses come in the order of their requests. */
  onResponse(batch: Batch, errorCode: number, offset: number, nowMs: number): void {
    batch.isInFlight = false
    this.inFlightCount--
    batch.isInDoubt ||= AFTER_APPEND.has(errorCode)
    // A batch behind a failed one gets its result from its retry.
    if (!this.#isRecovering) {
      if (errorCode === ErrorCode.None) this.#onWritten(offset, nowMs)
      else this.#onError(batch, errorCode, offset, nowMs)
    }
    this.#recover()
  }

  /** Removes the oldest batch without a response, and returns it. */
  giveUp(): Batch {
    const batch = this.#remove()
    this.#recover()
    return batch
  }

  #onWritten(baseOffset: number, nowMs: number): void {
    this.#acknowledgedMs = nowMs
    this.#results.onWritten(this.#batches.shift()!, baseOffset)
  }

  #onError(batch: Batch, errorCode: number, endOffset: number, nowMs: number): void {
    this.#isRecovering = true
    const isForgotten = this.mayChangeId && errorCode === ErrorCode.InvalidProducerIdMapping
    this.needsId ||= isForgotten
    if (mayPass(errorCode)) this.#retryAtMs = nowMs + BACKOFF_MS
    else if (isForgotten || STAMP_REJECTED.has(errorCode)) {
      this.#retryAtMs = nowMs + BACKOFF_MS
      this.#gap = batch.stamp
      this.#needsEpoch = true
    } else if (isTooLarge(errorCode) && batch.recordCount > 1 && !batch.isConditional && !batch.isInDoubt) {
      this.#batches.unshift(...this.#results.split(this.#remove()))
    } else {
      // The leader reports only a committed end, so another batch has that offset for good.
      const isTaken = batch.expectedOffset >= 0 && endOffset > batch.expectedOffset
      if (errorCode === ErrorCode.OffsetOutOfRange && isTaken) batch.isInDoubt = false
      this.#results.onFailed(this.#remove(), errorCode, endOffset)
    }
  }

  #remove(): Batch {
    const batch = this.#batches.shift()!
    batch.isInDoubt ||= batch.isInFlight
    this.#needsEpoch ||= batch.isInDoubt
    this.#gap ??= batch.stamp
    this.#isRecovering = true
    return batch
  }

  #recover(): void {
    if (!this.#isRecovering || this.inFlightCount > 0) return
    this.#isRecovering = false
    this.#acknowledgedMs = Number.NEGATIVE_INFINITY
    if (this.#gap === null) return
    const inDoubt = this.#batches.filter(({ isInDoubt }) => isInDoubt)
    this.#batches = this.#batches.filter(({ isInDoubt }) => !isInDoubt)
    for (const batch of this.#batches) batch.stamp = null
    if (this.#needsEpoch || inDoubt.length > 0) this.producer = null
    this.#sequence = this.producer === null ? 0 : this.#gap.baseSequence
    this.#gap = null
    this.#needsEpoch = false
    for (const batch of inDoubt) this.#results.onFailed(batch, ErrorCode.OutOfOrderSequenceNumber, -1)
  }
}
