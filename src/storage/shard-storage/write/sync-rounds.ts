// Gathers the logs that are written once into rounds, whose writes and fsyncs go to the disk together.
//
// Pure. A round costs as much for a log with one batch as for a log with many, so two rules keep rounds full:
//
// - While a round is in flight, a second one begins only when it is nearly as large. It then fills the page cache
//   during the fsyncs of the first: see native/disk/disk_queue.cc. Each of the two has its own thread, its lane.
// - A log of the last round sits the next one out if that would have more than half of all logs. Its producer has just
//   been acknowledged, and is about to send more.
import { List } from '../../../base/lib/list.ts'

/** A second round needs this share of the bytes of the one in flight, so that the two stay evenly matched. */
const SECOND_ROUND_SHARE = 0.95

export interface RoundMembers<Log> {
  waitingBytesOf(log: Log): number
  /** Returns whether it has begun the log's write. Rounds in flight differ in their `lane`, which is 0 or 1. */
  begin(log: Log, lane: number): boolean
  /** Called after the last write of a round has begun. */
  onBegun(): void
}

export class SyncRounds<Log> {
  readonly #members: RoundMembers<Log>
  /** The logs that wait for a round, oldest first. */
  #waiting = new List<Log>()
  #spare = new List<Log>()
  /** The number of writes in flight in each lane. */
  readonly #writeCounts = [0, 0]
  /** The size of each lane's latest round. */
  readonly #roundBytes = [0, 0]
  /** The number of writes that were done since the last `run`. */
  #doneCount = 0
  /** The number of logs that were waiting before the first of those writes was done. */
  #restedCount = 0

  constructor(members: RoundMembers<Log>) {
    this.#members = members
  }

  get waitingCount(): number {
    return this.#waiting.count
  }

  add(log: Log): void {
    this.#waiting.push(log)
  }

  /** Called for each write of a round, before its log is added again. */
  onDone(lane: number): void {
    this.#writeCounts[lane]!--
    if (this.#doneCount++ === 0) this.#restedCount = this.#waiting.count
  }

  /** Called once a tick. */
  run(): void {
    const doneCount = this.#doneCount
    const { count } = this.#waiting
    this.#doneCount = 0
    const lane = this.#writeCounts[0] === 0 ? 0 : 1
    const otherLane = 1 - lane
    if (count === 0 || this.#writeCounts[lane]! > 0) return

    if (this.#writeCounts[otherLane]! > 0) {
      if (this.#waitingBytes() >= SECOND_ROUND_SHARE * this.#roundBytes[otherLane]!) this.#begin(lane, count)
    } else if (doneCount === 0) {
      this.#begin(lane, count)
    } else {
      const halfOfAll = Math.ceil((this.#restedCount + doneCount) / 2)
      this.#begin(lane, Math.max(this.#restedCount, halfOfAll))
    }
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
    this.#roundBytes[lane] = 0
    for (let i = 0; i < waiting.count; i++) {
      const log = waiting.at(i)
      const bytes = this.#members.waitingBytesOf(log)
      if (this.#writeCounts[lane] === countMax) this.add(log)
      else if (this.#members.begin(log, lane)) {
        this.#writeCounts[lane]!++
        this.#roundBytes[lane]! += bytes
      }
    }
    waiting.clear()
    this.#members.onBegun()
  }
}
