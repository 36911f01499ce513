// Makes a request for the end of a log wait until the log's records are committed. Readers stop at the high watermark,
// which follows the fsync. A producer with acks=1 is acknowledged before that, and must find its own records all the
// same.
//
// Owner: the shard. A wait is for the log end as of its start, so a steady producer does not prolong it. It times out
// after LIMITS.commitWaitMsMax, because a full disk fsyncs nothing. Other replicas are not waited for: a follower may
// be slow, and Apache Kafka does not make clients wait for it either.
import { LIMITS } from '../../../base/config/limits.ts'
import { Deadlines, type Timed } from '../../../base/lib/deadlines.ts'
import type { Clock } from '../../../base/lib/env.ts'
import { LogWatcher } from '../../../storage/log/log-watchers.ts'
import type { PartitionLog } from '../../../storage/log/partition-log.ts'
import { awaitsSync } from '../../../storage/log/read/commit-limit.ts'

export interface CommitWaitsOptions {
  clock: Clock
  /** Schedules a tick. */
  wake: () => void
}

export class CommitWaits {
  readonly #options: CommitWaitsOptions
  readonly #deadlines = new Deadlines<CommitWait>()

  constructor(options: CommitWaitsOptions) {
    this.#options = options
  }

  /**
   * Returns null if there is nothing to wait for. Otherwise the promise resolves when everything before `offset` is
   * committed, or the wait is given up. The log may be closed by then.
   */
  committed(log: PartitionLog, offset = log.endOffset): Promise<void> | null {
    if (isSettled(log, offset)) return null
    return new Promise((resolve) => {
      const { clock, wake } = this.#options
      const wait = new CommitWait(this, log, offset, resolve)
      wait.deadlineMs = clock.nowMs() + LIMITS.commitWaitMsMax
      this.#deadlines.add(wait)
      log.waits.consumers.add(wait)
      wake()
    })
  }

  /** Ends the waits that have timed out. It runs once a tick. */
  run(nowMs: number): void {
    for (let due = this.#deadlines.popDue(nowMs); due !== undefined; due = this.#deadlines.popDue(nowMs)) this.end(due)
  }

  /** The latest time at which `run` must be called; Infinity for never. */
  nextDeadlineMs(): number {
    return this.#deadlines.nextMs()
  }

  end(wait: CommitWait): void {
    wait.leave()
    this.#deadlines.remove(wait)
    wait.resolve()
  }
}

class CommitWait extends LogWatcher implements Timed {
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

/** A log that was truncated meanwhile may never reach `offset`. */
function isSettled(log: PartitionLog, offset: number): boolean {
  return !awaitsSync(log) || log.highWatermark >= Math.min(offset, log.endOffset)
}
