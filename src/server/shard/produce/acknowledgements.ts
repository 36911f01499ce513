// Holds back the acknowledgements that this broker could not stand by if it lost a leadership now.
//
// Owner: the shard. A partition without other replicas never waits here, because nobody else can lead it. In the
// others:
//
//   - A record with acks=1 waits for the in-sync followers unless the broker holds its lease, and whenever a
//     reassignment is removing this replica or it is handing over. So the leadership can move without a loss.
//   - After a pause of the process, or without a controller, another broker may be the leader. An in-sync follower that
//     fetches the record proves that it is safe. Without one, the record waits until the controller has confirmed the
//     metadata.
//   - A leader that has lost both the controller and a follower can acknowledge nothing. It rejects its producers, so
//     that they look for its successor.
//   - During a controlled shutdown, a record with acks=1 is not acknowledged while the ISR is below
//     min.insync.replicas.

import { ErrorCode } from '../../../base/model/error-codes.ts'
import type { PartitionLog } from '../../../storage/log/partition-log.ts'
import type { ShardPart } from '../shard-part.ts'
import type { Append } from './append.ts'
import type { LeaseMemory } from './lease-memory.ts'

/**
 * A change of the lease wakes no shard, so one with waiting producers looks this often. Fetches wake it by themselves.
 */
const POLL_MS = 10
/** A follower that lacks a record for this long is taken to be gone. It was chosen to be above any healthy fsync. */
const GONE_MS = 2000

export class Acknowledgements implements ShardPart {
  readonly #lease: LeaseMemory
  readonly #complete: (append: Append, error: number) => void
  /** The appends of a log complete in the order in which they came here. */
  readonly #waiting = new Map<PartitionLog, Append[]>()
  /** The times of the current tick. */
  nowMs = 0
  wallMs = 0

  constructor(lease: LeaseMemory, complete: (append: Append, error: number) => void) {
    this.#lease = lease
    this.#complete = complete
  }

  /** The append is written here, or with `isCommitted` the whole ISR has it. */
  acknowledge(append: Append): void {
    const log = append.log!
    if (!append.isCommitted && log.partition.isr !== null) this.#lease.markUsed()

    const earlier = this.#waiting.size === 0 ? undefined : this.#waiting.get(log)
    if (earlier === undefined && this.#tryToComplete(append, log)) return

    if (!append.isCommitted) append.deadlineMs = this.nowMs + append.timeoutMs
    if (earlier === undefined) this.#waiting.set(log, [append])
    else earlier.push(append)
  }

  /** Whether producers should look for another leader of the log. */
  isCutOff({ partition, endOffset }: PartitionLog): boolean {
    const lease = this.#lease
    if (partition.isr === null || this.wallMs <= lease.trustedUntilWallMs || !lease.isExpired) return false
    return !partition.hasInSyncFollower || partition.isr.longestInSyncLagMs(endOffset, this.nowMs) >= GONE_MS
  }

  run(): void {
    if (this.#waiting.size === 0) return
    for (const [log, appends] of this.#waiting) {
      let doneCount = 0
      while (doneCount < appends.length && this.#tryToEnd(appends[doneCount]!, log)) doneCount++

      if (doneCount === appends.length) this.#waiting.delete(log)
      else appends.splice(0, doneCount)
    }
  }

  nextDeadlineMs(): number {
    return this.#waiting.size === 0 ? Number.POSITIVE_INFINITY : this.nowMs + POLL_MS
  }

  beginClose(): void {
    const appends = [...this.#waiting.values()].flat()
    this.#waiting.clear()
    for (const append of appends) this.#complete(append, ErrorCode.NotLeaderOrFollower)
  }

  #tryToEnd(append: Append, log: PartitionLog): boolean {
    if (log.isClosed) this.#complete(append, log.closedError)
    else if (this.#tryToComplete(append, log)) return true
    else if (!append.isInternal && this.isCutOff(log)) this.#complete(append, ErrorCode.NotLeaderOrFollower)
    else if (this.nowMs >= append.deadlineMs) this.#complete(append, ErrorCode.RequestTimedOut)
    else return false
    return true
  }

  #tryToComplete(append: Append, log: PartitionLog): boolean {
    const { partition } = log
    if (!partition.isLeader) {
      this.#complete(append, ErrorCode.NotLeaderOrFollower)
      return true
    }
    if (partition.isr !== null && !this.#isSafe(append, log)) return false

    if (!append.isCommitted) partition.onAcknowledged(append.requiredOffset)
    this.#complete(append, ErrorCode.None)
    return true
  }

  #isSafe(append: Append, { partition, damage }: PartitionLog): boolean {
    const isTrusted = this.wallMs <= this.#lease.trustedUntilWallMs
    if (!isTrusted && !partition.hasInSyncFollower) return false
    if (append.isCommitted) return true
    // A damaged leader is about to resign.
    if (isTrusted && this.#lease.isHeld && !partition.isLeaving && damage === null) return true
    // Below min.insync.replicas, a replica outside the ISR may succeed this leader, and it would lack the record.
    if (this.#lease.isStopping && !partition.hasEnoughInSync) return false
    return partition.isReplicatedTo(append.requiredOffset)
  }
}
