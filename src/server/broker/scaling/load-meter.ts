// Measures the load of shards from what the kernel and the shared counters say, so that it wakes none of them.
//
// Thread: control.

import type { ThreadTime } from '../../../base/lib/thread-time.ts'
import type { ShardLoad } from './shard-balance.ts'

export interface MeteredShard {
  /** Returns the times of the shard's own thread, and of the helpers that compute for it, by any id that is unique. */
  threadTimes(): ReadonlyMap<number, ThreadTime>
  fill(): number
}

const NO_TIME: ThreadTime = { ranMs: 0, waitedMs: 0 }

export class LoadMeter {
  #measuredMs = 0
  #times = new Map<MeteredShard, ReadonlyMap<number, ThreadTime>>()

  /** Returns the loads since the last call. A thread that it has not seen then counts from its start. */
  measure(nowMs: number, shards: readonly MeteredShard[]): ShardLoad[] {
    const passedMs = Math.max(1, nowMs - this.#measuredMs)
    const before = this.#times
    this.#measuredMs = nowMs
    this.#times = new Map(shards.map((shard) => [shard, shard.threadTimes()]))
    return Array.from(this.#times, ([shard, times]) => {
      const shares = Array.from(times, ([id, { ranMs, waitedMs }]) => {
        const last = before.get(shard)?.get(id) ?? NO_TIME
        return { ran: (ranMs - last.ranMs) / passedMs, waited: (waitedMs - last.waitedMs) / passedMs }
      })
      const busiest = shares.reduce((most, each) => (each.ran > most.ran ? each : most))
      return { ...busiest, fill: shard.fill() }
    })
  }
}
