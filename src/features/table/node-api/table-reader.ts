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
import { stepsSince } from '../admin/expiry.ts'
import { type FedBatch, Feed, type KeyedRecord } from '../admin/feed.ts'
import type { LeaderClock, PartitionEnd } from '../admin/partition-ends.ts'
import { DRIFT_MS_MAX, markOf } from '../model/leader-facts.ts'
import { TableError } from './errors.ts'
import { bytesOfName, idOf, shownKey } from './keys.ts'
import { hashedKey, type Layout } from './layout.ts'
import { readerBytesMax } from './memory.ts'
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
  readonly ends: ReadonlyMap<number, PartitionEnd>
  /** A reader that may have missed deletions goes on all the same, and the table takes no put. */
  readonly isLastResort: boolean
  rules(): TopicRules
  /** A position has moved. */
  onProgress(): void
  /** This is called only after the reader has loaded. */
  onChange(key: string): void
  /** The next batch waits for the promise, if there is one. */
  awaitListeners(): Promise<void> | null
  onOutdated(why: string): void
  onFailure(error: unknown): void
}

/** The monotonic clock misses a suspension, and the wall clock may be set back. So an age is the greater by either. */
export class Moment {
  readonly #nowMs = realClock.nowMs()
  readonly #wallMs = realClock.wallMs()

  get ageMs(): number {
    return Math.max(realClock.nowMs() - this.#nowMs, realClock.wallMs() - this.#wallMs)
  }
}

export class PartitionState {
  /** The leader has said this before the reader began. */
  readonly first: PartitionEnd
  /** This is the first end that came with the leader's present steps. The clock is from after those. */
  stepped: PartitionEnd
  clock: LeaderClock
  position: number
  lastEpoch = NO_EPOCH
  /** Any deletion that the reader lacks has come after this. */
  completeAt = new Moment()
  readonly committed = new CommittedRecords()

  constructor(first: PartitionEnd) {
    this.first = first
    this.stepped = first
    this.clock = first.clock
    this.position = first.start
  }

  get stepMark(): number {
    return stepMarkOf(this.stepped)
  }
}

/** A `reduce` that fails for every key must not fill the program's log. */
const REDUCE_NOTICES_MAX = 10
/** Puts slow down to the pace of the ids that a table reads. One writer that does not must not stop them for longer. */
const ID_PAUSE_MS_MAX = 60_000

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
  #reduceFailureCount = 0
  #idsPausedUntilMs = 0
  #idsLackUntilMs = 0
  readonly #readerBytesMax: number

  /** Throws if the topic has lost its first records. */
  constructor(options: ReaderOptions) {
    const { leaders, budget, layout, ends, values, reduce, idWindowMs, onFailure } = options
    const starts = new Map(Array.from(ends, ([partition, { start }]) => [partition, start]))
    this.#options = options
    this.#topic = leaders.topic
    this.layout = layout
    this.#readerBytesMax = readerBytesMax(options.bytesMax)
    this.rows = new Rows({
      topic: leaders.topic,
      values,
      reduce,
      nowMsOf: (partition) => this.partitions[partition]!.clock.nowMs(),
      endOf: (partition) => this.partitions[partition]!.stepped,
      onReduceFailure: ({ message }) =>
        this.#reduceFailureCount++ < REDUCE_NOTICES_MAX && leaders.router.notify(message),
    })
    this.ids = new RecentIds(idWindowMs)
    this.partitions = Array.from({ length: layout.partitionCount }, (_, each) => new PartitionState(ends.get(each)!))
    this.#unloaded = new Map(
      [...ends].flatMap(([partition, { start, end }]) => (end > start ? [[partition, end]] : [])),
    )
    for (const [partition, start] of starts) if (start > 0) this.#requireNoLoss(partition, start)
    this.#tellOfLoss()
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

  /** This is the reason why the reader cannot judge a put with an id, or null. */
  get idObstacle(): string | null {
    if (realClock.nowMs() >= this.#idsLackUntilMs) return null
    return "the ids of idWindowMs do not fit this process's heap. Raise Node's --max-old-space-size"
  }

  /**
   * Ids may fill what the rows leave of `bytesMax` at any pace. Beyond that they come no faster than `bytesMax` of them
   * leave their window, so they take at most twice that.
   */
  get takesIds(): boolean {
    return realClock.nowMs() >= this.#idsPausedUntilMs && this.ids.bytes < 2 * this.#options.bytesMax
  }

  /** The reader becomes outdated if the log no longer has what it has read, or if its rows' deadlines are wrong. */
  learn(partition: number, end: PartitionEnd): void {
    const { start, lossMs, clock } = end
    const state = this.partitions[partition]!
    const reckonedMs = state.clock.nowMs()
    if (stepMarkOf(end) !== state.stepMark) {
      // The rows are shown until the next reader has loaded, so they keep the clock that fits their deadlines.
      if (this.rows.hasOtherDeadlines(partition, end)) {
        this.#options.onOutdated(`the clock of partition ${partition}'s leader has jumped`)
        return
      }
      state.stepped = end
      state.clock = clock
    }
    state.clock = state.clock.combinedWith(clock)
    const latestMs = state.clock.nowMs() + DRIFT_MS_MAX
    if (reckonedMs > latestMs && this.rows.hasExpiredEarly(partition, latestMs))
      this.#options.onOutdated(`the clock of partition ${partition}'s leader has gone back`)
    else if (lossMs > state.first.lossMs) this.#options.onOutdated(`partition ${partition} has lost records`)
    else if (start > state.first.start) this.#options.onOutdated(`partition ${partition} begins at offset ${start} now`)
  }

  expireIds(): void {
    this.ids.expire(realClock.nowMs())
  }

  close(): void {
    this.#ending.abort()
    this.#feed.close()
  }

  /** The schemas come first, so that nothing is awaited between a change of the held keys and that of the rows. */
  readonly #onBatch = (batch: FedBatch): Promise<void> | undefined => {
    const preparing = this.#options.values.prepare(batch.records, this.ended)
    if (preparing !== null) return preparing.then(() => this.#takeOrFail(batch))
    return this.#takeOrFail(batch)
  }

  /** The rows may have a part of the batch after an error, so the table fails before anyone sees them. */
  #takeOrFail(batch: FedBatch): Promise<void> | undefined {
    try {
      this.#take(batch)
    } catch (error) {
      this.#options.onFailure(error)
    }
    return this.#options.awaitListeners() ?? undefined
  }

  #take(batch: FedBatch): void {
    const { partition, nextOffset } = batch
    const state = this.partitions[partition]!
    if (batch.hasGap) this.#onGap(partition, state, nextOffset)
    if (this.ended.aborted) return

    const nowMs = realClock.nowMs()
    const idBytes = this.ids.bytes
    this.#heldBytes -= state.committed.heldBytes
    for (const record of state.committed.add(batch)) this.#apply(partition, record, nowMs)
    this.#heldBytes += state.committed.heldBytes
    state.position = nextOffset
    state.lastEpoch = batch.leaderEpoch
    if (this.ids.bytes > idBytes && this.isLoaded) this.#paceIds(this.ids.bytes - idBytes)
    this.#requireRoom()

    if (nextOffset >= (this.#unloaded.get(partition) ?? Number.POSITIVE_INFINITY)) this.#onLoaded(partition)
    this.#options.onProgress()
  }

  #apply(partition: number, record: KeyedRecord, nowMs: number): void {
    const { layout, isLoaded } = this
    const hashed = hashedKey(layout, record.key)
    const isProper = hashed % layout.partitionCount === partition
    // The key's present partition has a copy of this record.
    if (!isProper && layout.formerCounts.some((count) => hashed % count === partition)) return

    const key = record.key.toString('latin1')
    const before = isLoaded ? this.rows.announced(key) : undefined
    if (isProper) this.rows.apply(key, record, partition)
    else this.rows.applyMisplaced(key, record, partition)

    const id = idOf(record)
    if (id !== null)
      this.ids.add(key, id.toString('latin1'), record.offset, nowMs - this.#ageMsOf(record, partition), nowMs)

    if (!isLoaded) return
    if (!isProper) this.#tellOfMisplaced(key, partition)
    if (this.rows.announced(key) !== before) this.#options.onChange(key)
  }

  /**
   * Ids count by this process's monotonic clock. A record that has come since the reader began counts from its arrival,
   * because its timestamp may be from after a step that the reader does not know of.
   */
  #ageMsOf(record: KeyedRecord, partition: number): number {
    const { first } = this.partitions[partition]!
    if (record.offset >= first.end) return 0
    return Math.max(0, first.clock.nowMs() - record.timestamp - stepsSince(record, first))
  }

  #paceIds(addedBytes: number): void {
    const { bytesMax } = this.#options
    if (this.rows.bytes + this.ids.bytes <= bytesMax) return
    const nowMs = realClock.nowMs()
    const untilMs = Math.max(nowMs, this.#idsPausedUntilMs) + (addedBytes / bytesMax) * this.ids.lifeMs
    this.#idsPausedUntilMs = Math.min(untilMs, nowMs + ID_PAUSE_MS_MAX)
  }

  /** A topic that needs all records refuses to load at its gap. In any other, only the leader knows of a loss. */
  #tellOfLoss(): void {
    const { acceptLoss, leaders } = this.#options
    const partition = this.partitions.findIndex(({ first }) => first.lossMs > 0)
    if (partition < 0 || acceptLoss || this.#needsAllRecords) return
    const when = new Date(this.partitions[partition]!.first.lossMs).toJSON()
    const problem = `${this.#topic}-${partition} has lost records, as was accepted at ${when}`
    leaders.router.notify(`${problem}, so a key may have an earlier row. The option acceptLoss ends this notice`)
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
    if (!isCompacted || state.completeAt.ageMs <= deleteRetentionMs || this.mayLackDeletions) return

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

  #requireRoom(): void {
    const fits = () => this.rows.bytes + this.ids.bytes + this.#heldBytes <= this.#readerBytesMax
    if (fits()) return
    this.expireIds()
    if (fits()) return
    // Only puts with ids need them, and a process with a larger heap may have written these.
    this.ids.forgetAll()
    this.#idsLackUntilMs = realClock.nowMs() + this.ids.lifeMs
    if (fits()) return
    const parts = `${this.rows.bytes} for rows, ${this.#heldBytes} for open transactions`
    const remedy = "Raise Node's --max-old-space-size, and bytesMax"
    throw new TableError(`${this.#topic}: the table needs more than ${this.#readerBytesMax} bytes: ${parts}. ${remedy}`)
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

function stepMarkOf({ steps }: PartitionEnd): number {
  return steps === null ? 0 : markOf(steps)
}
