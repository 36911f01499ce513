// Reports the transactions that block read_committed consumers: the oldest open one of each partition, once it has been
// open for a while.
//
// A coordinator aborts the transaction of a producer that does not return. But a log from Apache Kafka, or one that
// lost records, may have a transaction that no coordinator knows (KIP-664). Such a hanging transaction is logged with
// the command that aborts it.
//
// Owner: the shard that leads the partition. Age counts from when the shard first saw the transaction, because clients
// choose the timestamps of their records.

import type { Log } from '../../../base/observe/log.ts'
import type { TransactionState } from '../../../base/wire/generated/65-describe-transactions.ts'
import type { ImageView } from '../../../cluster/metadata/image.ts'
import { partitionOf } from '../../../cluster/metadata/topics.ts'
import type { PartitionLog } from '../../../storage/log/partition-log.ts'
import { isHiddenProducer } from '../../../storage/log/policy-answers.ts'
import { isOwnerOf, type SoughtTransaction, type TransactionOwners } from './transaction-owners.ts'

/** A shard with many logs scans less often, so that scanning takes a constant share of its time. */
const SCAN_MS_MIN = 1000
const SCAN_MS_MAX = 10_000
const LOGS_PER_MS = 10
/** A transaction is looked up at the coordinators once two scans have seen it, and then again at this interval. */
const LOOKUP_INTERVAL_MS = 10_000
const LONG_MS = 30_000
/** The limit on partitions in one lookup. */
const LOOKUP_PARTITIONS_MAX = 1000

export interface HangingTransactionsOptions {
  readonly nodeId: number
  readonly image: ImageView
  readonly logs: () => Iterable<PartitionLog>
  readonly owners: Pick<TransactionOwners, 'of'>
  readonly log: Log
}

/** A partition whose last stable offset is held back by an open transaction. */
export interface HeldPartition {
  readonly topic: string
  readonly partition: number
  readonly startOffset: number
  readonly producerId: number
  /** Null if it is unknown. */
  readonly transactionalId: string | null
  /**
   * The state at the coordinator. It is Hanging if no coordinator knows the transaction, and Unknown if some did not
   * respond or a leader is changing.
   */
  readonly state: string
  readonly ms: number
}

interface OpenTransaction extends SoughtTransaction {
  readonly log: PartitionLog
  readonly producerEpoch: number
  readonly startOffset: number
  readonly sinceMs: number
  /** The time of the next lookup. */
  lookUpAtMs: number
  /** The coordinator's view of the transaction: null if it hangs, undefined if that is unknown. */
  owner: TransactionState | null | undefined
}

export class HangingTransactions {
  readonly #options: HangingTransactionsOptions
  #oldest = new Map<PartitionLog, OpenTransaction>()
  #nextMs = 0

  constructor(options: HangingTransactionsOptions) {
    this.#options = options
  }

  /** Runs once a tick. */
  run(nowMs: number): void {
    if (nowMs < this.#nextMs) return
    const before = this.#oldest
    this.#oldest = new Map()
    let logCount = 0
    for (const log of this.#options.logs()) {
      logCount++
      const open = this.#oldestOf(log, nowMs)
      if (open === null) continue
      const known = before.get(log)
      this.#oldest.set(log, known !== undefined && isSame(known, open) ? known : open)
    }
    this.#nextMs = nowMs + Math.min(SCAN_MS_MAX, Math.max(SCAN_MS_MIN, logCount / LOGS_PER_MS))
    const due = [...this.#oldest.values()]
      .filter(({ lookUpAtMs }) => nowMs >= lookUpAtMs)
      .slice(0, LOOKUP_PARTITIONS_MAX)
    for (const open of due) open.lookUpAtMs = nowMs + LOOKUP_INTERVAL_MS
    if (due.length > 0) this.#findOwners(due)
  }

  /**
   * Returns when `run` is due at the latest. An idle shard may sleep: a blocked consumer keeps fetching, and each fetch
   * runs a tick that can find the transaction.
   */
  nextDeadlineMs(): number {
    return this.#oldest.size === 0 ? Number.POSITIVE_INFINITY : this.#nextMs
  }

  /** Returns at most `countMax` partitions whose transaction hangs or has been open for long. */
  partitions(nowMs: number, countMax: number): HeldPartition[] {
    return [...this.#oldest.values()]
      .filter(({ sinceMs, owner }) => owner === null || nowMs - sinceMs >= LONG_MS)
      .slice(0, countMax)
      .map(({ log, startOffset, producerId, owner, sinceMs }) => ({
        topic: log.identity.topic,
        partition: log.identity.partition,
        startOffset,
        producerId,
        transactionalId: owner?.transactionalId ?? null,
        state: owner === undefined ? 'Unknown' : (owner?.transactionState ?? 'Hanging'),
        ms: nowMs - sinceMs,
      }))
  }

  #oldestOf(log: PartitionLog, nowMs: number): OpenTransaction | null {
    const [oldest] = log.transactions?.open ?? []
    // The transactions of a copy have their coordinators in another cluster.
    if (oldest === undefined || log.config.isCopy) return null
    if (isHiddenProducer(log, oldest.producerId)) return null
    const { nodeId, image } = this.#options
    const { topic, topicId, partition } = log.identity
    if (partitionOf(image.topics.byId(topicId), partition)?.leader !== nodeId) return null
    const { producerId, epoch: producerEpoch, firstOffset: startOffset } = oldest
    return {
      log,
      topic,
      partition,
      producerId,
      producerEpoch,
      startOffset,
      sinceMs: nowMs,
      lookUpAtMs: nowMs + SCAN_MS_MIN,
      owner: undefined,
    }
  }

  async #findOwners(transactions: readonly OpenTransaction[]): Promise<void> {
    const { owners, log } = this.#options
    const found = await owners.of(transactions)
    for (const open of transactions) {
      const owner = found?.find((each) => isOwnerOf(open, each))
      const wasHanging = open.owner === null
      // A transaction that has ended meanwhile is unknown to the coordinators too.
      open.owner = found === null || !this.#isStillOpen(open) ? undefined : (owner ?? null)
      if (open.owner !== null || wasHanging) continue
      const { topic, partition, producerId, producerEpoch, startOffset } = open
      const command = `millrace transaction abort --topic ${topic}:${partition} --start-offset ${startOffset}`
      log.warn(
        { partition: `${topic}-${partition}`, producerId, producerEpoch, startOffset },
        `read_committed consumers wait for a transaction that no coordinator will end. This aborts it: ${command}`,
      )
    }
  }

  /** Only the leader can tell, since any other replica may lack the marker. */
  #isStillOpen(open: OpenTransaction): boolean {
    const oldest = open.log.isClosed ? null : this.#oldestOf(open.log, open.sinceMs)
    return oldest !== null && isSame(oldest, open)
  }
}

function isSame(a: OpenTransaction, b: OpenTransaction): boolean {
  return a.producerId === b.producerId && a.startOffset === b.startOffset
}
