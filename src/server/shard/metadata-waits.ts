// Lets a request wait for metadata that its client already knows. Such metadata arrives within milliseconds, unless the
// client is wrong.
//
// Owner: the shard. Fetch requests wait for metadata in fetch/fetches.ts instead.
import { Deadlines, type Timed } from '../../base/lib/deadlines.ts'
import type { Clock } from '../../base/lib/env.ts'

export interface MetadataWaitsOptions {
  clock: Clock
  /** 0 on a single node, where no client can know newer metadata. */
  waitMsMax: number
  /** Schedules a tick. */
  wake: () => void
}

interface MetadataWait extends Timed {
  readonly isKnown: () => boolean
  readonly resolve: () => void
}

export class MetadataWaits {
  readonly #options: MetadataWaitsOptions
  readonly #waits = new Set<MetadataWait>()
  readonly #deadlines = new Deadlines<MetadataWait>()

  constructor(options: MetadataWaitsOptions) {
    this.#options = options
  }

  /** Resolves when `isKnown` is true after new metadata, or when the wait times out. */
  until(isKnown: () => boolean): Promise<void> {
    const { clock, waitMsMax, wake } = this.#options
    if (waitMsMax === 0) return Promise.resolve()
    return new Promise((resolve) => {
      const wait = { isKnown, resolve, deadlineMs: clock.nowMs() + waitMsMax, heapIndex: -1 }
      this.#waits.add(wait)
      this.#deadlines.add(wait)
      wake()
    })
  }

  onMetadataApplied(): void {
    for (const wait of this.#waits) if (wait.isKnown()) this.#end(wait)
  }

  /** Ends the waits that have timed out. Called once a tick. */
  run(nowMs: number): void {
    for (let due = this.#deadlines.popDue(nowMs); due !== undefined; due = this.#deadlines.popDue(nowMs)) this.#end(due)
  }

  nextDeadlineMs(): number {
    return this.#deadlines.nextMs()
  }

  #end(wait: MetadataWait): void {
    this.#waits.delete(wait)
    this.#deadlines.remove(wait)
    wait.resolve()
  }
}
