// Times out acks=all appends that the ISR has not replicated within the request's timeout. Their records stay in the
// log.
//
// Owner: the shard. Nearly all waits end within milliseconds, so they have no timers. A log with waits is scanned
// periodically instead.
import { List } from '../../../base/lib/list.ts'
import { ErrorCode } from '../../../base/model/error-codes.ts'
import { isInternalTopic } from '../../../base/model/internal-topics.ts'
import type { PartitionLog } from '../../../storage/log/partition-log.ts'

/** The interval between scans. A wait may exceed its timeout by this much. */
const SCAN_INTERVAL_MS = 100

export class CommitTimeouts {
  /** The logs with waits. The two lists are swapped for each scan. */
  #logs = new List<PartitionLog>()
  #scanning = new List<PartitionLog>()
  #scanAtMs = Number.POSITIVE_INFINITY
  readonly #isCutOff: (log: PartitionLog) => boolean
  nowMs = 0

  /** The producers of a log that `isCutOff` do not wait for their timeouts. A coordinator's own writes still do. */
  constructor(isCutOff: (log: PartitionLog) => boolean) {
    this.#isCutOff = isCutOff
  }

  /** Notes that the log has a new wait. */
  add(log: PartitionLog): void {
    if (!log.waits.commits.startTiming()) return
    if (this.#logs.count === 0) this.#scanAtMs = this.nowMs + SCAN_INTERVAL_MS
    this.#logs.push(log)
  }

  /** Runs once a tick. */
  run(): void {
    if (this.nowMs < this.#scanAtMs) return
    const logs = this.#logs
    this.#logs = this.#scanning
    this.#scanning = logs
    this.#scanAtMs = Number.POSITIVE_INFINITY
    for (let i = 0; i < logs.count; i++) {
      const log = logs.at(i)
      log.waits.commits.stopTiming()
      log.expireProducers(this.nowMs)
      if (this.#isCutOff(log) && !isInternalTopic(log.identity.topic))
        log.waits.commits.dismiss(ErrorCode.NotLeaderOrFollower)
      if (!log.waits.commits.isEmpty) this.add(log)
    }
    logs.clear()
  }

  /** Returns when `run` is due at the latest, or Infinity. */
  nextDeadlineMs(): number {
    return this.#scanAtMs
  }
}
