// Keeps batches that come for a log which this node does not lead yet. Brokers hear of a new leader at different times, and a producer that
// is refused by the next leader pauses before it tries again.
//
// Owner: the shard of the logs. Whoever led a log until now refuses at once: it knows what the client has yet to learn.
import { LIMITS } from '../../config/limits.ts'
import type { PartitionLog } from '../../log/partition-log.ts'
import type { Append } from './append.ts'

interface Waiting {
  readonly appends: Append[]
  readonly deadlineMs: number
}

export class ElectionWaits {
  readonly #waits = new Map<PartitionLog, Waiting>()
  /** Of this tick. */
  nowMs = 0

  get isEmpty(): boolean {
    return this.#waits.size === 0
  }

  /** Keeps the append if its log is not led here, but may be soon. False: nobody has to wait. */
  keep(append: Append): boolean {
    const log = append.log!
    if (this.isEmpty && log.partition.isLeader) return false
    const known = this.#waits.get(log)
    // A producer's batches stay in order.
    if (known !== undefined) known.appends.push(append)
    else if (!mayBeElected(log)) return false
    else this.#waits.set(log, { appends: [append], deadlineMs: this.nowMs + LIMITS.electionWaitMsMax })
    return true
  }

  /** Hands over what has waited long enough, in order. Once a tick. */
  run(queue: (append: Append) => void): void {
    for (const [log, { appends, deadlineMs }] of this.#waits) {
      if (mayBeElected(log) && this.nowMs < deadlineMs) continue
      this.#waits.delete(log)
      for (const append of appends) queue(append)
    }
  }

  /** When `run` must be called at the latest: Infinity for never. */
  nextDeadlineMs(): number {
    let nextMs = Number.POSITIVE_INFINITY
    for (const { deadlineMs } of this.#waits.values()) nextMs = Math.min(nextMs, deadlineMs)
    return nextMs
  }
}

function mayBeElected({ partition, isClosed }: PartitionLog): boolean {
  return !partition.isLeader && !isClosed && partition.lostEpoch !== partition.leaderEpoch
}
