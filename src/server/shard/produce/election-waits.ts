// Holds batches for a partition that this node may be about to lead. Brokers learn of a new leader at different times,
// and a producer that the new leader rejects would back off before it retries.
//
// Owner: the shard of the logs. The previous leader rejects at once, because its metadata is newer than the client's.
import { LIMITS } from '../../../base/config/limits.ts'
import type { PartitionLog } from '../../../storage/log/partition-log.ts'
import type { Append } from './append.ts'

interface Waiting {
  readonly appends: Append[]
  readonly deadlineMs: number
}

export class ElectionWaits {
  readonly #waits = new Map<PartitionLog, Waiting>()
  /** The time of the current tick. */
  nowMs = 0

  get isEmpty(): boolean {
    return this.#waits.size === 0
  }

  /** Holds the append if this node does not lead its partition but soon may. Returns false if it need not wait. */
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

  /** Queues, in order, the appends whose wait has ended. Runs once a tick. */
  run(queue: (append: Append) => void): void {
    for (const [log, { appends, deadlineMs }] of this.#waits) {
      if (mayBeElected(log) && this.nowMs < deadlineMs) continue
      this.#waits.delete(log)
      for (const append of appends) queue(append)
    }
  }

  /** Returns when `run` is due at the latest, or Infinity. */
  nextDeadlineMs(): number {
    let nextMs = Number.POSITIVE_INFINITY
    for (const { deadlineMs } of this.#waits.values()) nextMs = Math.min(nextMs, deadlineMs)
    return nextMs
  }
}

function mayBeElected({ partition, isClosed }: PartitionLog): boolean {
  return !partition.isLeader && !isClosed && partition.lostEpoch !== partition.leaderEpoch
}
