// One reading of a table's topic from its start: the rows and ids that it has built, and how far it has come.
//
// Invariant: between two turns of the event loop, the rows have every record before a partition's position, but for the
// keys that are held. A reader that cannot stand by that becomes *outdated*, and the loader begins another.
import { realClock } from '../../../base/lib/real-env.ts'
import { NO_EPOCH } from '../../../base/model/ids.ts'
import { KEY_HASHES } from '../../../base/model/key-hashes.ts'
import type { FetchBudget } from '../../../client/consumer/fetcher.ts'
import type { TopicLeaders } from '../../../client/routing/topic-leaders.ts'
import { CommittedRecords } from '../admin/committed-records.ts'
import { type FedBatch, Feed, type KeyedRecord } from '../admin/feed.ts'
import { TableError } from './errors.ts'
import { bytesOfName, idOf, shownKey } from './keys.ts'
import { hashedKey, type Layout } from './layout.ts'
import { RecentIds } from './recent-ids.ts'
import { Rows } from './rows.ts'
import type { TableOptions } from './shapes.ts'
import type { TopicRules } from './topic-rules.ts'
import type { Values } from './values.ts'

/** All readers of a table have the same. */
export interface TableSetup {
  readonly leaders: TopicLeaders
  readonly budget: FetchBudget
  readonly values: Values
  readonly reduce: TableOptions<unknown, unknown>['reduce']
  readonly idWindowMs: number
  readonly bytesMax: number
  readonly acceptLoss: boolean
}

export interface ReaderOptions extends TableSetup {
  readonly layout: Layout
  /** By partition. The reader has loaded when it has come from the starts to the ends. */
  readonly starts: ReadonlyMap<number, number>
  readonly ends: ReadonlyMap<number, number>
  /** A reader that may have missed deletions goes on all the same, and the table takes no put. */
  readonly isLastResort: boolean
  rules(): TopicRules
  /** A position has moved. */
  onProgress(): void
  /** This is called only after the reader has loaded. */
  onChange(key: string): void
  onOutdated(why: string): void
  onFailure(error: unknown): void
}

export class PartitionState {
  position: number
  lastEpoch = NO_EPOCH
  /** Any deletion that the reader lacks has come after this wall-clock time. */
  completeAtMs = realClock.wallMs()
  readonly committed = new CommittedRecords()

  constructor(start: number) {
    this.position = start
  }
}

export class TableReader {
  readonly layout: Layout
  readonly rows: Rows
  readonly ids: RecentIds
  readonly partitions: readonly PartitionState[]
  readonly #ending = new AbortController()
  /** It is aborted when the reader is outdated, has failed, or is closed. */
  readonly ended: AbortSignal = this.#ending.signal
  /** It has found a gap, and has been away or loading for longer than tombstones are kept. */
  mayLackDeletions = false
  readonly #options: ReaderOptions
  readonly #topic: string
  readonly #feed: Feed
  /** The ends that the partitions have yet to reach. */
  readonly #unloaded: Map<number, number>
  #heldBytes = 0
  #hasToldOfMisplaced = false

  /** Throws if the topic has lost its first records. */
  constructor(options: ReaderOptions) {
    const { leaders, budget, layout, starts, ends, values, reduce, idWindowMs, onFailure } = options
    this.#options = options
    this.#topic = leaders.topic
    this.layout = layout
    this.rows = new Rows(leaders.topic, values, reduce)
    this.ids = new RecentIds(idWindowMs)
    this.partitions = Array.from({ length: layout.partitionCount }, (_, each) => new PartitionState(starts.get(each)!))
    this.#unloaded = new Map([...ends].filter(([partition, end]) => end > starts.get(partition)!))
    for (const [partition, start] of starts) if (start > 0) this.#requireNoLoss(partition, start)
    this.#feed = new Feed({ leaders, budget, starts, onBatch: this.#onBatch, onJump: options.onOutdated, onFailure })
  }

  get isLoaded(): boolean {
    return this.#unloaded.size === 0
  }

  /** This is the reason why the rows cannot judge a put, or null. */
  get obstacle(): string | null {
    if (this.mayLackDeletions) return 'loading it takes longer than delete.retention.ms, so deletions may be missed'
    const { misplaced } = this.rows
    return misplaced && this.#misplacedInWords(misplaced.key, misplaced.partition)
  }

  close(): void {
    this.#ending.abort()
    this.#feed.close()
  }

  /** The schemas come first, so that nothing is awaited between a change of the held keys and that of the rows. */
  readonly #onBatch = (batch: FedBatch): Promise<void> | undefined => {
    const preparing = this.#options.values.prepare(batch.records, this.ended)
    if (preparing !== null) return preparing.then(() => this.#takeOrFail(batch))
    this.#takeOrFail(batch)
    return undefined
  }

  /** The rows may have a part of the batch after an error, so the table fails before anyone sees them. */
  #takeOrFail(batch: FedBatch): void {
    try {
      this.#take(batch)
    } catch (error) {
      this.#options.onFailure(error)
    }
  }

  #take(batch: FedBatch): void {
    const { partition, nextOffset } = batch
    const state = this.partitions[partition]!
    if (batch.hasGap) this.#onGap(partition, state, nextOffset)
    if (this.ended.aborted) return

    const wallMs = realClock.wallMs()
    this.#heldBytes -= state.committed.heldBytes
    for (const record of state.committed.add(batch)) this.#apply(partition, record, wallMs)
    this.#heldBytes += state.committed.heldBytes
    state.position = nextOffset
    state.lastEpoch = batch.leaderEpoch
    this.#requireRoom(wallMs)

    if (nextOffset >= (this.#unloaded.get(partition) ?? Number.POSITIVE_INFINITY)) this.#onLoaded(partition)
    this.#options.onProgress()
  }

  #apply(partition: number, record: KeyedRecord, wallMs: number): void {
    const { layout, isLoaded } = this
    const hashed = hashedKey(layout, record.key)
    const isProper = hashed % layout.partitionCount === partition
    // The key's present partition has a copy of this record.
    if (!isProper && layout.formerCounts.some((count) => hashed % count === partition)) return

    const key = record.key.toString('latin1')
    const before = isLoaded ? this.rows.get(key) : undefined
    if (isProper) this.rows.apply(key, record)
    else this.rows.applyMisplaced(key, record, partition)

    const id = idOf(record)
    // A timestamp is from another clock, so it is used only where the time of the arrival is unknown.
    const storedMs = isLoaded ? wallMs : Math.min(wallMs, record.timestamp)
    if (id !== null) this.ids.add(key, id.toString('latin1'), record.offset, storedMs, wallMs)

    if (!isLoaded) return
    if (!isProper) this.#tellOfMisplaced(key, partition)
    if (this.rows.get(key) !== before) this.#options.onChange(key)
  }

  #onLoaded(partition: number): void {
    this.#unloaded.delete(partition)
    const misplaced = this.isLoaded ? this.rows.misplaced : null
    if (misplaced !== null) this.#tellOfMisplaced(misplaced.key, misplaced.partition)
  }

  /** The cleaner may have removed a tombstone there, for a row that this reader has. */
  #onGap(partition: number, state: PartitionState, nextOffset: number): void {
    const { isCompacted, deleteRetentionMs } = this.#options.rules()
    // The gap may be from a growth that this reader does not know of. If it is not, the next reader fails.
    if (this.isLoaded && this.#needsAllRecords) this.#options.onOutdated(`partition ${partition} lacks records`)
    else this.#requireNoLoss(partition, nextOffset)
    if (!isCompacted || realClock.wallMs() - state.completeAtMs <= deleteRetentionMs || this.mayLackDeletions) return

    this.mayLackDeletions = true
    if (this.#options.isLastResort) this.#options.leaders.router.notify(`${this.#topic}: ${this.obstacle}`)
    else this.#options.onOutdated('it has fallen behind by more than delete.retention.ms')
  }

  /** A gap then means a loss. After a growth it need not, since each partition lacks the keys of the others. */
  get #needsAllRecords(): boolean {
    const { isCompacted, expires } = this.#options.rules()
    return !isCompacted && !expires && !this.#options.acceptLoss && this.layout.formerCounts.length === 0
  }

  #requireNoLoss(partition: number, offset: number): void {
    if (!this.#needsAllRecords) return
    const problem = `${this.#topic}-${partition} lacks records before offset ${offset}, so its rows may be wrong`
    throw new TableError(`${problem}. The option acceptLoss opens the table all the same`)
  }

  #requireRoom(wallMs: number): void {
    const { bytesMax } = this.#options
    if (this.rows.bytes + this.ids.bytes + this.#heldBytes <= bytesMax) return
    this.ids.expire(wallMs)
    if (this.rows.bytes + this.ids.bytes + this.#heldBytes <= bytesMax) return
    const parts = `${this.rows.bytes} for rows, ${this.ids.bytes} for the ids of idWindowMs, ${this.#heldBytes} for open transactions`
    throw new TableError(`${this.#topic}: the table needs more than its bytesMax of ${bytesMax}: ${parts}`)
  }

  #tellOfMisplaced(key: string, partition: number): void {
    if (this.#hasToldOfMisplaced) return
    this.#hasToldOfMisplaced = true
    this.#options.leaders.router.notify(`${this.#topic}: ${this.#misplacedInWords(key, partition)}`)
  }

  #misplacedInWords(key: string, partition: number): string {
    const { layout } = this
    const partitionBy = (hash: Layout['hash']) =>
      hashedKey({ ...layout, hash }, bytesOfName(key)) % layout.partitionCount
    const fitting = KEY_HASHES.find((hash) => partitionBy(hash) === partition)
    const proper = partitionBy(layout.hash)
    const fact = `the key ${shownKey(key)} is in partition ${partition}, and ${layout.hash} puts it in ${proper}`
    const cause =
      fitting === undefined
        ? 'It was placed by hand, or before the topic got more partitions'
        : `Its producer may hash by ${fitting}, or the topic has got more partitions`
    const remedy = `First send to partition ${proper} what the key is to keep, and then a tombstone to partition ${partition}`
    return `${fact}. ${cause}. ${remedy}`
  }
}
