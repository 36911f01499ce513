// A FIFO queue of produce requests, each of which completes when a log reaches an offset: Kafka's delayed produce.
//
// Owner: the shard of the partition.
// Invariant: required offsets never fall along the queue.

export interface AwaitsOffset {
  requiredOffset: number
  /** The time after which `expire` ends the wait. */
  deadlineMs: number
  next: AwaitsOffset | null
  onReached(): void
  /** The offset will not be reached, or was not in time. */
  onGone(error: number): void
}

export class CommitQueue {
  #first: AwaitsOffset | null = null
  #last: AwaitsOffset | null = null
  #isTimed = false

  get isEmpty(): boolean {
    return this.#first === null
  }

  add(item: AwaitsOffset): void {
    item.next = null
    if (this.#last === null) this.#first = item
    else this.#last.next = item
    this.#last = item
  }

  /** Makes the caller responsible for the timeouts. Returns false if they are tracked already. */
  startTiming(): boolean {
    if (this.#isTimed) return false
    this.#isTimed = true
    return true
  }

  stopTiming(): void {
    this.#isTimed = false
  }

  advanceTo(offset: number): void {
    while (this.#first !== null && this.#first.requiredOffset <= offset) this.#shift().onReached()
  }

  dismiss(error: number): void {
    while (this.#first !== null) this.#shift().onGone(error)
  }

  /** Fails the waits that have timed out, among those for `offset` or less. */
  expire(nowMs: number, offset: number, error: number): void {
    let before: AwaitsOffset | null = null
    for (let item = this.#first; item !== null && item.requiredOffset <= offset;) {
      const { next } = item
      if (item.deadlineMs > nowMs) before = item
      else {
        if (before === null) this.#first = next
        else before.next = next
        if (next === null) this.#last = before
        item.onGone(error)
      }
      item = next
    }
  }

  #shift(): AwaitsOffset {
    const item = this.#first!
    this.#first = item.next
    if (item.next === null) this.#last = null
    return item
  }
}
