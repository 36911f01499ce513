// One request's share of a search: it takes turns among the partitions for a limited time, and merges their matches.
//
// A search with a filter has one fetch in flight, and rests after each. All searches of the thread add to the same
// rest, so together they take a bounded share of the brokers' time. A busy broker responds later, which makes the rest
// longer.
import { setTimeout as sleep } from 'node:timers/promises'
import { type Filter, PartitionReader, type StoredRecord } from './partition-reader.ts'
import type { Message } from './responses.ts'
import { messageFrom } from './shown.ts'
import type { BatchSource } from './stored-batches.ts'

const SEARCH_MS_MAX = 1000
/** Without a filter, this many partitions are fetched at a time. Each may return a whole batch, however long. */
const AT_ONCE = 8
/** A search rests this many times as long as it has worked. */
const REST_FACTOR = 2
const REST_MS_MAX = 50
/** A backward search with a filter first steps back this many offsets, and then as many as have about `STEP_BYTES`. */
const FIRST_STEP = 1000
const STEP_BYTES = 2 << 20
const STEP_BYTES_MAX = 16 << 20
const STEP_FACTOR_MAX = 8
const PROBLEMS_MAX = 5
const IN_LIST = { bytesMax: 400, headersMax: 8 }

/** The offsets of a partition from `from` up to, but not including, `to`. */
export interface Range extends BatchSource {
  readonly from: number
  readonly to: number
}

export interface SearchOptions {
  readonly filter: Filter | null
  readonly limit: number
  readonly isBackwards: boolean
}

export interface SearchResult {
  readonly messages: Message[]
  /** The unsearched part of each range, including the matches that were not returned. */
  readonly left: readonly Range[]
  readonly searched: number
  readonly problems: readonly string[]
}

let restEndMs = 0

export async function search(ranges: readonly Range[], options: SearchOptions): Promise<SearchResult> {
  const endMs = performance.now() + SEARCH_MS_MAX
  const scans = ranges.map((range) => new Scan(range, options))
  const waiting = [...scans]
  while (waiting.length > 0 && performance.now() < endMs) {
    const turn = waiting.splice(0, options.filter === null ? AT_ONCE : 1)
    await Promise.all(turn.map((scan) => scan.step()))
    waiting.push(...turn.filter((scan) => !scan.isDone))
  }
  return {
    messages: merged(scans, options),
    left: scans.map((scan) => scan.left()).filter(({ from, to }) => from < to),
    searched: scans.reduce((sum, { reader }) => sum + reader.searched, 0),
    problems: scans.flatMap(({ reader }) => reader.problems).slice(0, PROBLEMS_MAX),
  }
}

/** The search of one partition. Every step makes its range shorter. */
class Scan {
  readonly reader: PartitionReader
  /** The matches that have not been returned yet, in search order. There are `limit` at most. */
  readonly found: Message[] = []
  readonly #range: BatchSource & { from: number; to: number }
  readonly #options: SearchOptions
  #stepBack: number

  constructor(range: Range, options: SearchOptions) {
    this.reader = new PartitionReader(range, options.filter)
    this.#range = { ...range }
    this.#options = options
    this.#stepBack = options.filter === null ? options.limit : FIRST_STEP
  }

  get isDone(): boolean {
    return this.#range.from >= this.#range.to || this.found.length >= this.#options.limit
  }

  async step(): Promise<void> {
    const range = this.#range
    if (this.#options.isBackwards) while (!(await this.#readBack()));
    else {
      const add = (record: StoredRecord) => this.found.push(messageFrom(record, IN_LIST)) < this.#options.limit
      range.from = await this.#read(range.from, add)
    }
  }

  left(): Range {
    const [unseen] = this.found
    if (unseen === undefined) return this.#range
    return { ...this.#range, ...(this.#options.isBackwards ? { to: unseen.offset + 1 } : { from: unseen.offset }) }
  }

  /**
   * Reads the last offsets of the range forwards. Resolves to false if they have too many bytes, and the step is now
   * shorter.
   */
  async #readBack(): Promise<boolean> {
    const { reader, found } = this
    const range = this.#range
    const first = Math.max(range.from, range.to - this.#stepBack)
    const offsets = range.to - first
    const room = this.#options.limit - found.length
    const newest: Message[] = []
    const add = (record: StoredRecord) => {
      if (newest.push(messageFrom(record, IN_LIST)) > room) newest.shift()
      return true
    }
    const before = reader.bytes
    for (let at = first; at < range.to; at = await this.#read(at, add)) {
      if (reader.bytes - before < STEP_BYTES_MAX) continue
      this.#stepBack = Math.ceil(offsets / STEP_FACTOR_MAX)
      return false
    }
    range.to = newest.length === room ? newest[0]!.offset : first
    found.push(...newest.reverse())
    // The step never shrinks here, because a batch of any size is read whole.
    const factor = Math.min(STEP_FACTOR_MAX, Math.max(1, STEP_BYTES / (reader.bytes - before)))
    this.#stepBack = Math.ceil(offsets * factor)
    return true
  }

  async #read(from: number, visit: (record: StoredRecord) => boolean): Promise<number> {
    const startMs = performance.now()
    const next = await this.reader.read(from, this.#range.to, visit)
    if (this.#options.filter !== null) {
      const nowMs = performance.now()
      restEndMs = Math.max(restEndMs, nowMs) + Math.min(REST_MS_MAX, REST_FACTOR * (nowMs - startMs))
      await sleep(restEndMs - nowMs)
    }
    return next
  }
}

/** Merges the matches by timestamp, keeping each partition's order. It removes them from `found`. */
function merged(scans: readonly Scan[], { isBackwards, limit }: SearchOptions): Message[] {
  const sign = isBackwards ? -1 : 1
  const timeOf = ({ found }: Scan) => found[0]!.timestampMs ?? -1
  const messages: Message[] = []
  while (messages.length < limit) {
    let first: Scan | null = null
    for (const scan of scans) {
      if (scan.found.length === 0) continue
      if (first === null || sign * (timeOf(scan) - timeOf(first)) < 0) first = scan
    }
    if (first === null) break
    messages.push(first.found.shift()!)
  }
  return messages
}
