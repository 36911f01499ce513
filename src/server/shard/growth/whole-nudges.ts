// Nudges the producers with an old version of Produce, which kafkajs is among, by refusing a whole request once on each
// connection.
//
// kafkajs splits a send among the leaders. If one of them refuses, it refreshes its metadata and places all records
// again, but sends nothing to a leader that has succeeded. So it would drop the records that have moved there, and
// report success. Therefore all brokers begin to refuse at the same time, and whatever the keys are.
//
// Owner: the shard of the connections.

import type { Clock } from '../../../base/lib/env.ts'
import type { Uuid } from '../../../base/model/uuid.ts'
import { ANNOUNCED_MS } from './grace-period.ts'
import { PAUSE_MS } from './senders.ts'

/** kafkajs refreshes its metadata after five minutes by itself, and Sarama after ten. */
const STALE_MS = 600_000
/**
 * The parts of a send may reach one leader just before the start and another just after it. To make that rare, the
 * responses of this last stretch wait until the start has passed, so a producer that awaits its sends has none on
 * the way.
 */
const LULL_MS = 100
const START_MARGIN_MS = 20
/** The start is by the controller's clock, unless this broker's differs by more than that. */
const CLOCK_SKEW_MS_MAX = 100
const CONNECTIONS_MAX = 100_000

interface Stretch {
  readonly startMs: number
  /** The time of each connection's nudge, by its id. */
  readonly nudgedMs: Map<number, number>
}

export class WholeNudges {
  readonly #clock: Clock
  readonly #stretches = new Map<Uuid, Stretch>()

  constructor(clock: Clock) {
    this.#clock = clock
  }

  /** `announcedWallMs` is the controller's time of the growth. `isNews` says that this shard has just learnt of it. */
  begin(topicId: Uuid, announcedWallMs: number, isNews: boolean): void {
    const ageMs = this.#clock.wallMs() - announcedWallMs
    const trustedAgeMs = isNews ? Math.max(-CLOCK_SKEW_MS_MAX, Math.min(CLOCK_SKEW_MS_MAX, ageMs)) : ageMs
    this.#stretches.set(topicId, { startMs: this.#clock.nowMs() - trustedAgeMs + ANNOUNCED_MS, nudgedMs: new Map() })
  }

  end(topicId: Uuid): void {
    this.#stretches.delete(topicId)
  }

  /** Returns whether such producers get no nudge for a stray, because this class nudges them. */
  covers(topicId: Uuid): boolean {
    const stretch = this.#stretches.get(topicId)
    if (stretch !== undefined && this.#clock.nowMs() >= stretch.startMs + STALE_MS) this.end(topicId)
    return this.#stretches.has(topicId)
  }

  /** Returns true if the request is to be refused, a promise that its response must wait for, or false. */
  judge(topicId: Uuid, connectionId: number): boolean | Promise<void> {
    if (!this.covers(topicId)) return false
    const { startMs, nudgedMs } = this.#stretches.get(topicId)!
    const nowMs = this.#clock.nowMs()
    if (nowMs < startMs) return nowMs >= startMs - LULL_MS && this.#clock.sleep(startMs + START_MARGIN_MS - nowMs)

    if (!nudgedMs.has(connectionId)) {
      if (nudgedMs.size >= CONNECTIONS_MAX) nudgedMs.delete(nudgedMs.keys().next().value!)
      nudgedMs.set(connectionId, nowMs)
    }
    return nowMs < nudgedMs.get(connectionId)! + PAUSE_MS
  }
}
