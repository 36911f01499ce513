// Chooses heartbeat intervals. A member learns of a change only at its next heartbeat, and clients obey the interval of
// each response. So members get a short one while their group rebalances, as far as the shard's budget of heartbeats
// allows.
//
// Owner: the shard. All its machines share one.

const QUICK_MS = 100
const QUICK_HEARTBEATS_PER_SECOND = 5000
/** Changes come in series, such as the instances of a deployment. So a group stays quick for this long after one. */
export const QUICK_AFTER_CHANGE_MS = 3000

export class HeartbeatPace {
  /** The members that are in a short interval, as an average that decays within a few seconds. */
  #members = 0
  #countedMs = 0

  /** Returns a short interval, which is never longer than the usual one. */
  quickMs(usualMs: number, nowMs: number): number {
    this.#members *= Math.exp(Math.min(0, this.#countedMs - nowMs) / 1000)
    this.#countedMs = nowMs
    const intervalMs = Math.min(
      usualMs,
      Math.max(QUICK_MS, Math.round((1000 * this.#members) / QUICK_HEARTBEATS_PER_SECOND)),
    )
    this.#members += intervalMs / 1000
    return intervalMs
  }
}
