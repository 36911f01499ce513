// Tells the leaders of children which strays this shard's parents still have on their way.
//
// Owner: the shard. The first question about a parent begins a watch on it, because silence counts only while producers
// can reach the parent.

import type { ShardPart } from '../../../../server/shard/shard-part.ts'
import type { PartitionLog } from '../../../../storage/log/partition-log.ts'
import type { PartitionRoute } from '../../../../storage/shard-storage/routes.ts'
import { QUIET_MS } from './waiting.ts'

/** A shard or a commit that takes this long may have strays queued behind it. */
const STALLED_MS = 500
const STEP_MS = 100
/** After an election, a producer may wait this long for its backoff and for the name of the new leader. */
const ELECTED_MS = 2000
/** A watch ends this long after the last question. The next one then takes QUIET_MS again. */
const WATCH_MS = 60_000

interface Watch {
  askedMs: number
  checkedMs: number
  /** The parent has been reachable for long enough from this time on. */
  steadyFromMs: number
  /** The high watermark has to reach this offset, which the log had at that time. */
  goal: { readonly offset: number; readonly sinceMs: number }
}

export class ParentWatches implements ShardPart {
  readonly #watches = new Map<PartitionLog, Watch>()
  /** The last change of each partition's leader or ISR. */
  readonly #changedMs = new WeakMap<PartitionRoute, number>()
  #dueMs = Number.POSITIVE_INFINITY

  onChanged(route: PartitionRoute, nowMs: number): void {
    this.#changedMs.set(route, nowMs)
  }

  /** Returns whether the parent would have got the strays that were sent to it within the last QUIET_MS. */
  isSteady(route: PartitionRoute, log: PartitionLog, nowMs: number): boolean {
    if (!this.#watches.has(log)) {
      const goal = { offset: 0, sinceMs: nowMs }
      this.#watches.set(log, { askedMs: nowMs, checkedMs: nowMs, steadyFromMs: nowMs + QUIET_MS, goal })
      this.#dueMs = Math.min(this.#dueMs, nowMs + STEP_MS)
    }
    const watch = this.#watches.get(log)!
    watch.askedMs = nowMs
    check(log, watch, nowMs)
    return nowMs >= Math.max(watch.steadyFromMs, (this.#changedMs.get(route) ?? Number.NEGATIVE_INFINITY) + ELECTED_MS)
  }

  nextDeadlineMs(): number {
    return this.#dueMs
  }

  run(nowMs: number): void {
    if (nowMs < this.#dueMs) return
    for (const [log, watch] of this.#watches) {
      if (log.isClosed || nowMs >= watch.askedMs + WATCH_MS) this.#watches.delete(log)
      else check(log, watch, nowMs)
    }
    this.#dueMs = this.#watches.size === 0 ? Number.POSITIVE_INFINITY : nowMs + STEP_MS
  }
}

function check({ endOffset, highWatermark, partition }: PartitionLog, watch: Watch, nowMs: number): void {
  if (highWatermark >= watch.goal.offset) watch.goal = { offset: endOffset, sinceMs: nowMs }
  const isStalled = nowMs >= Math.min(watch.checkedMs, watch.goal.sinceMs) + STALLED_MS
  if (isStalled || !partition.hasEnoughInSync) watch.steadyFromMs = nowMs + QUIET_MS
  watch.checkedMs = nowMs
}
