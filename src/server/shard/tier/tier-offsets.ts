// The parts of ListOffsets that concern a log's tier.

import { type CallTier, placeOf } from '../../../services/tier/contract.ts'
import type { PartitionLog } from '../../../storage/log/partition-log.ts'
import type { TimedOffset } from '../../../storage/log/read/record-search.ts'
import type { TierCalls } from './tier-calls.ts'

/** A request without a timeout of its own waits this long for the tier. */
const TIMEOUT_MS = 30_000

type Found = Promise<TimedOffset | null>

export class TierOffsets {
  readonly #within: (timeoutMs: number) => CallTier

  constructor(calls: TierCalls) {
    this.#within = (timeoutMs) => calls.within(timeoutMs > 0 ? timeoutMs : TIMEOUT_MS)
  }

  fingerprintAt(log: PartitionLog, offset: number): Promise<number | null> {
    return this.#within(TIMEOUT_MS)('fingerprintAt', placeOf(log), offset)
  }

  /** Finds the last uploaded offset, or the first that is not uploaded. */
  async end(log: PartitionLog, isInclusive: boolean, timeoutMs: number): Found {
    const manifest = await this.#within(timeoutMs)('read', placeOf(log))
    if (isInclusive) return manifest?.runs.length ? { offset: manifest.endOffset - 1, timestamp: -1 } : null
    return log.tier && { offset: Math.max(manifest?.endOffset ?? 0, log.logStartOffset), timestamp: -1 }
  }

  /**
   * A null timestamp stands for the largest. `local` is what the disk has. That is searched first, so that a segment
   * which is evicted meanwhile is not missed.
   */
  async find(log: PartitionLog, timestamp: number | null, local: TimedOffset | null, timeoutMs: number): Found {
    const from = log.logStartOffset
    const to = log.localStartOffset
    const least = timestamp ?? local?.timestamp ?? -1
    if (from === to || log.tier!.stored!.newestMs < least) return local
    const evicted = await this.#within(timeoutMs)('findTime', placeOf(log), { from, to }, timestamp)
    return evicted !== null && evicted.timestamp >= least && evicted.offset < (local?.offset ?? log.endOffset)
      ? evicted
      : local
  }
}
