// Reads partitions up to their high watermarks, and passes on every batch: those of open and aborted transactions, and
// their markers too.
import { viewOf } from '../../../base/lib/view-of.ts'
import {
  batchBaseOffset,
  batchIsControl,
  batchIsTransactional,
  batchLastOffset,
  batchLeaderEpoch,
  batchProducerId,
  batchRecordCount,
} from '../../../base/wire/record-batch.ts'
import type { FetchBudget } from '../../../client/consumer/fetcher.ts'
import { Reading } from '../../../client/consumer/reading.ts'
import { isAbortMarker } from '../../../client/fetched-batches.ts'
import { forEachRecord } from '../../../client/log/log-batch.ts'
import type { LogRecord } from '../../../client/log/records.ts'
import type { TopicLeaders } from '../../../client/routing/topic-leaders.ts'

export interface KeyedRecord extends LogRecord {
  readonly key: Buffer
}

export interface FedBatch {
  readonly partition: number
  readonly nextOffset: number
  readonly leaderEpoch: number
  /** Offsets have no record, before the batch or within it. */
  readonly hasGap: boolean
  /** These share the memory of a whole response. Records without a key are left out. */
  readonly records: readonly KeyedRecord[]
  /** It is negative unless the batch belongs to a transaction. */
  readonly producerId: number
  /** It is null unless the batch is a marker. */
  readonly outcome: 'committed' | 'aborted' | null
}

export interface FeedOptions {
  readonly leaders: TopicLeaders
  readonly budget: FetchBudget
  /** The first offset of each partition to read. */
  readonly starts: ReadonlyMap<number, number>
  /** If this is given, a batch has only the records with this key. */
  readonly key?: Buffer
  /** The partition's next batch waits for the promise. */
  onBatch(batch: FedBatch): Promise<void> | undefined
  /** A partition was truncated, or its unread records were deleted. Without this, that is a notice. */
  readonly onJump?: (notice: string) => void
  /** The feed has ended by an error of the brokers, or of `onBatch`. */
  onFailure(error: unknown): void
}

/** The reading takes a whole batch for one record. */
interface WholeBatch {
  readonly offset: number
  readonly key: null
  readonly bytes: Uint8Array
}

export class Feed {
  readonly #options: FeedOptions
  readonly #reading: Reading<WholeBatch>
  readonly #positions: Map<number, number>
  #isClosed = false

  constructor(options: FeedOptions) {
    const { leaders, budget, starts, onJump } = options
    this.#options = options
    this.#positions = new Map(starts)
    this.#reading = new Reading<WholeBatch>({
      router: leaders.router,
      budget,
      start: 'beginning',
      isolation: 'read_uncommitted',
      hasMarkers: true,
      untilEnd: false,
      order: 'partition',
      concurrency: starts.size,
      handlerTimeoutMs: Number.POSITIVE_INFINITY,
      isBulk: false,
      onJump,
      decoderOf: () => (batches, bytes) => {
        batches.push({ offset: batchLastOffset(viewOf(bytes), 0), key: null, bytes })
      },
      handle: ({ task, partition }) => options.onBatch(this.#decode(partition.partition, task.records[task.index]!)),
      onError: (error) => Promise.reject(error),
    })
    this.#reading.stopped.addEventListener('abort', this.close)
    leaders.router.closed.addEventListener('abort', this.close)
    for (const [partition, offset] of starts)
      this.#reading.begin(this.#reading.add(leaders, partition), { seekTarget: { offset } })
  }

  /** No batch follows. It is safe to call this twice, and from any of the callbacks. */
  readonly close = (): void => {
    if (this.#isClosed) return
    this.#isClosed = true
    this.#options.leaders.router.closed.removeEventListener('abort', this.close)
    this.#reading.stop()
    try {
      this.#reading.end()
    } catch (error) {
      this.#options.onFailure(error)
    }
  }

  #decode(partition: number, { bytes }: WholeBatch): FedBatch {
    const view = viewOf(bytes)
    const position = this.#positions.get(partition)!
    const baseOffset = batchBaseOffset(view, 0)
    const nextOffset = batchLastOffset(view, 0) + 1
    const recordCount = batchRecordCount(view, 0)
    const isControl = batchIsControl(view, 0)
    this.#positions.set(partition, nextOffset)
    return {
      partition,
      nextOffset,
      leaderEpoch: batchLeaderEpoch(view, 0),
      hasGap: baseOffset > position || recordCount < nextOffset - baseOffset,
      records: isControl ? [] : this.#recordsOf(bytes, position),
      producerId: batchIsTransactional(view, 0) ? batchProducerId(view, 0) : -1,
      outcome: !isControl || recordCount === 0 ? null : isAbortMarker(bytes, view) ? 'aborted' : 'committed',
    }
  }

  #recordsOf(batch: Uint8Array, fromOffset: number): KeyedRecord[] {
    const wanted = this.#options.key
    const records: KeyedRecord[] = []
    if (wanted !== undefined && !Buffer.from(batch.buffer, batch.byteOffset, batch.length).includes(wanted))
      return records
    forEachRecord(batch, (offset, timestamp, key, value, headers) => {
      if (key !== null && offset >= fromOffset && (wanted === undefined || wanted.equals(key)))
        records.push({ offset, timestamp, key, value, headers })
    })
    return records
  }
}
