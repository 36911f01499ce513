// The links between brokers that keep failing, as a leader has heard of them from the controller. Pure.
//
// A link has a direction: it goes from the broker that opens a connection to the one that listens. Followers open the
// connections, so a leader needs the links to itself.
import type { BrokenLink } from '../../base/wire/generated/63-broker-heartbeat.ts'

export class BrokenLinks {
  /** By target, these are the brokers that cannot reach it. */
  #sources = new Map<number, Set<number>>()
  /** By target, this is the last time at which a link to it has broken or recovered. */
  readonly #changedMs = new Map<number, number>()

  get isEmpty(): boolean {
    return this.#sources.size === 0
  }

  /** Replaces all links. */
  update(links: readonly BrokenLink[], nowMs: number): void {
    const sources = new Map<number, Set<number>>()
    for (const { from, to } of links) {
      if (!this.has(from, to)) this.#changedMs.set(to, nowMs)
      sources.set(to, (sources.get(to) ?? new Set()).add(from))
    }
    for (const [to, before] of this.#sources) if (before.size !== sources.get(to)?.size) this.#changedMs.set(to, nowMs)
    this.#sources = sources
  }

  has(from: number, to: number): boolean {
    return this.#sources.get(to)?.has(from) === true
  }

  /** Returns for how long no link to any of these brokers has broken or recovered. */
  steadyMs(targets: readonly number[], nowMs: number): number {
    return nowMs - Math.max(...targets.map((to) => this.#changedMs.get(to) ?? Number.NEGATIVE_INFINITY))
  }
}
