// The partition's log, which grows, is compacted, and loses its beginning. All of it is committed.
import type { OffsetRange, RecordFacts } from '../../../src/groups/share/contract.ts'
import type { Stage } from './stage.ts'

export interface LogRecord {
  readonly offset: number
  /** It is NaN for a null key. */
  readonly key: number
  readonly dueMs: number
  /** The group must not get it. */
  readonly isAborted: boolean
  isGone: boolean
}

export interface Batch extends OffsetRange {
  readonly isAborted: boolean
}

export class Log implements RecordFacts {
  /** It has every record that was ever appended. */
  readonly records = new Map<number, LogRecord>()
  readonly firstOffset: number
  start: number
  end: number
  #batches: Batch[] = []
  readonly #stage: Stage
  readonly #keyCount: number

  constructor(stage: Stage) {
    this.#stage = stage
    this.#keyCount = stage.random.oneOf([3, 20, 100])
    this.firstOffset = stage.random.oneOf([0, 50, 2 ** 32 - 70])
    this.start = this.firstOffset
    this.end = this.firstOffset
  }

  /** Now and then thousands of offsets come before the batch, which compaction has removed already. */
  append(): void {
    const { random, settings, isReadCommitted, nowMs } = this.#stage
    if (random.chance(25)) this.end += 5000
    const isAborted = isReadCommitted && random.chance(6)
    const firstOffset = this.end
    for (let left = 1 + random.below(random.chance(12) ? 80 : 8); left > 0; left--) {
      const key = settings.isOrderedByKey && !random.chance(8) ? random.below(this.#keyCount) : Number.NaN
      const dueMs = settings.delayMsMax > 0 && random.chance(5) ? nowMs + random.below(settings.delayMsMax) : 0
      this.records.set(this.end, { offset: this.end++, key, dueMs, isAborted, isGone: false })
    }
    this.#batches.push({ firstOffset, lastOffset: this.end - 1, isAborted })
  }

  /** Removes a batch other than the last, or some of its records. */
  compact(): void {
    const { random } = this.#stage
    if (this.#batches.length < 2) return
    const at = this.#batches.length - 2 - random.below(Math.min(6, this.#batches.length - 1))
    const isWhole = random.chance(2)
    for (const record of this.within(this.#batches[at]!)) record.isGone ||= isWhole || random.chance(2)
    if (isWhole) this.#batches.splice(at, 1)
  }

  deleteRecords(): void {
    this.start = Math.max(this.start, this.end - this.#stage.random.below(40))
    for (const record of this.records.values()) record.isGone ||= record.offset < this.start
    this.#batches = this.#batches.filter(({ lastOffset }) => lastOffset >= this.start)
  }

  batchAt(offset: number): Batch | undefined {
    return this.#batches.find(({ lastOffset }) => lastOffset >= offset)
  }

  keptIn(batch: Batch): Set<number> {
    return new Set(this.within(batch).flatMap(({ offset, isGone }) => (isGone ? [] : offset)))
  }

  within({ firstOffset, lastOffset }: OffsetRange): LogRecord[] {
    const count = lastOffset - firstOffset + 1
    if (count > this.records.size)
      return [...this.records.values()].filter(({ offset }) => offset >= firstOffset && offset <= lastOffset)
    const records: LogRecord[] = []
    for (let offset = firstOffset; offset <= lastOffset; offset++)
      if (this.records.has(offset)) records.push(this.records.get(offset)!)
    return records
  }

  keyOf(offset: number): number {
    const { isGone, key } = this.records.get(offset)!
    return isGone ? Number.NaN : key
  }

  dueMsOf(offset: number): number {
    const { isGone, dueMs } = this.records.get(offset)!
    return isGone ? 0 : dueMs
  }
}
