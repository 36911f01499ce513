// Gathers logs into sync rounds. It serves batches that are *written once*: they go straight to their segment and are
// fsynced there, instead of being copied into the journal first. A sync round is a group of logs whose segment writes
// and fsyncs go to the disk together, so that they share its cache flush and the file system's commit. commits.ts adds
// the logs, and does the writes. A write of at least `largeOnceBytes` (limits.ts) is worth an fsync of its own, and
// does not come here.
//
// At most two rounds are in flight, each on a disk queue of its own (segment-syncs.ts). The second fills the page cache
// while the first is being fsynced, and then they take turns at the disk: see native/disk/disk_queue.cc.
//
// Beginning a round whenever a queue is free would be simpler. But a round's fsyncs cost about as much for few bytes as
// for many, so small rounds waste the disk. Two rules keep the rounds full:
//
// - While one round is in flight, a second begins only when it has nearly as many bytes.
// - When a round has just ended and none is in flight, the next takes all logs that were already waiting. The logs of
//   the ended round join it only until it has half of the logs of both groups. Their producers have just been
//   acknowledged and are about to send more, so those that wait for a later round bring more bytes. Evenly loaded
//   logs so settle into two groups of the same size, which alternate.
//
// A log with few bytes waits for the round in flight, however slow that is. If no round is in flight and none has just
// ended, the next tick begins one with all logs.
//
// Pure, and owned by the shard. It is generic in the log, so that its test needs no real one.
import { List } from '../../../base/lib/list.ts'

/**
 * A second round needs this share of the bytes of the one in flight, so that the two stay evenly matched. Rounds of
 * equal size, together with submitting a round's fsyncs at once, were measured to give 13 % more throughput for 12
 * partitions with batches of 16 KB. The margin below 1 was chosen, so that a slightly smaller round does not wait.
 */
const SECOND_ROUND_SHARE = 0.95

/** The rounds call the code that does the writes through this. */
export interface RoundWriter<Log> {
  waitingBytesOf(log: Log): number
  /**
   * Begins the log's write on the round's queue, which is 0 or 1. Returns false if the write cannot begin, as when the
   * log is closed, too many writes are in flight, or the journal is not done with the log's earlier batches. The rounds
   * forget the log in both cases, so the writer must add a refused log again, or give it up.
   *
   * A write that must first wait for a drain or for its file goes to the disk alone, but still counts in the round.
   */
  begin(log: Log, roundQueue: number): boolean
  /** Called after the last write of a round has begun. */
  onBegun(): void
}

export class SyncRounds<Log> {
  readonly #writer: RoundWriter<Log>
  /** The logs that wait for a round, oldest first. */
  #waitingLogs = new List<Log>()
  /** A round swaps this empty list with `#waitingLogs`, so that it can put logs back while it goes through them. */
  #spareList = new List<Log>()
  /** The number of writes in flight on each of the two queues. */
  readonly #writesInFlight = [0, 0]
  /** The size of the latest round on each of the two queues. */
  readonly #roundBytes = [0, 0]
  /** The number of writes that have ended since the last `run`. */
  #endedWriteCount = 0
  /** The number of logs that were waiting when the first of those writes ended. They lead `#waitingLogs`. */
  #earlierWaitingCount = 0

  constructor(writer: RoundWriter<Log>) {
    this.#writer = writer
  }

  get waitingCount(): number {
    return this.#waitingLogs.count
  }

  add(log: Log): void {
    this.#waitingLogs.push(log)
  }

  /** Called when a write of a round has ended, before its log is added again. */
  onDone(roundQueue: number): void {
    this.#writesInFlight[roundQueue]!--
    if (this.#endedWriteCount === 0) this.#earlierWaitingCount = this.#waitingLogs.count
    this.#endedWriteCount++
  }

  /** Begins a round if the rules allow one. Called once a tick. */
  run(): void {
    const endedWriteCount = this.#endedWriteCount
    this.#endedWriteCount = 0

    const waitingCount = this.#waitingLogs.count
    const roundQueue = this.#writesInFlight[0] === 0 ? 0 : 1
    const otherQueue = 1 - roundQueue
    const areBothQueuesBusy = this.#writesInFlight[roundQueue]! > 0
    if (waitingCount === 0 || areBothQueuesBusy) return

    const isRoundInFlight = this.#writesInFlight[otherQueue]! > 0
    if (isRoundInFlight) {
      const isLargeEnough = this.#waitingBytes() >= SECOND_ROUND_SHARE * this.#roundBytes[otherQueue]!
      if (isLargeEnough) this.#beginRound(roundQueue, waitingCount)
    } else if (endedWriteCount === 0) {
      this.#beginRound(roundQueue, waitingCount)
    } else {
      const halfOfBothGroups = Math.ceil((this.#earlierWaitingCount + endedWriteCount) / 2)
      this.#beginRound(roundQueue, Math.max(this.#earlierWaitingCount, halfOfBothGroups))
    }
  }

  #waitingBytes(): number {
    let bytes = 0
    for (let i = 0; i < this.#waitingLogs.count; i++) bytes += this.#writer.waitingBytesOf(this.#waitingLogs.at(i))
    return bytes
  }

  /** Begins the writes of up to `logCountMax` logs, oldest first. The others go on waiting. */
  #beginRound(roundQueue: number, logCountMax: number): void {
    const candidates = this.#waitingLogs
    this.#waitingLogs = this.#spareList
    this.#spareList = candidates

    this.#roundBytes[roundQueue] = 0
    for (let i = 0; i < candidates.count; i++) {
      const log = candidates.at(i)
      // The size is read first, because a write that begins takes the log's waiting batches.
      const bytes = this.#writer.waitingBytesOf(log)
      const isRoundFull = this.#writesInFlight[roundQueue] === logCountMax
      if (isRoundFull) {
        this.add(log)
        continue
      }

      const hasBegun = this.#writer.begin(log, roundQueue)
      if (hasBegun) {
        this.#writesInFlight[roundQueue]!++
        this.#roundBytes[roundQueue]! += bytes
      }
    }
    candidates.clear()

    this.#writer.onBegun()
  }
}
