// Remembers the waits whose releases have not reached their leader, as at its change. The next leader delivers such a
// job at once, and the worker then puts it off again for the rest of its time.
import { realClock } from '../../../base/lib/real-env.ts'
import { setNewest } from '../../../base/lib/set-newest.ts'
import type { Lock } from '../../../client/share/held-records.ts'

/** A worker holds no more jobs at once. */
const WAITS_MAX = 20_000

/** @internal */
export class LostWaits {
  readonly #dueMs = new Map<string, number>()

  /** The lock is about to be released with its delay. */
  watch(lock: Lock): void {
    const dueMs = realClock.nowMs() + lock.delayMs
    const remember = () => setNewest(this.#dueMs, keyOf(lock), dueMs, WAITS_MAX)
    if (lock.isLost) remember()
    else lock.onLost = remember
  }

  /** Returns how long the job still has to wait, or 0. */
  takeLeftMs(lock: Lock): number {
    if (this.#dueMs.size === 0) return 0
    const dueMs = this.#dueMs.get(keyOf(lock)) ?? 0
    this.#dueMs.delete(keyOf(lock))
    return Math.max(0, Math.ceil(dueMs - realClock.nowMs()))
  }
}

function keyOf({ topicId, partition, firstOffset }: Lock): string {
  return `${topicId}:${partition}:${firstOffset}`
}
