// The links between brokers that keep failing, as a leader has heard of them from the controller. Pure.
//
// A link has a direction: it goes from the broker that opens a connection to the one that listens. Followers open the
// connections, so a leader needs the links to itself.
import type { BrokenLink } from '../../base/wire/generated/63-broker-heartbeat.ts'

export class BrokenLinks {
  /** By target and then by source, this is the time at which the link was first heard of. */
  #heardMs = new Map<number, Map<number, number>>()

  get isEmpty(): boolean {
    return this.#heardMs.size === 0
  }

  /** Replaces all links. */
  update(links: readonly BrokenLink[], nowMs: number): void {
    const heardMs = new Map<number, Map<number, number>>()
    for (const { from, to } of links) {
      const sources = heardMs.get(to) ?? new Map<number, number>()
      heardMs.set(to, sources.set(from, this.#heardMs.get(to)?.get(from) ?? nowMs))
    }
    this.#heardMs = heardMs
  }

  has(from: number, to: number): boolean {
    return this.#heardMs.get(to)?.has(from) === true
  }

  /** Returns for how long the link has been known to be broken, or 0 if it is not. */
  ageMs(from: number, to: number, nowMs: number): number {
    return nowMs - (this.#heardMs.get(to)?.get(from) ?? nowMs)
  }
}
