// The log lines of one process on their way to a partition. They wait in the client's memory until they are stored.
//
// Pino does not slow a program down for its transport: it keeps in its own memory whatever is not taken. So while the
// memory is full and nothing is stored, new lines are dropped. Otherwise a full disk would take the process with it.
//
// Invariant: each line is stored, or is counted in a notice on standard error. A process that exits gets no event any
// more, so nothing else would reach anybody.
import { realClock } from '../../base/lib/real-env.ts'
import { within } from '../../base/lib/within.ts'
import { EngineError, unstoredInWords, withUnstored } from '../../client/log/errors.ts'
import { writeNotice } from '../../client/producer/exit-notice.ts'
import type { Log } from '../node-api/log.ts'
import type { Topic } from '../node-api/topic.ts'

/** A part's other fields take less than this, and JSON takes at most six bytes for a character. */
const PART_OVERHEAD_BYTES = 200
const ESCAPED_BYTES_MAX = 6
/** While lines come, the queue looks this often whether any have been refused. */
const CHECK_MS = 10_000
/**
 * Lines are dropped after the memory has been full for this long without an acknowledgement. That leaves another
 * process time to take the directory over, and is half of the ten seconds that pino waits for a transport at an exit.
 */
const STALL_MS = 5000

export class LineQueue {
  readonly #log: Log
  readonly #topic: Topic
  readonly #partition: number
  readonly #lineBytesMax: number
  /** The first failure that the program has only had a notice of. Its next flush gets it. */
  #failure: Error | null = null
  #checkMs = 0
  #longLineCount = 0
  /** The lines of the present chunk that wait for room. */
  #waitingCount = 0
  /** The lines that were dropped since one was last taken. While there are any, no line waits for room. */
  #droppedCount = 0
  /** The value of `#settledCount` when the dropping began. It goes on until that has changed. */
  #stalledAtCount = 0

  constructor(log: Log, topic: Topic, partition: number, lineBytesMax: number) {
    this.#log = log
    this.#topic = topic
    this.#partition = partition
    this.#lineBytesMax = lineBytesMax
  }

  /** Resolves when each line is taken or dropped. */
  async add(given: readonly string[]): Promise<void> {
    const lines = given.every(this.#fits)
      ? given
      : given.flatMap((line) => (this.#fits(line) ? line : this.#partsOf(line)))
    this.#waitingCount = lines.length
    for (const line of lines) {
      while (line !== '' && !this.#take(line)) {
        if (this.#droppedCount === 0 && (await this.#makesProgress())) continue
        this.#drop()
        break
      }
      this.#waitingCount--
    }
    if (realClock.nowMs() >= this.#checkMs) void this.#check()
  }

  /** Resolves when all earlier lines are stored. Rejects if one was lost since the last call. */
  async store(): Promise<void> {
    await this.#check()
    if (this.#droppedCount > 0 && this.#closeGap()) await this.#check()
    const failure = this.#failure
    this.#failure = null
    if (failure !== null) throw failure
  }

  /** Tells of the lines that are not stored, if there are any. */
  tellUnstored(): void {
    const count = this.#topic.pendingCount + this.#waitingCount + this.#droppedCount
    if (count > 0) writeNotice(`${this.#topic.name}: the transport is ending, and at least ${unstoredInWords(count)}`)
  }

  get #settledCount(): number {
    const { acknowledged, failed } = this.#log.stats()
    return acknowledged + failed
  }

  /** Waits for room. Resolves to false if it has got none, and no line has left the memory meanwhile. */
  async #makesProgress(): Promise<boolean> {
    const countBefore = this.#settledCount
    const hasRoom = await within(
      STALL_MS,
      this.#log.ready().then(() => true),
      { keepsAlive: true },
    )
    return hasRoom || this.#settledCount > countBefore
  }

  #drop(): void {
    if (this.#droppedCount++ > 0) return
    this.#stalledAtCount = this.#settledCount
    writeNotice(`${this.#topic.name}: lines are dropped from now on: the memory for them is full, and none is stored`)
  }

  /** Puts a record in the place of the dropped lines. Returns false if there is still no room. */
  #closeGap(): boolean {
    if (this.#settledCount === this.#stalledAtCount) return false
    const lostCount = this.#droppedCount
    const msg = `${lostCount} lines are lost: they were dropped while none could be stored`
    // Readers of pino's lines expect a level and a time. Level 50 is `error`.
    const value = JSON.stringify({ level: 50, time: Math.floor(realClock.wallMs()), pid: process.pid, lostCount, msg })
    if (!this.#topic.append(this.#partition, { value })) return false
    this.#droppedCount = 0
    this.#failure ??= withUnstored(new EngineError('lines were dropped while none could be stored'), lostCount)
    writeNotice(`${this.#topic.name}: ${msg}`)
    return true
  }

  /** Returns false if there is no room. */
  #take(value: string): boolean {
    if (this.#droppedCount > 0 && !this.#closeGap()) return false
    return this.#topic.append(this.#partition, { value })
  }

  readonly #fits = (line: string): boolean =>
    line.length * 3 <= this.#lineBytesMax || Buffer.byteLength(line) <= this.#lineBytesMax

  /** Each part is JSON, as readers of pino's lines expect. Other processes' lines may come between them. */
  #partsOf(line: string): string[] {
    const length = Math.max(1, Math.floor((this.#lineBytesMax - PART_OVERHEAD_BYTES) / ESCAPED_BYTES_MAX))
    const parts = Math.ceil(line.length / length)
    const longLine = `${process.pid}-${++this.#longLineCount}`
    const msg = 'a part of a line that is longer than the topic takes'
    return Array.from({ length: parts }, (_, i) =>
      JSON.stringify({ msg, longLine, part: i + 1, parts, text: line.slice(i * length, (i + 1) * length) }),
    )
  }

  async #check(): Promise<void> {
    this.#checkMs = realClock.nowMs() + CHECK_MS
    await this.#topic.flush().catch((error: EngineError) => {
      this.#failure ??= error
      writeNotice(`lines are lost: ${error.message}`)
    })
  }
}
