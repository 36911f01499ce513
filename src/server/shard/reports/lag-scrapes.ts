// Answers scrapes with the consumer lag of a shard's groups, in time even if measuring it takes longer than a scrape
// may wait. The measurement then goes on, and a later scrape gets its result.
//
// Owner: the shard. Invariant: one measurement runs at a time, and only a scrape begins one.
import type { Clock } from '../../../base/lib/env.ts'
import { within } from '../../../base/lib/within.ts'
import { REPORT_MS_MAX } from '../inter-broker/leader-offsets.ts'
import type { GroupLags } from './group-lags.ts'

/** This lets a measurement end that has waited out a silent leader, within the two seconds that a scrape allows. */
const WAIT_MS_MAX = REPORT_MS_MAX + 200
/** Prometheus itself takes a sample of this age to be stale. */
const AGE_MS_MAX = 300_000

export interface ScrapedLags extends GroupLags {
  /** The measurement began this long before the scrape. It is NaN if there is no result yet. */
  readonly ageMs: number
}

const NO_RESULT: ScrapedLags = { lags: [], leftOut: 0, sums: [], sumsLeftOut: 0, ageMs: Number.NaN }

export class LagScrapes {
  readonly #clock: Pick<Clock, 'nowMs' | 'sleep'>
  #running: Promise<void> | null = null
  #last: { readonly beganMs: number; readonly result: GroupLags } | null = null

  constructor(clock: Pick<Clock, 'nowMs' | 'sleep'>) {
    this.#clock = clock
  }

  async scrape(measure: () => Promise<GroupLags>): Promise<ScrapedLags> {
    const nowMs = this.#clock.nowMs()
    this.#running ??= measure()
      .then((result) => {
        this.#last = { beganMs: nowMs, result }
      })
      .finally(() => {
        this.#running = null
      })
    await within(WAIT_MS_MAX, this.#running, { clock: this.#clock })

    if (this.#last === null) return NO_RESULT
    const ageMs = Math.max(0, nowMs - this.#last.beganMs)
    return ageMs > AGE_MS_MAX ? NO_RESULT : { ...this.#last.result, ageMs }
  }
}
