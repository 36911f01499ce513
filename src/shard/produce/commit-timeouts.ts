// Ends the wait of producers with acks=all whose time is up while other replicas lack their records. The records stay in the log.
//
// Owner: the shard. Nearly all waits end within milliseconds, so no wait has a timer of its own. A log with waits is looked at now and
// then, until it has none.
import { List } from '../../lib/list.ts'
import type { PartitionLog } from '../../log/partition-log.ts'

/** The time between two looks: a wait may last that much longer than its producer asked for. */
const LOOK_MS = 100

export class CommitTimeouts {
  /** Logs whose waits are timed; and the same list of before, while it is gone through. */
  #logs = new List<PartitionLog>()
  #looking = new List<PartitionLog>()
  #lookAtMs = Number.POSITIVE_INFINITY
  nowMs = 0

  /** The log has a wait more. */
  add(log: PartitionLog): void {
    if (!log.waits.commits.startTiming()) return
    if (this.#logs.count === 0) this.#lookAtMs = this.nowMs + LOOK_MS
    this.#logs.push(log)
  }

  /** Once a tick. */
  run(): void {
    if (this.nowMs < this.#lookAtMs) return
    const logs = this.#logs
    this.#logs = this.#looking
    this.#looking = logs
    this.#lookAtMs = Number.POSITIVE_INFINITY
    for (let i = 0; i < logs.count; i++) {
      const log = logs.at(i)
      log.waits.commits.stopTiming()
      log.expireProducers(this.nowMs)
      if (!log.waits.commits.isEmpty) this.add(log)
    }
    logs.clear()
  }

  /** When `run` must be called at the latest: Infinity for never. */
  nextDeadlineMs(): number {
    return this.#lookAtMs
  }
}
