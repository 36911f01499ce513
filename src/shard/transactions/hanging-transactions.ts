// Tells who holds back the readers of committed records: the oldest open transaction of each partition, once it is open for a while.
//
// Its coordinator ends it when its producer does not come back. But a partition may have one that no coordinator knows, from a log of Apache
// Kafka or after a loss. Nobody ends that: the log names it, with the command that does.
//
// Owner: the shard that leads the partition. Time counts from when the shard has seen the transaction first: records have the time that
// their clients like.
import type { PartitionLog } from '../../log/partition-log.ts'
import type { MetadataImage } from '../../metadata/image.ts'
import type { Log } from '../../observe/log.ts'
import type { TransactionState } from '../../wire/generated/65-describe-transactions.ts'
import type { TransactionOwners } from './transaction-owners.ts'

/** A shard with many logs looks less often, so that looking takes the same share of its time. */
const LOOK_MS_MIN = 1000
const LOOK_MS_MAX = 10_000
const LOGS_PER_MS = 10
/** Coordinators are asked about a transaction that two looks have seen, and then again at this interval. */
const ASKED_AGAIN_MS = 10_000
const LONG_MS = 30_000
/** Partitions of which coordinators are asked at once. */
const ASKED_MAX = 1000

export interface HangingTransactionsOptions {
  readonly nodeId: number
  readonly image: MetadataImage
  readonly logs: () => Iterable<PartitionLog>
  readonly owners: Pick<TransactionOwners, 'of'>
  readonly log: Log
}

/** A partition whose readers of committed records wait. */
export interface HeldPartition {
  readonly topic: string
  readonly partition: number
  readonly startOffset: number
  readonly producerId: number
  /** Null: none is known. */
  readonly transactionalId: string | null
  /** As its coordinator says; Hanging if there is none that will end it, Unknown if not all can be asked. */
  readonly state: string
  readonly ms: number
}

interface Holder {
  readonly log: PartitionLog
  readonly producerId: number
  readonly producerEpoch: number
  readonly startOffset: number
  readonly sinceMs: number
  /** When coordinators are asked about it next. */
  askAtMs: number
  /** Null: it hangs. Undefined: that is not known. */
  owner: TransactionState | null | undefined
}

export class HangingTransactions {
  readonly #options: HangingTransactionsOptions
  #holders = new Map<PartitionLog, Holder>()
  #nextMs = 0

  constructor(options: HangingTransactionsOptions) {
    this.#options = options
  }

  /** Once a tick. */
  run(nowMs: number): void {
    if (nowMs < this.#nextMs) return
    const before = this.#holders
    this.#holders = new Map()
    let logCount = 0
    for (const log of this.#options.logs()) {
      logCount++
      const holder = this.#holderOf(log, nowMs)
      if (holder === null) continue
      const known = before.get(log)
      this.#holders.set(log, known !== undefined && isSame(known, holder) ? known : holder)
    }
    this.#nextMs = nowMs + Math.min(LOOK_MS_MAX, Math.max(LOOK_MS_MIN, logCount / LOGS_PER_MS))
    const due = [...this.#holders.values()].filter(({ askAtMs }) => nowMs >= askAtMs).slice(0, ASKED_MAX)
    for (const holder of due) holder.askAtMs = nowMs + ASKED_AGAIN_MS
    if (due.length > 0) this.#findOwners(due)
  }

  /**
   * When `run` must be called at the latest. A reader that waits fetches again and again, and each fetch has a tick run. So an idle shard
   * sleeps, and its next tick finds what holds readers back.
   */
  nextDeadlineMs(): number {
    return this.#holders.size === 0 ? Number.POSITIVE_INFINITY : this.#nextMs
  }

  /** Those whose transaction hangs or has been open for long; not more than `countMax`. */
  partitions(nowMs: number, countMax: number): HeldPartition[] {
    return [...this.#holders.values()]
      .filter(({ sinceMs, owner }) => owner === null || nowMs - sinceMs >= LONG_MS)
      .slice(0, countMax)
      .map(({ log, startOffset, producerId, owner, sinceMs }) => ({
        ...{ topic: log.identity.topic, partition: log.identity.partition, startOffset, producerId },
        transactionalId: owner?.transactionalId ?? null,
        state: owner === undefined ? 'Unknown' : (owner?.transactionState ?? 'Hanging'),
        ms: nowMs - sinceMs,
      }))
  }

  #holderOf(log: PartitionLog, nowMs: number): Holder | null {
    const [oldest] = log.transactions?.open ?? []
    if (oldest === undefined) return null
    const { nodeId, image } = this.#options
    const { topicId, partition } = log.identity
    if (image.topics.byId(topicId)?.partitions[partition]?.leader !== nodeId) return null
    const { producerId, epoch: producerEpoch, firstOffset: startOffset } = oldest
    return {
      log,
      producerId,
      producerEpoch,
      startOffset,
      sinceMs: nowMs,
      askAtMs: nowMs + LOOK_MS_MIN,
      owner: undefined,
    }
  }

  async #findOwners(holders: readonly Holder[]): Promise<void> {
    const { owners, log } = this.#options
    const found = await owners.of([...new Set(holders.map(({ producerId }) => producerId))])
    for (const holder of holders) {
      const { topic, partition } = holder.log.identity
      const owner = found?.find(
        ({ producerId, topics }) =>
          producerId === holder.producerId &&
          topics.some((each) => each.topic === topic && each.partitions.includes(partition)),
      )
      const wasHanging = holder.owner === null
      // Coordinators also do not know a transaction that has ended meanwhile.
      holder.owner = found === null || !this.#isStillOpen(holder) ? undefined : (owner ?? null)
      if (holder.owner !== null || wasHanging) continue
      const { producerId, producerEpoch, startOffset } = holder
      const command = `millrace transaction abort --topic ${topic}:${partition} --start-offset ${startOffset}`
      log.warn(
        { partition: `${topic}-${partition}`, producerId, producerEpoch, startOffset },
        `read_committed consumers wait for a transaction that no coordinator will end. This aborts it: ${command}`,
      )
    }
  }

  #isStillOpen(holder: Holder): boolean {
    const [oldest] = holder.log.transactions?.open ?? []
    return oldest?.producerId === holder.producerId && oldest.firstOffset === holder.startOffset
  }
}

function isSame(a: Holder, b: Holder): boolean {
  return a.producerId === b.producerId && a.startOffset === b.startOffset
}
