// Lets a shard tick between the slices of metadata that it gets. Node delivers all waiting messages of a port in one
// turn of the event loop, so a backlog of slices would block the shard just as one long batch does.
//
// Thread: the shard's. Tasks run in the order in which they were added. A call of the control thread that must not
// overtake the metadata before it is a task too.

import { nextTurn } from '../../../base/lib/timers.ts'
import { SLICE_RECORDS } from '../../../cluster/metadata/slices.ts'

/** Each batch has a cost of its own, since every part of the shard is told of it. */
const BATCH_RECORDS_MIN = 10
/**
 * After long ticks the metadata gets about as much time as they took, at some microseconds for a record. Otherwise a
 * busy shard would fall behind for as long as it is busy, and every response of the control thread would wait for it.
 */
const RECORDS_PER_TICK_MS = 100
const RECORDS_PER_TURN_MAX = 20 * SLICE_RECORDS

interface Task {
  readonly recordCount: number
  readonly run: () => void
}

export class MetadataTurns {
  readonly #nowMs: () => number
  #waiting: Task[] = []
  /** The records that were applied since the shard could last tick. */
  #appliedCount = 0
  #allowedCount = SLICE_RECORDS
  /** The time at which the last task ended. */
  #appliedMs = 0
  #isClosed = false

  constructor(nowMs: () => number) {
    this.#nowMs = nowMs
  }

  /** Runs `task`, which applies that many records. It waits for a tick if too many were applied since the last. */
  run<Result>(recordCount: number, task: () => Result | Promise<Result>): Promise<Result> {
    return new Promise((resolve, reject) => {
      const run = () => {
        try {
          resolve(task())
        } catch (error) {
          // Later records would be applied to an image that lacks earlier ones.
          this.close()
          reject(error)
        }
      }
      if (!this.#isClosed) this.#waiting.push({ recordCount: Math.max(recordCount, BATCH_RECORDS_MIN), run })
      this.#runDue()
    })
  }

  /** No further task runs. */
  close(): void {
    this.#isClosed = true
    this.#waiting = []
  }

  #runDue(): void {
    for (let task = this.#waiting[0]; task !== undefined; task = this.#waiting[0]) {
      if (this.#appliedCount === 0) void this.#awaitTick()
      else if (this.#appliedCount + task.recordCount > this.#allowedCount) return
      this.#waiting.shift()
      this.#appliedCount += task.recordCount
      task.run()
      this.#appliedMs = this.#nowMs()
    }
  }

  /** The first wait may end in the turn that brought a message, before the reactor has been polled again. */
  async #awaitTick(): Promise<void> {
    await nextTurn()
    await nextTurn()
    const earnedCount = (this.#nowMs() - this.#appliedMs) * RECORDS_PER_TICK_MS
    const isBehind = this.#waiting.length > 0
    this.#allowedCount = isBehind ? Math.min(Math.max(SLICE_RECORDS, earnedCount), RECORDS_PER_TURN_MAX) : SLICE_RECORDS
    this.#appliedCount = 0
    this.#runDue()
  }
}
