// Gathers the direct logs whose writes and fsyncs go to the disk together: group commit across segments.
//
// Pure. A round costs as much for a log with one batch as for a log with many, so two rules keep rounds full:
//
// - While a round is in flight, a second one begins only when it is nearly as large. It then fills the page cache
//   during the fsyncs of the first: see native/disk/disk_queue.cc.
// - A log of the last round sits the next one out if that would have more than half of all logs. Its producer has just
//   been acknowledged, and is about to send more.
import { List } from '../../lib/list.ts'

/** A second round needs this share of the bytes of the one in flight. */
const SECOND_ROUND_SHARE = 0.95

export interface RoundMembers<Log> {
  waitingBytesOf(log: Log): number
  /** Returns whether it has submitted the log's write. Rounds in flight differ in their `lane`, which is 0 or 1. */
  begin(log: Log, lane: number): boolean
  /** Called after the last write of a round is submitted. */
  onBegun(): void
}

export class SyncRounds<Log> {
  readonly #members: RoundMembers<Log>
  /** The logs that wait for a round, oldest first. */
  #waiting = new List<Log>()
  #spare = new List<Log>()
  /** The writes in flight in each lane, and the bytes of its round. */
  readonly #counts = [0, 0]
  readonly #bytes = [0, 0]
  /** The writes that were done since the last `run`, and the logs that waited before the first of them. */
  #doneCount = 0
  #restedCount = 0

  constructor(members: RoundMembers<Log>) {
    this.#members = members
  }

  add(log: Log): void {
    this.#waiting.push(log)
  }

  /** Called for each write of a round, before its log is added again. */
  onDone(lane: number): void {
    this.#counts[lane]!--
    if (this.#doneCount++ === 0) this.#restedCount = this.#waiting.count
  }

  /** Called once a tick. */
  run(): void {
    const doneCount = this.#doneCount
    const { count } = this.#waiting
    this.#doneCount = 0
    const lane = this.#counts[0] === 0 ? 0 : 1
    if (count === 0 || this.#counts[lane]! > 0) return
    if (this.#counts[1 - lane]! > 0) {
      if (this.#waitingBytes() >= SECOND_ROUND_SHARE * this.#bytes[1 - lane]!) this.#begin(lane, count)
    } else if (doneCount === 0) this.#begin(lane, count)
    else this.#begin(lane, Math.max(this.#restedCount, (this.#restedCount + doneCount + 1) >> 1))
  }

  #waitingBytes(): number {
    let bytes = 0
    for (let i = 0; i < this.#waiting.count; i++) bytes += this.#members.waitingBytesOf(this.#waiting.at(i))
    return bytes
  }

  #begin(lane: number, countMax: number): void {
    const waiting = this.#waiting
    this.#waiting = this.#spare
    this.#spare = waiting
    this.#bytes[lane] = 0
    for (let i = 0; i < waiting.count; i++) {
      const log = waiting.at(i)
      if (this.#counts[lane] === countMax) this.add(log)
      else if (this.#members.begin(log, lane)) {
        this.#counts[lane]!++
        this.#bytes[lane]! += this.#members.waitingBytesOf(log)
      }
    }
    waiting.clear()
    this.#members.onBegun()
  }
}
