// Keeps the delay of a job that its leader has delivered too soon. Such a leader is Apache Kafka, or has delays
// switched off. The job stays locked by its worker until its time.
import { realClock } from '../../../base/lib/real-env.ts'
import { clearTimeout, setTimeout, TIMER_MS_MAX } from '../../../base/lib/timers.ts'
import { DELIVER_AT_HEADER } from '../../../base/model/acknowledge-type.ts'
import type { AcquiredJob } from './job.ts'

/** A job that comes this much too early has not merely met two clocks. */
const EARLY_MS = 1000
const AT_LIMIT = "a delayed job has come early: a delay ends at the group's millrace.share.delay.max.ms"
const HELD =
  'a delayed job has come early, and waits in this worker, where 2,000 of them stop their partition: ' +
  'a delay needs millrace brokers, and a millrace.share.delay.max.ms above 0'

/** @internal */
export class EarlyJobs {
  readonly #delayMsMax: number
  readonly #notify: (message: string) => void
  readonly #onDue: (job: AcquiredJob) => void
  readonly #timers = new Map<AcquiredJob, NodeJS.Timeout>()
  #hasNotified = false

  /** An early job that has reached its group's limit, `delayMsMax`, is not held. `onDue` gets lost jobs too. */
  constructor(delayMsMax: number, notify: (message: string) => void, onDue: (job: AcquiredJob) => void) {
    this.#delayMsMax = delayMsMax
    this.#notify = notify
    this.#onDue = onDue
  }

  /** Takes the job if it has to wait. */
  holds(job: AcquiredJob): boolean {
    const dueMs = dueMsOf(job)
    if (dueMs === null || dueMs <= realClock.wallMs() + EARLY_MS) return false
    const isAtLimit = this.#isAtLimit(job)
    if (!this.#hasNotified) this.#notify(isAtLimit ? AT_LIMIT : HELD)
    this.#hasNotified = true
    if (isAtLimit) return false

    job.lock.onLost = () => this.#end(job)
    this.#wait(job, dueMs)
    return true
  }

  takeAll(): AcquiredJob[] {
    const jobs = [...this.#timers.keys()]
    for (const timer of this.#timers.values()) clearTimeout(timer)
    this.#timers.clear()
    return jobs
  }

  /** One broker has told the limit. A leader without `defaultDelays` may have none, so there the job's age decides. */
  #isAtLimit({ lock, record }: AcquiredJob): boolean {
    if (this.#delayMsMax === 0) return false
    return !lock.mayIgnoreDelay || record.timestampMs + this.#delayMsMax <= realClock.wallMs() + EARLY_MS
  }

  #wait(job: AcquiredJob, dueMs: number): void {
    const leftMs = Math.ceil(dueMs - realClock.wallMs())
    const goOn = () => (realClock.wallMs() >= dueMs ? this.#end(job) : this.#wait(job, dueMs))
    const timer = setTimeout(goOn, Math.min(leftMs, TIMER_MS_MAX))
    this.#timers.set(job, timer)
  }

  #end(job: AcquiredJob): void {
    clearTimeout(this.#timers.get(job))
    this.#timers.delete(job)
    job.lock.onLost = null
    this.#onDue(job)
  }
}

/** As for a leader, the last such header counts, and only if it is decimal digits. */
function dueMsOf({ record }: AcquiredJob): number | null {
  const value = record.headers.findLast(({ key }) => key === DELIVER_AT_HEADER)?.value
  const text = value ? Buffer.from(value).toString() : ''
  return /^\d+$/.test(text) ? Number(text) : null
}
