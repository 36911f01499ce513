// Appends the batches of produce requests: validates them, assigns their offsets, and hands them to storage/write/.
//
// Owner: the shard. Once a tick, one native call validates all batches that arrived by socket or ring. Then they are
// appended in order of arrival. A batch that is slow to decompress first goes through `Decompressions`, and one whose
// topic has another codec through `Recompressions`. Later batches of the same log wait behind it.

import { LIMITS } from '../../../base/config/limits.ts'
import type { TopicSettings } from '../../../base/config/topic-configs.ts'
import { fromWords, highWord, lowWord } from '../../../base/lib/int64.ts'
import { Pool } from '../../../base/lib/pool.ts'
import { Codec } from '../../../base/model/codec.ts'
import { ErrorCode } from '../../../base/model/error-codes.ts'
import {
  BATCH_ATTRIBUTES,
  BATCH_BASE_SEQUENCE,
  BATCH_CRC,
  BATCH_DECOMPRESSED_RECORD_MAX,
  BATCH_FLAGS,
  BATCH_HAS_HASHED_KEY,
  BATCH_HAS_LATER_RECORD,
  BATCH_HAS_NULL_KEY,
  BATCH_IS_UNCHECKED,
  BATCH_KEY_FIRST,
  BATCH_KEY_STRIDE,
  BATCH_LENGTH,
  BATCH_MAX_TIMESTAMP,
  BATCH_MIN_TIMESTAMP,
  BATCH_OFFSET,
  BATCH_PRODUCER_EPOCH,
  BATCH_PRODUCER_ID,
  BATCH_RECORD_COUNT,
  BATCH_WORDS,
  type BatchValidator,
  KEY_HASH_SHIFT,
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
import { awaitsCopy, isCopiedProducer } from '../../../features/growth/model/key-moves.ts'
import type { Batch } from '../../../storage/log/batch.ts'
import type { PartitionLog } from '../../../storage/log/partition-log.ts'
import { SEQUENCE_DUPLICATE, SEQUENCE_OK } from '../../../storage/log/producers/producer-state.ts'
import { lastEpochOf, validateMarker } from '../../../storage/log/producers/transaction-marker.ts'
import type { Commits } from '../../../storage/shard-storage/write/commits.ts'
import type { DirectWrites } from '../../../storage/shard-storage/write/direct-writes.ts'
import type { Drainer } from '../../../storage/shard-storage/write/drainer.ts'
import { isRecordError, RECORDS_WITH_INVALID_TIMESTAMP, RECORDS_WITHOUT_KEY } from '../../api/record-errors.ts'
import type { ShardCore } from '../shard-core.ts'
import { Acknowledgements } from './acknowledgements.ts'
import { Append } from './append.ts'
import { stampOffset, stampTimestamp } from './batch-stamps.ts'
import { CommitTimeouts } from './commit-timeouts.ts'
import type { Decompressions } from './decompressions.ts'
import type { DecompressedBatch } from './recompress.ts'
import type { Recompressions } from './recompressions.ts'
import { checkSiteSequence, mayComeFromOtherSite } from './site-sequences.ts'
import { type TransactionVerifications, VERIFYING } from './transaction-verification.ts'

const RUNS_PER_CALL = 4096
/** Produce before this version may not carry zstd. */
const ZSTD_FROM = 7

const RUN_ERRORS: Record<number, number> = {
  [RUN_CORRUPT]: ErrorCode.CorruptMessage,
  [RUN_BAD_CRC]: ErrorCode.CorruptMessage,
  [RUN_BAD_MAGIC]: ErrorCode.InvalidRecord,
  [RUN_INVALID_RECORD]: ErrorCode.InvalidRecord,
  [RUN_TOO_MANY]: ErrorCode.InvalidRecord,
  [RUN_TOO_LONG]: ErrorCode.MessageTooLarge,
}

/** The checks of a topic that has grown. Each gets the batch's row, and returns the error or None. */
export interface GrowthGate {
  /** This comes before anything is remembered of the batch, and again whenever it returns from another thread. */
  admit(append: Append, producerId: number, rows: Int32Array, at: number): number
  /** This comes last, so that the retry of a batch that the log has is still acknowledged. */
  checkKeys(append: Append, producerId: number, rows: Int32Array, at: number): number
}

export interface AppendsOptions extends Pick<ShardCore, 'native' | 'arenas' | 'counters' | 'tick' | 'lease' | 'image'> {
  commits: Commits
  drainer: Drainer
  directWrites: DirectWrites
  batches: Pool<Batch>
  decompressions: Decompressions
  recompressions: Recompressions
  verifications: TransactionVerifications
  growthGate: () => GrowthGate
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
  readonly #queued: Append[] = []
  #queuedCount = 0
  readonly timeouts = new CommitTimeouts((log) => this.acknowledgements.isCutOff(log))
  readonly acknowledgements: Acknowledgements
  /** The wall-clock time of the current tick. */
  wallMs = 0

  constructor(options: AppendsOptions) {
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
    const error = status === RUN_OK ? this.#append(append, rows, at) : (RUN_ERRORS[status] ?? ErrorCode.CorruptMessage)
    if (error !== ErrorCode.None) this.reject(append, error)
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

  /** Appends one validated batch, whose row begins at `rows[at]`. Returns the error that rejects it, or None. */
  #append(append: Append, rows: Int32Array, at: number): number {
    const log = append.log!
    if (log.isClosed) return log.closedError
    // A partition moves to another shard only while nothing is appended, but a marker may arrive late.
    if (!log.partition.isLeader || log.isMoving) return ErrorCode.NotLeaderOrFollower
    if (!append.isInternal && this.acknowledgements.isCutOff(log)) return ErrorCode.NotLeaderOrFollower
    const { mirror } = log.config
    if (mirror !== null) {
      // A fence may still be lifted, so transactions end as their coordinators have decided.
      if (mirror.phase === 'writable' || (mirror.phase === 'fenced' && append.marker !== null))
        log.forgetMirroredProducers()
      else return ErrorCode.PolicyViolation
    }
    if (append.acks === -1 && !log.partition.hasEnoughInSync) return ErrorCode.NotEnoughReplicas
    const length = rows[at + BATCH_LENGTH]!
    const { verifications } = this.#options
    if (length > log.config.maxMessageBytes) return ErrorCode.MessageTooLarge
    if (length > log.config.segmentBytes) return ErrorCode.RecordListTooLarge
    const attributes = rows[at + BATCH_ATTRIBUTES]!
    if ((attributes & COMPRESSION_MASK) === Codec.Zstd && append.apiVersion < ZSTD_FROM)
      return ErrorCode.UnsupportedCompressionType
    const { marker } = append
    const isTransactional = marker === null && (attributes & TRANSACTIONAL) !== 0
    const producerId = fromWords(rows[at + BATCH_PRODUCER_ID]!, rows[at + BATCH_PRODUCER_ID + 1]!)
    const producerEpoch = rows[at + BATCH_PRODUCER_EPOCH]!
    const baseSequence = rows[at + BATCH_BASE_SEQUENCE]!
    const gate =
      log.config.growth === null || append.isInternal || append.acks === 0 ? null : this.#options.growthGate()
    if (gate !== null) {
      const error = gate.admit(append, producerId, rows, at)
      if (error !== ErrorCode.None) return error
    }
    const { movingGrowth } = log.config
    if (movingGrowth !== null) {
      // Markers and records with acks=0 pass no gate, but they too would take the offsets of the copy.
      if (awaitsCopy(movingGrowth, log.identity.partition, log.endOffset)) return ErrorCode.NotEnoughReplicas
      if (isCopiedProducer(log.config, producerId)) return ErrorCode.InvalidProducerIdMapping
    }
    if (isTransactional) {
      const admission = verifications.admit(append, producerId, producerEpoch, baseSequence)
      if (admission !== ErrorCode.None) return admission === VERIFYING ? ErrorCode.None : admission
    }
    if (append.decompressed !== null) this.#applySummary(append, append.decompressed, rows, at)
    else if (this.#offload(append, log, rows, at)) return ErrorCode.None
    const error = this.#validateRecords(log, rows, at)
    if (error !== ErrorCode.None) return error
    if (append.receivedBlock >= 0) {
      this.#options.arenas[append.receivedArena]!.release(append.receivedBlock)
      append.receivedBlock = -1
    }
    const recordCount = rows[at + BATCH_RECORD_COUNT]!
    let verdict = SEQUENCE_OK
    if (marker !== null) verdict = validateMarker(log, marker)
    else if (append.isInternal)
      verdict = producerEpoch < lastEpochOf(log, producerId) ? ErrorCode.InvalidProducerEpoch : SEQUENCE_OK
    else if (mayComeFromOtherSite(log, producerId, this.#options.image.nextProducerId))
      verdict = checkSiteSequence(append, this.#options.arenas[append.arena]!, this.#options.native.crc32c)
    else verdict = log.checkSequence(producerId, producerEpoch, baseSequence, recordCount, isTransactional)
    if (verdict === SEQUENCE_DUPLICATE) return this.#completeDuplicate(append)
    // A producer recovers from INVALID_PRODUCER_EPOCH, but not from the error for an ended transaction, so the former
    // takes precedence.
    if (isTransactional && verdict !== ErrorCode.InvalidProducerEpoch) {
      const error = verifications.validate(append, producerId, producerEpoch, baseSequence)
      if (error !== ErrorCode.None) return error
    }
    if (verdict !== SEQUENCE_OK) return verdict
    if (gate !== null) {
      const error = gate.checkKeys(append, producerId, rows, at)
      if (error !== ErrorCode.None) return error
    }
    if (append.expectedOffset !== -1 && append.expectedOffset !== log.endOffset) return this.#completeConflict(append)
    const { logAppendTime } = log.config
    const batch = this.#options.batches.take()
    batch.acceptedAt = this.#options.tick.micros
    batch.arena = append.arena
    batch.block = append.block
    batch.offset = rows[at + BATCH_OFFSET]!
    batch.length = length
    // The timestamp goes straight into the field: in a variable, V8 would box it for each batch.
    if (logAppendTime) batch.maxTimestamp = this.wallMs
    else batch.maxTimestamp = fromWords(rows[at + BATCH_MAX_TIMESTAMP]!, rows[at + BATCH_MAX_TIMESTAMP + 1]!)
    batch.crc = rows[at + BATCH_CRC]!
    log.append(batch, recordCount, log.partition.leaderEpoch)
    if (marker !== null) log.trackProducers().recordMarker(producerId, producerEpoch, this.wallMs)
    else if (baseSequence >= 0) {
      log
        .trackProducers()
        .record(
          producerId,
          producerEpoch,
          baseSequence,
          recordCount,
          batch.baseOffset,
          batch.maxTimestamp,
          this.wallMs,
          batch.crc,
        )
    }
    const arena = this.#options.arenas[batch.arena]!
    if (logAppendTime) {
      stampTimestamp(arena, batch, attributes | LOG_APPEND_TIME, this.#options.native.crc32c)
      append.appendTimeMs = this.wallMs
    } else if ((attributes & LOG_APPEND_TIME) !== 0 || (rows[at + BATCH_FLAGS]! & BATCH_HAS_LATER_RECORD) !== 0) {
      stampTimestamp(arena, batch, attributes & ~LOG_APPEND_TIME, this.#options.native.crc32c)
    }
    stampOffset(arena, batch)
    if ((attributes & TRANSACTIONAL) !== 0) {
      log.trackTransaction(arena.bytes, arena.view, batch.offset)
      if (marker === null) verifications.onAppended(log, producerId, producerEpoch)
      else verifications.onMarker(log, producerId, producerEpoch)
    }
    append.baseOffset = batch.baseOffset
    this.#count(append, batch, recordCount)
    this.#wait(append, batch)
    this.#options.drainer.onAppended(batch)
    if (log.isDirect) this.#options.directWrites.onAppended(log)
    else this.#options.commits.add(batch)
    return ErrorCode.None
  }

  /**
   * Hands the batch to another thread if it needs one, or if an earlier batch of its log is there. Returns whether it
   * did.
   */
  #offload(append: Append, log: PartitionLog, rows: Int32Array, at: number): boolean {
    if (append.isRecompressed || append.marker !== null) return false
    const { decompressions, recompressions } = this.#options
    const { codec, checksRecords, schemaParts } = log.config
    const isUnvalidated = checksRecords && (rows[at + BATCH_FLAGS]! & BATCH_IS_UNCHECKED) !== 0
    const needsOtherCodec = codec !== null && codec !== (rows[at + BATCH_ATTRIBUTES]! & COMPRESSION_MASK)
    const needsJob = needsOtherCodec || (schemaParts !== null && !append.isInternal)
    if (!append.isValidated && (decompressions.has(log) || (isUnvalidated && !needsJob)) && decompressions.add(append))
      return true
    if (!isUnvalidated && !needsJob && !recompressions.has(log)) return false
    recompressions.add(append)
    return true
  }

  /** Replaces the header's claims about the records with what a background thread has found in them. */
  #applySummary(append: Append, decompressed: DecompressedBatch, rows: Int32Array, at: number): void {
    const { timestampMin, timestampMax, hasNullKey, keys } = decompressed
    const declared = batchMaxTimestamp(this.#options.arenas[append.arena]!.view, append.offset)
    rows[at + BATCH_MAX_TIMESTAMP] = lowWord(timestampMax)
    rows[at + BATCH_MAX_TIMESTAMP + 1] = highWord(timestampMax)
    rows[at + BATCH_MIN_TIMESTAMP] = lowWord(timestampMin)
    rows[at + BATCH_MIN_TIMESTAMP + 1] = highWord(timestampMin)
    rows[at + BATCH_FLAGS] =
      (hasNullKey ? BATCH_HAS_NULL_KEY : 0) | (timestampMax === declared ? 0 : BATCH_HAS_LATER_RECORD)
    if (keys === undefined) return
    rows[at + BATCH_FLAGS]! |= (keys.hashId << KEY_HASH_SHIFT) | (keys.hasKey ? BATCH_HAS_HASHED_KEY : 0)
    rows[at + BATCH_KEY_FIRST] = keys.first
    rows[at + BATCH_KEY_STRIDE] = keys.stride
  }

  #validateRecords({ config }: PartitionLog, rows: Int32Array, at: number): number {
    if (rows[at + BATCH_DECOMPRESSED_RECORD_MAX]! > config.maxDecompressedMessageBytes) return ErrorCode.InvalidRecord
    if ((rows[at + BATCH_FLAGS]! & BATCH_HAS_NULL_KEY) !== 0 && config.cleanupPolicy.compact) return RECORDS_WITHOUT_KEY
    return this.#hasValidTimestamps(config, rows, at) ? ErrorCode.None : RECORDS_WITH_INVALID_TIMESTAMP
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

  #count({ call, fromShard }: Append, { arena, length }: Batch, records: number): void {
    const { counters } = this.#options
    counters.add(COUNTER.appendedBatches, 1)
    counters.add(COUNTER.appendedRecords, records)
    counters.add(COUNTER.appendedBytes, length)
    if (call !== null) return
    counters.add(COUNTER.peerAppendedBytes, length)
    if (arena === fromShard) counters.add(COUNTER.peerBorrowedBytes, length)
  }

  /**
   * Returns whether the batch's timestamps are within the topic's limits. A producer may not claim LogAppendTime
   * itself. The method takes the batch's row, because V8 would box a timestamp argument.
   */
  #hasValidTimestamps(config: TopicSettings, rows: Int32Array, at: number): boolean {
    const latest = fromWords(rows[at + BATCH_MAX_TIMESTAMP]!, rows[at + BATCH_MAX_TIMESTAMP + 1]!)
    const isStamped = (rows[at + BATCH_ATTRIBUTES]! & LOG_APPEND_TIME) !== 0
    if (config.logAppendTime || latest === NO_TIMESTAMP) return !isStamped
    if (latest - this.wallMs > config.messageTimestampAfterMaxMs) return false
    const earliest = fromWords(rows[at + BATCH_MIN_TIMESTAMP]!, rows[at + BATCH_MIN_TIMESTAMP + 1]!)
    return earliest === NO_TIMESTAMP || this.wallMs - earliest <= config.messageTimestampBeforeMaxMs
  }
}

function runFlagsOf({ isInternal, isRecompressed, log }: Append): number {
  if (isInternal) return RUN_FROM_LOG
  const { checksRecords, keyHashId } = log!.config
  return (checksRecords && !isRecompressed ? RUN_DECOMPRESS : 0) | (keyHashId << KEY_HASH_SHIFT)
}
