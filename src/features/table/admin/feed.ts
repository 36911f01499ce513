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
import type { LogRecord } from '../../../client/log/records.ts'
import { RecordReader } from '../../../client/record-reader.ts'
import type { TopicLeaders } from '../../../client/routing/topic-leaders.ts'

export interface KeyedRecord extends LogRecord {
  readonly key: Buffer
}

/** A large batch is fed as several. */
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

/**
 * A batch may have 100,000 records. While V8 marks a large heap, it charges each allocation, and then even a few
 * thousand records hold up the event loop for over 100 ms.
 */
const PART_RECORDS = 256

/** The reading takes each part of a batch for one record, and gives the event loop its turns between them. */
interface BatchPart {
  readonly offset: number
  readonly key: null
  readonly isLast: boolean
  /** The parts of a batch share this. */
  readonly batch: { readonly bytes: Uint8Array; reader?: RecordReader }
}

export class Feed {
  readonly #options: FeedOptions
  readonly #reading: Reading<BatchPart>
  readonly #positions: Map<number, number>
  #isClosed = false

  constructor(options: FeedOptions) {
    const { leaders, budget, starts, onJump } = options
    this.#options = options
    this.#positions = new Map(starts)
    this.#reading = new Reading<BatchPart>({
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
      decoderOf: () => (parts, bytes) => this.#divide(bytes, parts),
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

  /** The search for one key allocates little, so it takes a batch whole. */
  #divide(bytes: Uint8Array, parts: BatchPart[]): void {
    const view = viewOf(bytes)
    const batch = { bytes }
    const lastOffset = batchLastOffset(view, 0)
    // A header may claim more records than its batch has bytes.
    const recordCount = this.#options.key === undefined ? Math.min(batchRecordCount(view, 0), bytes.length) : 0
    for (let offset = lastOffset - recordCount + PART_RECORDS; offset < lastOffset; offset += PART_RECORDS)
      parts.push({ offset, key: null, isLast: false, batch })
    parts.push({ offset: lastOffset, key: null, isLast: true, batch })
  }

  #decode(partition: number, part: BatchPart): FedBatch {
    const { bytes, reader } = part.batch
    const view = viewOf(bytes)
    const position = this.#positions.get(partition)!
    const baseOffset = batchBaseOffset(view, 0)
    const endOffset = batchLastOffset(view, 0) + 1
    const recordCount = batchRecordCount(view, 0)
    const isControl = batchIsControl(view, 0)
    const records = isControl ? [] : this.#recordsOf(part, position)
    const nextOffset = part.isLast ? endOffset : (records.at(-1)?.offset ?? position - 1) + 1
    this.#positions.set(partition, nextOffset)
    return {
      partition,
      nextOffset,
      leaderEpoch: batchLeaderEpoch(view, 0),
      hasGap: reader === undefined && (baseOffset > position || recordCount < endOffset - baseOffset),
      records,
      producerId: batchIsTransactional(view, 0) ? batchProducerId(view, 0) : -1,
      outcome: !isControl || recordCount === 0 ? null : isAbortMarker(bytes, view) ? 'aborted' : 'committed',
    }
  }

  #recordsOf({ batch, isLast }: BatchPart, fromOffset: number): KeyedRecord[] {
    const { bytes } = batch
    const wanted = this.#options.key
    const records: KeyedRecord[] = []
    if (wanted !== undefined && !Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length).includes(wanted))
      return records
    batch.reader ??= new RecordReader(bytes)
    for (let count = 0; (isLast || count < PART_RECORDS) && batch.reader.next(); count++) {
      const { offset, timestampMs: timestamp, key, value, headers } = batch.reader
      if (key !== null && offset >= fromOffset && (wanted === undefined || wanted.equals(key)))
        records.push({ offset, timestamp, key, value, headers })
    }
    return records
  }
}
