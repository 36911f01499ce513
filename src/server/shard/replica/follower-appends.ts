// Appends batches as a follower, exactly as the leader has them: with their offsets, epochs and timestamps.
//
// Owner: the shard of the log. A leader may send what producers may not: control batches, gaps, compacted batches. Each
// batch is still validated, and is rejected if it begins before the log end.
import { fromWords } from '../../../base/lib/int64.ts'
import type { Pool } from '../../../base/lib/pool.ts'
import { ErrorCode } from '../../../base/model/error-codes.ts'
import {
  BATCH_BASE_OFFSET,
  BATCH_CRC,
  BATCH_LAST_OFFSET_DELTA,
  BATCH_LEADER_EPOCH,
  BATCH_LENGTH,
  BATCH_MAX_TIMESTAMP,
  BATCH_OFFSET,
  BATCH_RECORD_COUNT,
  BATCH_WORDS,
  type BatchValidator,
  RUN_BAD_MAGIC,
  RUN_FROM_LOG,
  RUN_OK,
  RUN_RESULT_WORDS,
  RUN_TABLE_FULL,
  RUN_TOO_MANY,
  RUN_WORDS,
} from '../../../base/native/contract.ts'
import {
  BATCH_HEADER_BYTES,
  BATCH_OVERHEAD_BYTES,
  batchBaseOffset,
  batchBytes,
  batchIsTransactional,
  batchLeaderEpoch,
  batchProducerId,
} from '../../../base/wire/record-batch.ts'
import { emptyBatchAt } from '../../../base/wire/record-batch-builder.ts'
import type { Batch } from '../../../storage/log/batch.ts'
import type { PartitionLog } from '../../../storage/log/partition-log.ts'
import { countProducer } from '../../../storage/log/read/segment-walk.ts'
import { SEGMENT_GAP_MAX } from '../../../storage/log/segment/segment.ts'
import type { Commits } from '../../../storage/shard-storage/write/commits.ts'
import type { DirectWrites } from '../../../storage/shard-storage/write/direct-writes.ts'
import type { Drainer } from '../../../storage/shard-storage/write/drainer.ts'
import type { ShardCore } from '../shard-core.ts'

/** The number of batches that one native call validates. */
const BATCHES_PER_CALL = 256

export interface FollowerAppendsOptions extends Pick<ShardCore, 'shardIndex' | 'native' | 'arena' | 'tick'> {
  commits: Pick<Commits, 'add'>
  drainer: Pick<Drainer, 'onAppended'>
  directWrites: Pick<DirectWrites, 'onAppended' | 'onSparse'>
  batches: Pool<Batch>
  /** Called when a log's latest leader epoch has changed. Its batch may bypass the journal, and no CRC covers it. */
  onEpoch: (log: PartitionLog) => void
  /** The wall-clock time of this tick. */
  wallMs: () => number
}

export class FollowerAppends {
  readonly #options: FollowerAppendsOptions
  readonly #validator: BatchValidator
  readonly #run = new Int32Array(RUN_WORDS)
  readonly #result = new Int32Array(RUN_RESULT_WORDS)
  readonly #rows = new Int32Array(BATCHES_PER_CALL * BATCH_WORDS)

  constructor(options: FollowerAppendsOptions) {
    this.#options = options
    this.#validator = options.native.createBatchValidator([options.arena.bytes], 0)
  }

  /**
   * Appends the batches at `offset` in this shard's arena. The caller holds their `block`, and each batch takes another
   * hold. A partial batch at the end is skipped, because a leader may end a response anywhere.
   *
   * Returns the error that stopped it, or None. Earlier batches stay appended, up to `log.endOffset`.
   * NotLeaderOrFollower means that the log cannot take the next batch yet, but soon will.
   *
   * A follower passes `confirmedGap`, the offset from which its leader has confirmed that records are missing. Any
   * other gap that the response does not prove stops it with OffsetNotAvailable.
   */
  append(
    log: PartitionLog,
    offset: number,
    length: number,
    block: number,
    confirmedGap: number | null = null,
  ): ErrorCode {
    const end = offset + length
    const before = log.endOffset
    for (let from = offset; from < end;) {
      this.#run[0] = 0
      this.#run[1] = from
      this.#run[2] = end - from
      this.#run[3] = BATCHES_PER_CALL | RUN_FROM_LOG
      this.#validator.validate(this.#run, 1, this.#result, this.#rows)
      const [status, count, , stoppedAt] = this.#result
      for (let i = 0; i < count!; i++) {
        const at = i * BATCH_WORDS
        const jumpError = confirmedGap === null ? ErrorCode.None : this.#checkJump(log, at, end, confirmedGap)
        const error = jumpError === ErrorCode.None ? this.#append(log, at, block) : jumpError
        if (error !== ErrorCode.None) return error
      }
      from = stoppedAt!
      if (status === RUN_OK || status === RUN_TOO_MANY || status === RUN_TABLE_FULL) continue
      if (log.endOffset > before && this.#isPartialBatch(from, end)) break
      return status === RUN_BAD_MAGIC ? ErrorCode.UnsupportedForMessageFormat : ErrorCode.CorruptMessage
    }
    return ErrorCode.None
  }

  /**
   * Appends a batch without records in the current epoch, as compaction leaves one, to mark the end of a gap. Returns
   * false if the log cannot take it now. A read-only mirror needs none, because its next offsets are its source's.
   */
  appendEmpty(log: PartitionLog): boolean {
    const { arena, native, wallMs } = this.#options
    if (log.config.isCopy) return true
    const offset = arena.allocate(BATCH_HEADER_BYTES)
    if (offset < 0) return false
    arena.bytes.set(emptyBatchAt(log.endOffset, log.partition.leaderEpoch, native.crc32c, Math.floor(wallMs())), offset)
    const block = arena.blockOf(offset)
    const error = this.append(log, offset, BATCH_HEADER_BYTES, block)
    arena.release(block)
    return error === ErrorCode.None
  }

  #isPartialBatch(from: number, end: number): boolean {
    return end - from < BATCH_OVERHEAD_BYTES || batchBytes(this.#options.arena.view, from) > end - from
  }

  /**
   * No CRC covers a batch's base offset or its leader epoch. Where either jumps, the next batch must continue from
   * there. A log without gaps takes its first one only on the leader's word.
   */
  #checkJump(log: PartitionLog, at: number, end: number, confirmedGap: number): ErrorCode {
    const rows = this.#rows
    const baseOffset = fromWords(rows[at + BATCH_BASE_OFFSET]!, rows[at + BATCH_BASE_OFFSET + 1]!)
    const leaderEpoch = rows[at + BATCH_LEADER_EPOCH]!
    const isGap = baseOffset > log.endOffset
    if (!isGap && leaderEpoch <= log.leaderEpochs.latest()) return ErrorCode.None

    const { view } = this.#options.arena
    const nextAt = rows[at + BATCH_OFFSET]! + rows[at + BATCH_LENGTH]!
    const hasNext = nextAt + BATCH_HEADER_BYTES <= end
    if (hasNext) {
      const lastOffset = baseOffset + rows[at + BATCH_LAST_OFFSET_DELTA]!
      const isInOrder = batchBaseOffset(view, nextAt) > lastOffset && batchLeaderEpoch(view, nextAt) >= leaderEpoch
      if (!isInOrder) return ErrorCode.CorruptMessage
    }
    const isProven = !isGap || confirmedGap === log.endOffset || (hasNext && log.hasGaps)
    return isProven ? ErrorCode.None : ErrorCode.OffsetNotAvailable
  }

  /** Appends the batch whose row begins at `at`; returns the error that rejects it. */
  #append(log: PartitionLog, at: number, block: number): ErrorCode {
    const { shardIndex, arena, batches, tick, wallMs, drainer, commits, directWrites } = this.#options
    const rows = this.#rows
    const baseOffset = fromWords(rows[at + BATCH_BASE_OFFSET]!, rows[at + BATCH_BASE_OFFSET + 1]!)
    const offsets = rows[at + BATCH_LAST_OFFSET_DELTA]! + 1
    const leaderEpoch = rows[at + BATCH_LEADER_EPOCH]!
    const error = validateAppend(log, baseOffset, offsets, leaderEpoch)
    if (error !== ErrorCode.None) return error
    const length = rows[at + BATCH_LENGTH]!
    const recordCount = rows[at + BATCH_RECORD_COUNT]!
    if (log.isDirect) {
      const isSparse = baseOffset > log.endOffset || recordCount < offsets
      // A segment that begins after a large gap would hide a loss before it, so everything before it must be durable
      // first.
      const isFar = baseOffset - log.endOffset > SEGMENT_GAP_MAX
      if ((isSparse && !log.checkpoint.hasSparseRow) || (isFar && log.durableOffset < log.endOffset)) {
        directWrites.onSparse(log)
        return ErrorCode.NotLeaderOrFollower
      }
    }
    const batch = batches.take()
    arena.hold(block)
    batch.acceptedAt = tick.micros
    batch.arena = shardIndex
    batch.block = block
    batch.offset = rows[at + BATCH_OFFSET]!
    batch.length = length
    batch.crc = rows[at + BATCH_CRC]!
    batch.maxTimestamp = fromWords(rows[at + BATCH_MAX_TIMESTAMP]!, rows[at + BATCH_MAX_TIMESTAMP + 1]!)
    batch.baseOffset = baseOffset
    batch.nextOffset = baseOffset + offsets
    const changesEpoch = leaderEpoch !== log.leaderEpochs.latest()
    log.appendAsIs(batch, recordCount, leaderEpoch)
    // A leader gets here with the batches of a mirror, which take the place of its producers.
    if (log.partition.isLeader) log.traffic.onAppended(length, recordCount)
    if (changesEpoch) this.#options.onEpoch(log)
    if (batchIsTransactional(arena.view, batch.offset)) log.trackTransaction(arena.bytes, arena.view, batch.offset)
    if (batchProducerId(arena.view, batch.offset) >= 0) {
      countProducer(log.trackProducers(), arena.view, batch.offset, wallMs())
    }
    drainer.onAppended(batch)
    if (log.isDirect) directWrites.onAppended(log)
    else commits.add(batch)
    return ErrorCode.None
  }
}

function validateAppend(log: PartitionLog, baseOffset: number, offsets: number, leaderEpoch: number): ErrorCode {
  if (log.isClosed) return log.closedError
  if (log.isTruncating) return ErrorCode.NotLeaderOrFollower
  if (baseOffset < log.endOffset || !Number.isSafeInteger(baseOffset + offsets)) return ErrorCode.OffsetOutOfRange
  // No real batch spans so many offsets, and a segment could not index them.
  if (offsets > SEGMENT_GAP_MAX) return ErrorCode.CorruptMessage
  if (leaderEpoch > log.partition.leaderEpoch) return ErrorCode.UnknownLeaderEpoch
  return leaderEpoch < log.lastRecordEpoch ? ErrorCode.FencedLeaderEpoch : ErrorCode.None
}
