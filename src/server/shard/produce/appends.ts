// Appends the batches of produce requests: validates them, assigns their offsets, and hands them to the write path.
//
// Owner: the shard. Once a tick, one native call validates all batches that arrived by socket or ring. Then they are
// appended in order of arrival. A batch that is slow to decompress first goes through `Decompressions`, and one whose
// topic has another codec through `Recompressions`. Later batches of the same log wait behind it.

import { LIMITS } from '../../../base/config/limits.ts'
import type { TopicSettings } from '../../../base/config/topic-configs.ts'
import { Pool } from '../../../base/lib/pool.ts'
import {
  CONFLICT,
  POSTPONED,
  PRODUCER_FORGOTTEN,
  RECORDS_WITH_INVALID_TIMESTAMP,
  RECORDS_WITHOUT_KEY,
  SEQUENCE_DUPLICATE,
} from '../../../base/model/append-results.ts'
import { Codec } from '../../../base/model/codec.ts'
import { ErrorCode } from '../../../base/model/error-codes.ts'
import {
  BATCH_HAS_LATER_RECORD,
  BATCH_HAS_NULL_KEY,
  BATCH_IS_UNCHECKED,
  BATCH_WORDS,
  type BatchValidator,
  RUN_BAD_CRC,
  RUN_BAD_MAGIC,
  RUN_CORRUPT,
  RUN_DECOMPRESS,
  RUN_FROM_LOG,
  RUN_INVALID_RECORD,
  RUN_OK,
  RUN_RESULT_WORDS,
  RUN_TOO_LONG,
  RUN_TOO_MANY,
  RUN_WORDS,
} from '../../../base/native/contract.ts'
import { COUNTER } from '../../../base/observe/counters.ts'
import {
  batchMaxTimestamp,
  COMPRESSION_MASK,
  LOG_APPEND_TIME,
  NO_TIMESTAMP,
  TRANSACTIONAL,
} from '../../../base/wire/record-batch.ts'
import type { Batch } from '../../../storage/log/batch.ts'
import type { OfferedBatch, PostponedBatch } from '../../../storage/log/log-policy.ts'
import type { PartitionLog } from '../../../storage/log/partition-log.ts'
import { SEQUENCE_OK } from '../../../storage/log/producers/producer-state.ts'
import { lastEpochOf, validateMarker } from '../../../storage/log/producers/transaction-marker.ts'
import type { Commits } from '../../../storage/shard-storage/write/commits.ts'
import type { DirectWrites } from '../../../storage/shard-storage/write/direct-writes.ts'
import type { Drainer } from '../../../storage/shard-storage/write/drainer.ts'
import { FORGOTTEN_PRODUCER, isRecordError } from '../../api/record-errors.ts'
import type { ShardCore } from '../shard-core.ts'
import { Acknowledgements } from './acknowledgements.ts'
import { Append } from './append.ts'
import { stampOffset, stampTimestamp } from './batch-stamps.ts'
import { CommitTimeouts } from './commit-timeouts.ts'
import { type Decompressions, summaryFlagsOf } from './decompressions.ts'
import type { Recompressions } from './recompressions.ts'
import { checkSegmentCount } from './segment-count.ts'
import { checkSiteSequence, mayComeFromOtherSite } from './site-sequences.ts'
import type { TransactionVerifications } from './transaction-verification.ts'
import { ValidatedBatch } from './validated-batch.ts'

const RUNS_PER_CALL = 4096
/** Produce before this version may not carry zstd. */
const ZSTD_FROM = 7

/**
 * librdkafka and Sarama add a record's place in its batch to any base offset. With -1 they would name other records.
 */
const NOT_APPENDED = -(2 ** 31)

const RUN_ERRORS: Record<number, number> = {
  [RUN_CORRUPT]: ErrorCode.CorruptMessage,
  [RUN_BAD_CRC]: ErrorCode.CorruptMessage,
  [RUN_BAD_MAGIC]: ErrorCode.InvalidRecord,
  [RUN_INVALID_RECORD]: ErrorCode.InvalidRecord,
  [RUN_TOO_MANY]: ErrorCode.InvalidRecord,
  [RUN_TOO_LONG]: ErrorCode.MessageTooLarge,
}

export interface AppendsOptions
  extends Pick<ShardCore, 'native' | 'arenas' | 'counters' | 'tick' | 'lease' | 'image' | 'wakeAgain'> {
  commits: Commits
  drainer: Drainer
  directWrites: DirectWrites
  batches: Pool<Batch>
  decompressions: Decompressions
  recompressions: Recompressions
  verifications: TransactionVerifications
  /** See `FeatureHooks.judge`. */
  judge: (log: PartitionLog, batch: OfferedBatch, condition: Uint8Array) => number
  /** Sends the result of another shard's append. */
  respondToShard: (append: Append, error: number) => void
}

export class Appends {
  readonly #options: AppendsOptions
  readonly #validator: BatchValidator
  readonly #pool: Pool<Append> = new Pool(() => new Append(this))
  readonly #runs = new Int32Array(RUNS_PER_CALL * RUN_WORDS)
  readonly #results = new Int32Array(RUNS_PER_CALL * RUN_RESULT_WORDS)
  readonly #rows = new Int32Array(RUNS_PER_CALL * BATCH_WORDS)
  readonly #offered: ValidatedBatch
  readonly #queued: Append[] = []
  #queuedCount = 0
  readonly timeouts = new CommitTimeouts((log) => this.acknowledgements.isCutOff(log))
  readonly acknowledgements: Acknowledgements
  /** The wall-clock time of the current tick. */
  wallMs = 0

  constructor(options: AppendsOptions) {
    this.#offered = new ValidatedBatch(options.arenas, (append) => this.#postpone(append))
    this.#options = options
    this.acknowledgements = new Acknowledgements(options.lease, (append, error) => this.complete(append, error))
    this.#validator = options.native.createBatchValidator(
      options.arenas.map(({ bytes }) => bytes),
      LIMITS.decompressedInlineBytesMax,
    )
  }

  take(): Append {
    return this.#pool.take()
  }

  /** Queues an append for this tick. The append takes over the caller's hold on `block`. */
  queue(append: Append): void {
    this.#queued[this.#queuedCount++] = append
    if (this.#queuedCount === RUNS_PER_CALL) this.run()
  }

  get hasQueued(): boolean {
    return this.#queuedCount > 0
  }

  /** Appends the batches that other threads have finished, then validates and appends what is queued. */
  run(): void {
    const { decompressions, recompressions, verifications } = this.#options
    if (!recompressions.isIdle) {
      const finished = recompressions.takeFinished()
      this.#appendAll(finished, finished.length)
    }
    decompressions.run()
    if (!verifications.isIdle) this.#appendVerified(verifications.run())
    const count = this.#queuedCount
    this.#queuedCount = 0
    this.#appendAll(this.#queued, count)
    if (!recompressions.isIdle) recompressions.begin()
  }

  #appendVerified(verified: readonly Append[]): void {
    for (let i = 0; i < verified.length; i += RUNS_PER_CALL) {
      const next = verified.slice(i, i + RUNS_PER_CALL)
      this.#appendAll(next, next.length)
    }
  }

  #appendAll(appends: readonly Append[], count: number): void {
    if (count === 0) return
    for (let i = 0; i < count; i++) {
      const append = appends[i]!
      const run = i * RUN_WORDS
      this.#runs[run] = append.arena
      this.#runs[run + 1] = append.offset
      this.#runs[run + 2] = append.length
      this.#runs[run + 3] = 1 | runFlagsOf(append)
    }
    this.#validator.validate(this.#runs, count, this.#results, this.#rows)
    for (let i = 0; i < count; i++) {
      const batchRow = this.#results[i * RUN_RESULT_WORDS + 2]!
      this.#appendOrReject(appends[i]!, this.#results[i * RUN_RESULT_WORDS]!, this.#rows, batchRow * BATCH_WORDS)
    }
  }

  /** Continues with a batch that the add-on's thread has validated. */
  onDecompressed(append: Append, slot: number): void {
    const { results, rows } = this.#options.decompressions
    this.#appendOrReject(append, results[slot * RUN_RESULT_WORDS]!, rows, slot * BATCH_WORDS)
  }

  #appendOrReject(append: Append, status: number, rows: Int32Array, at: number): void {
    const error =
      status === RUN_OK
        ? this.#append(this.#offered.reset(append, rows, at))
        : (RUN_ERRORS[status] ?? ErrorCode.CorruptMessage)
    if (error !== ErrorCode.None && error !== POSTPONED) this.reject(append, error)
  }

  acknowledge(append: Append): void {
    this.acknowledgements.acknowledge(append)
  }

  complete(append: Append, error: number): void {
    const { call } = append
    if (call === null) this.#options.respondToShard(append, error)
    else
      call.onAppended(
        append.resultIndex,
        error,
        append.baseOffset,
        append.appendTimeMs,
        append.log?.logStartOffset ?? -1,
      )
    append.clear()
    this.#pool.give(append)
  }

  /** Releases the batch's block, unless another shard still has to read the records to name the invalid ones. */
  reject(append: Append, error: number): void {
    if (append.receivedBlock >= 0) {
      // The caller knows only the batch as it came.
      this.#options.arenas[append.arena]!.release(append.block)
      append.arena = append.receivedArena
      append.block = append.receivedBlock
      append.receivedBlock = -1
    }
    const { arena, block } = append
    const isStillHeld = append.call === null && isRecordError(error)
    if (error === RECORDS_WITH_INVALID_TIMESTAMP) append.appendTimeMs = this.wallMs
    this.complete(append, error)
    if (!isStillHeld) this.#options.arenas[arena]!.release(block)
  }

  /**
   * Appends one batch, or leaves it to whatever it must wait for, which then offers it again. Returns the error that
   * rejects it, or None, or POSTPONED.
   */
  #append(batch: ValidatedBatch): number {
    const { append } = batch
    const log = append.log!
    const hasPolicies = log.policies.length > 0

    let error = this.#checkLeader(append, log)
    if (error === ErrorCode.None && hasPolicies) error = admit(log, batch)
    if (error === ErrorCode.None) error = checkLimits(log, batch)
    if (error !== ErrorCode.None) return error

    // A transaction's coordinator may have to confirm the partition, and another thread to read the records.
    if (batch.isTransactional)
      error = this.#options.verifications.admit(append, batch.producerId, batch.producerEpoch, batch.baseSequence)
    if (error !== ErrorCode.None) return error
    if (append.decompressed === null && this.#offload(log, batch)) return POSTPONED

    error = this.#checkRecords(log, batch)
    if (error !== ErrorCode.None) return error
    error = this.#checkProducer(log, batch)
    if (error === SEQUENCE_DUPLICATE) return this.#completeDuplicate(append)
    if (error === PRODUCER_FORGOTTEN) return this.#refuseForgotten()
    if (error === ErrorCode.None) error = checkSegmentCount(log, batch, this)
    if (error === ErrorCode.None && append.condition !== null) error = this.#options.judge(log, batch, append.condition)
    if (error === ErrorCode.None && hasPolicies) error = accept(log, batch)
    if (error === ErrorCode.None && append.expectedOffset !== -1) error = checkEnd(log, append)
    if (error === CONFLICT) return this.#completeConflict(append)
    if (error !== ErrorCode.None) return error

    const stored = this.#assignOffsets(log, batch)
    for (let i = 0; i < log.policies.length; i++) log.policies[i]!.onAppended?.(log, batch)
    this.#count(append, stored, batch.recordCount)
    this.#wait(append, stored)
    this.#options.drainer.onAppended(stored)
    if (log.isDirect) this.#options.directWrites.onAppended(log)
    else this.#options.commits.add(stored)
    return ErrorCode.None
  }

  #checkLeader(append: Append, log: PartitionLog): number {
    if (log.isClosed) return log.closedError
    // A partition moves to another shard only while nothing is appended, but a marker may arrive late.
    if (!log.partition.isLeader || log.isMoving) return ErrorCode.NotLeaderOrFollower
    if (!append.isInternal && this.acknowledgements.isCutOff(log)) return ErrorCode.NotLeaderOrFollower
    return ErrorCode.None
  }

  /**
   * Hands the batch to another thread if it needs one, or if an earlier batch of its log is there. Returns whether it
   * did.
   */
  #offload(log: PartitionLog, batch: ValidatedBatch): boolean {
    const { append, flags, attributes } = batch
    if (append.isRecompressed || append.marker !== null) return false
    const { decompressions, recompressions } = this.#options
    const { codec, checksRecords, schemaParts } = log.config
    const isUnvalidated = checksRecords && (flags & BATCH_IS_UNCHECKED) !== 0
    const needsOtherCodec = codec !== null && codec !== (attributes & COMPRESSION_MASK)
    const mayDecompress = decompressions.has(log) || (isUnvalidated && !needsOtherCodec)
    if (!append.isValidated && mayDecompress && decompressions.add(append)) return true
    const hasUnknownSchema = schemaParts !== null && !append.isInternal && !recompressions.hasKnownSchemas(batch)
    const needsJob = isUnvalidated || needsOtherCodec || hasUnknownSchema
    if (!needsJob && !recompressions.has(log)) return false
    recompressions.add(append, needsJob)
    return true
  }

  #checkRecords({ config }: PartitionLog, batch: ValidatedBatch): number {
    const { arenas } = this.#options
    const { append } = batch
    if (append.decompressed !== null)
      batch.applySummary(append.decompressed, batchMaxTimestamp(arenas[append.arena]!.view, append.offset))
    if (batch.decompressedRecordBytesMax > config.maxDecompressedMessageBytes) return ErrorCode.InvalidRecord
    if ((batch.flags & BATCH_HAS_NULL_KEY) !== 0 && config.cleanupPolicy.compact) return RECORDS_WITHOUT_KEY
    if (!this.#hasValidTimestamps(config, batch)) return RECORDS_WITH_INVALID_TIMESTAMP
    // No error can name a record any more, so the batch as it came is not needed.
    if (append.receivedBlock >= 0) arenas[append.receivedArena]!.release(append.receivedBlock)
    append.receivedBlock = -1
    return ErrorCode.None
  }

  /** Checks the producer's epoch, sequence and transaction. Returns what `PartitionLog.checkSequence` does. */
  #checkProducer(log: PartitionLog, batch: ValidatedBatch): number {
    const { verifications, image, arenas, native } = this.#options
    const { append, producerId, producerEpoch, baseSequence, recordCount, isTransactional } = batch
    const owner = append.producerOwner
    let verdict = SEQUENCE_OK
    if (append.marker !== null) verdict = validateMarker(log, append.marker)
    else if (append.isInternal)
      verdict = producerEpoch < lastEpochOf(log, producerId) ? ErrorCode.InvalidProducerEpoch : SEQUENCE_OK
    else if (mayComeFromOtherSite(log, producerId, image.nextProducerId))
      verdict = checkSiteSequence(append, arenas[append.arena]!, native.crc32c)
    else verdict = log.checkSequence(producerId, producerEpoch, baseSequence, recordCount, isTransactional, owner)
    // A producer recovers from INVALID_PRODUCER_EPOCH, but not from the error for an ended transaction, so the former
    // takes precedence.
    if (!isTransactional || verdict === SEQUENCE_DUPLICATE || verdict === ErrorCode.InvalidProducerEpoch) return verdict
    const error = verifications.validate(append, producerId, producerEpoch, baseSequence)
    return error === ErrorCode.None ? verdict : error
  }

  /**
   * Clients send a batch again in a new epoch after UNKNOWN_PRODUCER_ID and OUT_OF_ORDER_SEQUENCE_NUMBER, which would
   * store it twice. After this error they give it up.
   */
  #refuseForgotten(): number {
    this.#options.counters.add(COUNTER.forgottenProducerBatches, 1)
    return FORGOTTEN_PRODUCER
  }

  /** Puts the batch at the log's end, notes its producer, and writes its offset and time into its bytes. */
  #assignOffsets(log: PartitionLog, batch: ValidatedBatch): Batch {
    const { batches, tick, arenas, native, verifications } = this.#options
    const { append, attributes, recordCount, producerId, producerEpoch, baseSequence } = batch
    const { logAppendTime } = log.config
    const stored = batches.take()
    stored.acceptedAt = tick.micros
    stored.arena = append.arena
    stored.block = append.block
    stored.offset = batch.offset
    stored.length = batch.length
    // The timestamp goes straight into the field: in a variable, V8 would box it for each batch.
    if (logAppendTime) stored.maxTimestamp = this.wallMs
    else stored.maxTimestamp = batch.maxTimestamp
    stored.crc = batch.crc
    log.append(stored, recordCount, log.partition.leaderEpoch)
    append.baseOffset = stored.baseOffset

    if (batch.isMarker) log.trackProducers().recordMarker(producerId, producerEpoch, this.wallMs)
    else if (baseSequence >= 0) {
      const { baseOffset, maxTimestamp, crc } = stored
      const { wallMs } = this
      const owner = append.producerOwner
      log
        .trackProducers()
        .record(producerId, producerEpoch, baseSequence, recordCount, baseOffset, maxTimestamp, wallMs, crc, owner)
    }

    const arena = arenas[stored.arena]!
    if (logAppendTime) {
      stampTimestamp(arena, stored, attributes | LOG_APPEND_TIME, native.crc32c)
      append.appendTimeMs = this.wallMs
    } else if ((attributes & LOG_APPEND_TIME) !== 0 || (batch.flags & BATCH_HAS_LATER_RECORD) !== 0) {
      stampTimestamp(arena, stored, attributes & ~LOG_APPEND_TIME, native.crc32c)
    }
    stampOffset(arena, stored)

    if ((attributes & TRANSACTIONAL) !== 0) {
      log.trackTransaction(arena.bytes, arena.view, stored.offset)
      if (batch.isMarker) verifications.onMarker(log, producerId, producerEpoch)
      else verifications.onAppended(log, producerId, producerEpoch)
    }
    return stored
  }

  #postpone(append: Append): PostponedBatch {
    const { arenas, wakeAgain } = this.#options
    return {
      bytes: arenas[append.arena]!.bytes.subarray(append.offset, append.offset + append.length),
      timeoutMs: append.timeoutMs,
      resume: () => {
        this.#appendAll([append], 1)
        wakeAgain()
      },
      finish: (error) => {
        append.baseOffset = NOT_APPENDED
        this.reject(append, error)
        wakeAgain()
      },
    }
  }

  /**
   * Decides when the append completes: at once (acks=0), after the write (acks=1), or at the high watermark (acks=all).
   */
  #wait(append: Append, batch: Batch): void {
    const { log, nextOffset } = batch
    append.requiredOffset = nextOffset
    if (append.acks === 0) this.complete(append, ErrorCode.None)
    else if (append.acks === -1) this.#awaitCommit(append, log)
    else {
      append.awaitsWriteOnly = true
      batch.isWriteAwaited = true
      log.waits.awaitWritten(append)
    }
  }

  /** A retried batch gets the same result as the original, once that is as durable as the retry requires. */
  #completeDuplicate(append: Append): number {
    const log = append.log!
    this.#options.arenas[append.arena]!.release(append.block)
    append.baseOffset = log.producers!.duplicateOffset
    if (log.config.logAppendTime) append.appendTimeMs = log.producers!.duplicateTimestamp
    if (append.acks === 0) this.complete(append, ErrorCode.None)
    else if (append.baseOffset < log.highWatermark) {
      append.deadlineMs = this.timeouts.nowMs + append.timeoutMs
      append.onReached()
    } else {
      // Offsets in the commit queue must not decrease, so the duplicate waits for the current log end offset.
      append.requiredOffset = log.endOffset
      this.#awaitCommit(append, log)
    }
    return ErrorCode.None
  }

  /** A conflict is reported only when the log's end is committed, so that no election takes it back. */
  #completeConflict(append: Append): number {
    const log = append.log!
    this.#options.arenas[append.arena]!.release(append.block)
    append.isConflict = true
    append.baseOffset = log.endOffset
    if (log.highWatermark >= log.endOffset) append.onReached()
    else this.awaitCommitted(append, log)
    return ErrorCode.None
  }

  /** Completes an append without a batch once everything in the log is committed. */
  awaitCommitted(append: Append, log: PartitionLog): void {
    append.requiredOffset = log.endOffset
    this.#awaitCommit(append, log)
  }

  #awaitCommit(append: Append, log: PartitionLog): void {
    append.deadlineMs = this.timeouts.nowMs + append.timeoutMs
    log.waits.commits.add(append)
    this.timeouts.add(log)
  }

  #count({ call, fromShard, log }: Append, { arena, length }: Batch, records: number): void {
    const { counters } = this.#options
    counters.add(COUNTER.appendedBatches, 1)
    counters.add(COUNTER.appendedRecords, records)
    counters.add(COUNTER.appendedBytes, length)
    log!.traffic.onAppended(length, records)
    if (call !== null) return
    counters.add(COUNTER.peerAppendedBytes, length)
    if (arena === fromShard) counters.add(COUNTER.peerBorrowedBytes, length)
  }

  /** Returns whether the batch's timestamps are within the topic's limits. A producer may not claim LogAppendTime. */
  #hasValidTimestamps(config: TopicSettings, batch: ValidatedBatch): boolean {
    const latest = batch.maxTimestamp
    const isStamped = (batch.attributes & LOG_APPEND_TIME) !== 0
    if (config.logAppendTime || latest === NO_TIMESTAMP) return !isStamped
    if (latest - this.wallMs > config.messageTimestampAfterMaxMs) return false
    const earliest = batch.minTimestamp
    return earliest === NO_TIMESTAMP || this.wallMs - earliest <= config.messageTimestampBeforeMaxMs
  }
}

function checkLimits(
  { config, partition }: PartitionLog,
  { acks, length, attributes, apiVersion }: ValidatedBatch,
): number {
  if (acks === -1 && !partition.hasEnoughInSync) return ErrorCode.NotEnoughReplicas
  if (length > config.maxMessageBytes) return ErrorCode.MessageTooLarge
  if (length > config.segmentBytes) return ErrorCode.RecordListTooLarge
  const isZstd = (attributes & COMPRESSION_MASK) === Codec.Zstd
  return isZstd && apiVersion < ZSTD_FROM ? ErrorCode.UnsupportedCompressionType : ErrorCode.None
}

function checkEnd({ endOffset }: PartitionLog, { expectedOffset }: Append): number {
  return expectedOffset === endOffset ? ErrorCode.None : CONFLICT
}

function admit(log: PartitionLog, batch: OfferedBatch): number {
  let error: number = ErrorCode.None
  for (let i = 0; i < log.policies.length && error === ErrorCode.None; i++)
    error = log.policies[i]!.admit?.(log, batch) ?? ErrorCode.None
  return error
}

function accept(log: PartitionLog, batch: OfferedBatch): number {
  let error: number = ErrorCode.None
  for (let i = 0; i < log.policies.length && error === ErrorCode.None; i++)
    error = log.policies[i]!.accept?.(log, batch) ?? ErrorCode.None
  return error
}

function runFlagsOf({ isInternal, isRecompressed, log }: Append): number {
  if (isInternal) return RUN_FROM_LOG
  return (log!.config.checksRecords && !isRecompressed ? RUN_DECOMPRESS : 0) | summaryFlagsOf(log!)
}
