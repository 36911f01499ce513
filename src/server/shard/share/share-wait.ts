// One fetch's order to the share partitions of one shard. It waits until they have records, and acquires them in the
// same step.
//
// Owner: the shard of the partitions.

import type { Timed } from '../../../base/lib/deadlines.ts'
import type { Clock } from '../../../base/lib/env.ts'
import {
  type AcquiredPart,
  type AcquireOrder,
  failedPart,
  isFull,
  type Member,
  type Served,
  takeRoom,
} from '../../api/share/contract.ts'
import type { PartitionDriver, Waiting } from './partition-driver.ts'

/** A fetch outlasts its wait by this much at most while its records are being read. It looks again at this interval. */
const BUSY_MS_MAX = 1000
const BUSY_RETRY_MS = 5

export class ShareWait implements Timed, Waiting {
  readonly member: Member
  readonly #order: AcquireOrder
  readonly #drivers: readonly PartitionDriver[]
  readonly #clock: Clock
  readonly #onServed: (served: Served) => void
  readonly #dueMs: number
  #isAttempting = false
  isServed = false
  deadlineMs: number
  heapIndex = -1

  constructor(
    member: Member,
    order: AcquireOrder,
    drivers: readonly PartitionDriver[],
    clock: Clock,
    onServed: (served: Served) => void,
  ) {
    this.member = member
    this.#order = order
    this.#drivers = drivers
    this.#clock = clock
    this.#onServed = onServed
    this.#dueMs = clock.nowMs() + order.waitMs
    this.deadlineMs = this.#dueMs
  }

  /** Serves the order, or else joins the waits of its partitions. `failed` has those that have no driver. */
  start(failed: readonly AcquiredPart[]): void {
    this.attempt(failed)
    if (!this.isServed) for (const driver of this.#drivers) driver.waits.add(this)
  }

  /** A driver that ends in the middle of an attempt calls it again, which is ignored. */
  attempt(failed: readonly AcquiredPart[] = []): void {
    if (this.#isAttempting || this.isServed) return
    this.#isAttempting = true
    const nowMs = this.#clock.nowMs()
    const parts = [...failed]
    for (const driver of this.#drivers) if (!driver.begin()) parts.push(failedPart(driver.handle, driver.error))
    const isDue = nowMs >= this.#dueMs
    const isReady = isDue || parts.length > 0 || this.#hasEnough()
    if (isReady) this.#acquire(parts)
    this.#isAttempting = false
    const isOver = isDue && (nowMs >= this.#dueMs + BUSY_MS_MAX || !this.#drivers.some(({ isBusy }) => isBusy))
    if (parts.length > 0 || isOver || (isReady && this.#order.room === null)) this.end({ parts, isInterrupted: false })
  }

  /** The owner has taken the wait out of its heap, and puts it back unless it is served. */
  onDeadline(): void {
    this.attempt()
    this.deadlineMs = Math.max(this.#dueMs, this.#clock.nowMs() + BUSY_RETRY_MS)
  }

  end(served: Served): void {
    this.isServed = true
    for (const driver of this.#drivers) driver.waits.delete(this)
    this.#onServed(served)
  }

  #hasEnough(): boolean {
    const { bytesMin } = this.#order
    if (bytesMin <= 1) return this.#drivers.some(({ hasRecords }) => hasRecords)
    return this.#drivers.reduce((bytes, driver) => bytes + driver.availableBytes(bytesMin), 0) >= bytesMin
  }

  #acquire(parts: AcquiredPart[]): void {
    if (this.#order.room === null) return
    const room = { ...this.#order.room }
    for (const driver of this.#drivers) {
      if (isFull(room)) return
      const part = driver.acquire(this.member.memberId, room, this.#order.isExact)
      if (part === null) continue
      parts.push(part)
      takeRoom(room, part)
    }
  }
}
