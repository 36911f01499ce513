// Answers the questions about a log's offsets that need its tier. Most come from ListOffsets (fetch/queries.ts): where
// the tier ends, and which evicted record has a timestamp. The mirror asks for the fingerprint of an evicted batch.
//
// Owner: the shard. Each question is at most one call to the tier thread, and rejects with `TierTimeout` if the store
// does not respond in time.

import { NO_TIMESTAMP } from '../../../base/wire/record-batch.ts'
import type { PartitionLog } from '../../../storage/log/partition-log.ts'
import type { TimedOffset } from '../../../storage/log/read/record-search.ts'
import { type CallTier, placeOf } from '../service/contract.ts'
import type { TierCalls } from './tier-calls.ts'

/**
 * A request without a timeout of its own waits this long for the tier. That is the default of Apache Kafka's
 * `remote.list.offsets.request.timeout.ms`.
 */
const DEFAULT_TIMEOUT_MS = 30_000

export class TierOffsets {
  readonly #calls: TierCalls

  constructor(calls: TierCalls) {
    this.#calls = calls
  }

  /** Resolves to the CRC of the tier's batch with this offset, or to null if that was deleted or compacted. */
  fingerprintAt(log: PartitionLog, offset: number): Promise<number | null> {
    const call = this.#calls.withTimeout(DEFAULT_TIMEOUT_MS)
    return call('fingerprintAt', placeOf(log), offset)
  }

  /**
   * If `isInclusive`, this finds the last uploaded offset, or null if the tier is empty (the timestamp -5 of
   * ListOffsets). Otherwise it finds the first offset that waits for its upload (-6).
   */
  async findTierEnd(log: PartitionLog, isInclusive: boolean, timeoutMs: number): Promise<TimedOffset | null> {
    const call = this.#callForRequest(timeoutMs)
    const manifest = await call('read', placeOf(log))

    if (isInclusive) {
      if (manifest === null || manifest.runs.length === 0) return null
      return { offset: manifest.endOffset - 1, timestamp: NO_TIMESTAMP }
    }

    // Tiering may have ended during the call.
    if (log.tier === null) return null
    const tierEndOffset = manifest?.endOffset ?? 0
    return { offset: Math.max(tierEndOffset, log.logStartOffset), timestamp: NO_TIMESTAMP }
  }

  /**
   * Finds the first record with `timestamp` or a later one, on the disk or in the tier. With a null timestamp it finds
   * the first record that has the largest.
   *
   * `localMatch` is the result of the same search on the disk. The caller searches there first, because in the other
   * order both searches would miss a segment that is evicted between them.
   */
  async findByTimestamp(
    log: PartitionLog,
    timestamp: number | null,
    localMatch: TimedOffset | null,
    timeoutMs: number,
  ): Promise<TimedOffset | null> {
    const { logStartOffset, localStartOffset } = log
    if (logStartOffset === localStartOffset) return localMatch

    // The two start offsets differ only in a log that has a tier file. That file can spare the call to the store.
    const newestEvictedMs = log.tier!.stored!.newestMs
    const timestampMin = timestamp ?? localMatch?.timestamp ?? NO_TIMESTAMP
    if (newestEvictedMs < timestampMin) return localMatch

    const call = this.#callForRequest(timeoutMs)
    const evictedMatch = await call('findTime', placeOf(log), { from: logStartOffset, to: localStartOffset }, timestamp)
    if (evictedMatch === null) return localMatch

    const comesFirst = evictedMatch.offset < (localMatch?.offset ?? log.endOffset)
    return evictedMatch.timestamp >= timestampMin && comesFirst ? evictedMatch : localMatch
  }

  #callForRequest(requestTimeoutMs: number): CallTier {
    return this.#calls.withTimeout(requestTimeoutMs > 0 ? requestTimeoutMs : DEFAULT_TIMEOUT_MS)
  }
}
