// Keeps the jobs that wait without using an attempt, where their leader is Apache Kafka. It counts every release,
// and would deliver the job again at once. So the job stays locked by its worker until its time.
import { realClock } from '../../../base/lib/real-env.ts'
import { clearTimeout, setTimeout, TIMER_MS_MAX } from '../../../base/lib/timers.ts'
import type { AcquiredJob } from './job.ts'

interface Hold {
  readonly timer: NodeJS.Timeout
  readonly takesPlace: boolean
}

/** @internal */
export class HeldJobs {
  /** This many of them keep their handlers' places, so that an outage does not lock the whole backlog. */
  placeCount = 0
  readonly #onDue: (job: AcquiredJob) => void
  readonly #holds = new Map<AcquiredJob, Hold>()

  /** `onDue` gets lost jobs too. */
  constructor(onDue: (job: AcquiredJob) => void) {
    this.#onDue = onDue
  }

  add(job: AcquiredJob, waitMs: number, takesPlace: boolean): void {
    job.lock.onLost = () => this.#end(job)
    if (takesPlace) this.placeCount++
    this.#wait(job, realClock.nowMs() + waitMs, takesPlace)
  }

  takeAll(): AcquiredJob[] {
    const jobs = [...this.#holds.keys()]
    for (const job of jobs) this.#remove(job)
    return jobs
  }

  #wait(job: AcquiredJob, dueMs: number, takesPlace: boolean): void {
    const leftMs = Math.ceil(dueMs - realClock.nowMs())
    const goOn = () => (realClock.nowMs() >= dueMs ? this.#end(job) : this.#wait(job, dueMs, takesPlace))
    this.#holds.set(job, { timer: setTimeout(goOn, Math.min(leftMs, TIMER_MS_MAX)), takesPlace })
  }

  #end(job: AcquiredJob): void {
    this.#remove(job)
    this.#onDue(job)
  }

  #remove(job: AcquiredJob): void {
    const { timer, takesPlace } = this.#holds.get(job)!
    clearTimeout(timer)
    if (takesPlace) this.placeCount--
    this.#holds.delete(job)
    job.lock.onLost = null
  }
}
