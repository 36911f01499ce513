// Lets those who ask for the end of a log wait until what it has is committed. Readers stop at the high watermark, which
// follows the sync; a producer with acks=1 is answered before that, and must find its own records all the same.
//
// Owner: the shard. A wait is for the end as it was when it began, so a steady producer does not prolong it. It ends after
// LIMITS.commitWaitMsMax at the latest, for a disk that is full syncs nothing. Other replicas are not waited for: a follower may be
// slow, and with Apache Kafka clients do not wait for it either.
import { LIMITS } from '../../config/limits.ts'
import { Deadlines, type Timed } from '../../lib/deadlines.ts'
import type { Clock } from '../../lib/env.ts'
import { GrowthWatcher } from '../../log/growth-watchers.ts'
import type { PartitionLog } from '../../log/partition-log.ts'
import { awaitsSync } from '../../log/read/commit-limit.ts'

export interface CommitWaitsOptions {
  clock: Clock
  /** Has a sync of the log begin, if it is one that lets more come first. */
  syncSoon: (log: PartitionLog) => void
  /** Has a tick run soon. */
  wake: () => void
}

export class CommitWaits {
  readonly #options: CommitWaitsOptions
  readonly #deadlines = new Deadlines<CommitWait>()

  constructor(options: CommitWaitsOptions) {
    this.#options = options
  }

  /**
   * Null if everything before `offset` is committed; else it resolves when that is so, or is not to be waited for any more.
   * The log may be closed then.
   */
  committed(log: PartitionLog, offset = log.endOffset): Promise<void> | null {
    if (isSettled(log, offset)) return null
    return new Promise((resolve) => {
      const { clock, syncSoon, wake } = this.#options
      const wait = new CommitWait(this, log, offset, resolve)
      wait.deadlineMs = clock.nowMs() + LIMITS.commitWaitMsMax
      this.#deadlines.add(wait)
      log.waits.consumers.add(wait)
      syncSoon(log)
      wake()
    })
  }

  /** Ends the waits whose time is up. Once a tick. */
  run(nowMs: number): void {
    for (let due = this.#deadlines.popDue(nowMs); due !== undefined; due = this.#deadlines.popDue(nowMs)) this.end(due)
  }

  /** When `run` must be called at the latest: Infinity for never. */
  nextDeadlineMs(): number {
    return this.#deadlines.nextMs()
  }

  end(wait: CommitWait): void {
    wait.leave()
    this.#deadlines.remove(wait)
    wait.resolve()
  }
}

class CommitWait extends GrowthWatcher implements Timed {
  readonly #owner: CommitWaits
  readonly #log: PartitionLog
  readonly #offset: number
  readonly resolve: () => void
  deadlineMs = 0
  heapIndex = -1

  constructor(owner: CommitWaits, log: PartitionLog, offset: number, resolve: () => void) {
    super()
    this.#owner = owner
    this.#log = log
    this.#offset = offset
    this.resolve = resolve
  }

  override onGrown(): void {
    if (isSettled(this.#log, this.#offset)) this.#owner.end(this)
  }
}

/** A log that was cut meanwhile has nothing more to commit than it has. */
function isSettled(log: PartitionLog, offset: number): boolean {
  return !awaitsSync(log) || log.highWatermark >= Math.min(offset, log.endOffset)
}
