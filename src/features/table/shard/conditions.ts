// Judges the conditions of tables' batches. It gives a log a watch with its first condition, and takes it away when
// none has come for a minute.
//
// Owner: the shard.
import { CONFLICT } from '../../../base/model/append-results.ts'
import { ErrorCode } from '../../../base/model/error-codes.ts'
import { divergence } from '../../../server/shard/fetch/partition-reads.ts'
import type { ShardCore } from '../../../server/shard/shard-core.ts'
import type { ShardPart } from '../../../server/shard/shard-part.ts'
import { NO_POLICIES, type OfferedBatch } from '../../../storage/log/log-policy.ts'
import type { PartitionLog } from '../../../storage/log/partition-log.ts'
import { conditionIn, type Times } from '../model/condition.ts'
import { markOf } from '../model/leader-facts.ts'
import { KeyWatch, type WatchTools } from './key-watch.ts'
import { RecordHashes } from './record-hashes.ts'

const IDLE_MS = 60_000
const SWEEP_MS = 10_000
/** A watch covers what a partition takes during a table's round trip, even at a million records a second. */
const KEPT_COUNT_MAX = 16_384
const KEPT_COUNT_MIN = 128
/** The watches of a shard divide this number. They keep twice as many hashes at most, of about 40 bytes each. */
const KEPT_COUNT_OF_SHARD = 2 ** 19

export class Conditions implements ShardPart, WatchTools {
  readonly hashes = new RecordHashes()
  readonly #core: Pick<ShardCore, 'image' | 'nowMs' | 'time'>
  /** Returns the timestamp that a batch gets now. */
  readonly #stampMs: () => number
  readonly #watches = new Map<PartitionLog, KeyWatch>()
  #sweepAtMs = Number.POSITIVE_INFINITY

  constructor(core: Pick<ShardCore, 'image' | 'nowMs' | 'time'>, stampMs: () => number) {
    this.#core = core
    this.#stampMs = stampMs
  }

  get keptCount(): number {
    return Math.max(KEPT_COUNT_MIN, Math.min(KEPT_COUNT_MAX, Math.floor(KEPT_COUNT_OF_SHARD / this.#watches.size)))
  }

  judge(log: PartitionLog, batch: OfferedBatch, bytes: Uint8Array): number {
    const condition = conditionIn(bytes, batch.recordCount)
    if (condition === null) return ErrorCode.InvalidRequest

    // With another number of partitions, other tables write these keys elsewhere.
    const { topics } = this.#core.image
    const { topicId } = log.identity
    if (condition.topicId !== topicId || condition.partitionCount !== topics.partitionCountOf(topics.byId(topicId)))
      return ErrorCode.InvalidPartitions
    if (condition.times !== undefined && !this.#isWithin(condition.times)) return CONFLICT
    if (condition.checkedKeys.length === 0) return ErrorCode.None

    // The table has read records that this log has lost, so it has judged by the wrong rows.
    const { fromOffset, lastEpoch } = condition
    const isAhead = fromOffset > log.endOffset || lastEpoch > log.partition.leaderEpoch
    if (isAhead || divergence(log, lastEpoch, fromOffset) !== null) return CONFLICT
    return this.#watchOf(log).allows(log, batch, condition) ? ErrorCode.None : CONFLICT
  }

  run(nowMs: number): void {
    if (nowMs < this.#sweepAtMs) return
    for (const [log, watch] of this.#watches) {
      if (!log.isClosed && nowMs - watch.usedMs < IDLE_MS) continue
      this.#watches.delete(log)
      const others = log.policies.filter((policy) => policy !== watch)
      log.policies = others.length === 0 ? NO_POLICIES : others
    }
    this.#sweepAtMs = this.#watches.size === 0 ? Number.POSITIVE_INFINITY : nowMs + SWEEP_MS
  }

  nextDeadlineMs(): number {
    return this.#sweepAtMs
  }

  /** The batch's stamp is from the start of the tick, and must not precede an expiry, or two leases would overlap. */
  #isWithin({ notBeforeMs, beforeMs, stepMark }: Times): boolean {
    const { time } = this.#core
    // By such a time an expired lease could be renewed, and a new one could end early. The table tries again.
    if (!time.isChecked) return false
    const stampMs = this.#stampMs()
    // A table that knows no steps goes by the time of expiry, which at least no long jump moves ahead.
    const leaderMs = stepMark === 0 ? time.trustedMs() : time.stampMs()
    if (stepMark !== 0 && (!time.knowsStepsTo(leaderMs) || stepMark !== markOf(time.steps.list()))) return false
    return Math.min(leaderMs, stampMs) >= notBeforeMs && Math.max(leaderMs, stampMs) < beforeMs
  }

  #watchOf(log: PartitionLog): KeyWatch {
    const nowMs = this.#core.nowMs()
    const watch = this.#watches.get(log) ?? new KeyWatch(this)
    // A change of the topic's configs has the log's policies made anew.
    if (!log.policies.includes(watch)) {
      log.policies = [...log.policies, watch]
      this.#watches.set(log, watch)
      this.#sweepAtMs = Math.min(this.#sweepAtMs, nowMs + SWEEP_MS)
    }
    watch.usedMs = nowMs
    return watch
  }
}
