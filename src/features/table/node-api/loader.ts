// Keeps a table's reader current. When one becomes outdated, another loads the topic anew, and the rows of the old one
// are shown meanwhile. All who need current rows wait here.
import { realClock } from '../../../base/lib/real-env.ts'
import { clearInterval, setInterval } from '../../../base/lib/timers.ts'
import type { KeyHash } from '../../../base/model/key-hashes.ts'
import { TopicNotFoundError } from '../../../client/log/errors.ts'
import { Failures } from '../../../client/routing/retries.ts'
import { partitionEnds } from '../admin/partition-ends.ts'
import { CurrentRules, type RulesSource } from './current-rules.ts'
import { TableError } from './errors.ts'
import { type Layout, lookUpLayout } from './layout.ts'
import { TableReader, type TableSetup } from './table-reader.ts'

/** Deadlines and new partitions are noticed at this interval. */
const TICK_MS = 100
/** A broker whose metadata lags may not know a topic for a moment. */
const MISSING_MS_MAX = 2000
/** After this many loads in a row that were slower than delete.retention.ms, another would not be faster. */
const SLOW_LOADS_MAX = 2

export interface LoaderOptions extends TableSetup, RulesSource {
  readonly partitioner: KeyHash | undefined
  readonly timeoutMs: number
  onChange(key: string): void
  awaitListeners(): Promise<void> | null
  /** This reader has loaded, and its rows are the table's from now on. */
  onShown(reader: TableReader): void
  onTick(nowMs: number): void
  onFailure(error: unknown): void
}

interface Wait {
  readonly isOver: (reader: TableReader) => boolean
  readonly deadlineMs: number
  readonly onEnd: (reader: TableReader | null) => void
}

export class Loader {
  /** It is null until the first reader has loaded. It may be outdated. */
  shown: TableReader | null = null
  readonly rules: CurrentRules
  /** The readers have been getting records for about this long. */
  readingMs = 0
  #outdatedBy = ''
  readonly #options: LoaderOptions
  readonly #closing = new AbortController()
  readonly #timer = setInterval(() => this.#tick(), TICK_MS)
  /** The newest reader, which may still be loading. */
  #reader: TableReader | null = null
  #waits: Wait[] = []
  #isWaking = false
  #tickMs = realClock.nowMs()
  #pausedMs = 0
  #progressMs = this.nowMs()
  #foundMs = realClock.nowMs()
  #slowLoadCount = 0
  #hasUnorderedPartitions = false
  #turn = 0

  constructor(options: LoaderOptions) {
    this.#options = options
    this.rules = new CurrentRules(options)
    this.#load()
  }

  /** It is null while the table loads, and while its topic seems to be deleted. */
  get current(): TableReader | null {
    return this.shown?.ended.aborted === false && !this.#options.leaders.isMissing ? this.shown : null
  }

  /** This says why `current` is null after the first load. */
  get reloadReason(): string {
    return this.#options.leaders.isMissing ? 'the brokers do not know its topic' : this.#outdatedBy
  }

  /** All deadlines of a table count by this clock. It stands still during a quota's pause. */
  nowMs(): number {
    return realClock.nowMs() - this.#pausedMs
  }

  /** This is the reason why no reader of this table can judge a put, or null. */
  get obstacle(): string | null {
    return this.#hasUnorderedPartitions ? 'it has got more partitions, and its keys have not moved with them' : null
  }

  /** Calls `onEnd` once, later: with the current reader when `isOver`, or with null at the deadline or the end. */
  when(isOver: Wait['isOver'], deadlineMs: number, onEnd: Wait['onEnd']): void {
    this.#waits.push({ isOver, deadlineMs, onEnd })
    this.#wakeSoon()
  }

  until(isOver: Wait['isOver'], deadlineMs: number): Promise<TableReader | null> {
    return new Promise((resolve) => this.when(isOver, deadlineMs, resolve))
  }

  close(): void {
    this.#closing.abort()
    clearInterval(this.#timer)
    this.#reader?.close()
    this.shown = null
    this.#reader = null
    this.#wakeSoon()
  }

  #load(): void {
    this.#beginReader().catch((error) => this.#closing.signal.aborted || this.#options.onFailure(error))
  }

  /** Only the first load gives up. Later ones outlast any outage. */
  async #beginReader(): Promise<void> {
    const { leaders, partitioner, onFailure } = this.#options
    const { signal } = this.#closing
    const timeoutMs = this.shown === null ? this.#options.timeoutMs : Number.POSITIVE_INFINITY
    const layout = await new Failures(leaders.topic, leaders.router.notify, timeoutMs).retry(signal, () =>
      leaders.router.atAny(this.#turn++, (broker) => lookUpLayout(broker, leaders, partitioner)),
    )
    if (this.shown === null) await this.rules.read()
    else this.#compare(this.shown.layout, layout)

    const { partitionCount, copyEnds } = layout
    const query = {
      partitions: Array.from({ length: partitionCount }, (_, i) => i),
      partitionCount: null,
      timeoutMs,
      signal,
    }
    const ends = await partitionEnds(leaders, query)
    for (const [partition, each] of ends)
      ends.set(partition, { ...each, end: Math.max(each.end, copyEnds[partition] ?? 0) })
    signal.throwIfAborted()

    const reader: TableReader = new TableReader({
      ...this.#options,
      layout,
      ends,
      isLastResort: this.#slowLoadCount >= SLOW_LOADS_MAX,
      rules: () => this.rules.last,
      onProgress: () => this.#onProgress(reader),
      onOutdated: (why) => this.#replace(reader, why),
      onFailure: (error) => reader.ended.aborted || onFailure(error),
    })
    this.#reader = reader
    this.#onProgress(reader)
  }

  #compare(before: Layout, now: Layout): void {
    if (now.topicId !== before.topicId) throw this.#recreated()
    if (now.partitionCount !== before.partitionCount && !now.formerCounts.includes(before.partitionCount))
      this.#hasUnorderedPartitions = true
  }

  #recreated(): Error {
    return new TopicNotFoundError(`${this.#options.leaders.topic} was deleted and created again`)
  }

  #replace(reader: TableReader, why: string): void {
    if (reader.ended.aborted) return
    const { leaders } = this.#options
    reader.close()
    this.#outdatedBy = why
    if (reader.isLoaded) this.#slowLoadCount = 0
    else if (reader.mayLackDeletions) this.#slowLoadCount++
    if (reader === this.shown) leaders.router.notify(`${leaders.topic}: the table loads anew: ${why}`)
    this.#load()
  }

  #onProgress(reader: TableReader): void {
    const nowMs = this.nowMs()
    this.readingMs += Math.min(TICK_MS, nowMs - this.#progressMs)
    this.#progressMs = nowMs
    if (reader !== this.shown && reader.isLoaded && !reader.ended.aborted) {
      this.shown = reader
      this.#options.onShown(reader)
    }
    if (reader === this.shown) this.#wakeSoon()
  }

  #tick(): void {
    const { leaders, onFailure, onTick } = this.#options
    const nowMs = realClock.nowMs()
    if (leaders.router.isPaused) this.#pausedMs += nowMs - this.#tickMs
    if (!leaders.isMissing) this.#foundMs = nowMs
    this.#tickMs = nowMs

    const reader = this.#reader?.ended.aborted === false ? this.#reader : null
    const failure = this.#failureOf(reader)
    if (failure !== null) {
      onFailure(failure)
      return
    }

    reader?.expireIds()
    if (reader !== null && leaders.partitionCount > reader.layout.partitionCount)
      this.#replace(reader, 'it has more partitions')
    this.rules.readIfDue().catch(onFailure)
    onTick(this.nowMs())
    this.#wakeSoon()
  }

  #failureOf(reader: TableReader | null): Error | null {
    const { leaders, timeoutMs } = this.#options
    const { topic } = leaders
    if (reader !== null && leaders.topicId !== reader.layout.topicId) return this.#recreated()
    if (this.#tickMs - this.#foundMs > MISSING_MS_MAX) return new TopicNotFoundError(`${topic} was deleted`)
    if (this.shown === null && this.nowMs() - this.#progressMs > timeoutMs)
      return new TableError(`${topic}: gave up loading after ${timeoutMs / 1000} s without a record`)
    return null
  }

  /** All partitions of a response are applied before the microtask runs, so they share one pass. */
  #wakeSoon(): void {
    if (this.#isWaking || this.#waits.length === 0) return
    this.#isWaking = true
    void Promise.resolve().then(this.#wake)
  }

  readonly #wake = (): void => {
    const waits = this.#waits
    const nowMs = this.#closing.signal.aborted ? Number.POSITIVE_INFINITY : this.nowMs()
    this.#isWaking = false
    this.#waits = []
    for (const wait of waits) {
      const reader = this.current
      if (reader !== null && wait.isOver(reader)) wait.onEnd(reader)
      else if (nowMs >= wait.deadlineMs) wait.onEnd(null)
      else this.#waits.push(wait)
    }
  }
}
