// Runs a program's handler for the jobs of a share group.
//
// Invariant: only a handler uses up a job's deliveries. A job that none has tried goes back uncounted. Apache Kafka
// counts every release, so there such a job stays locked during a pause, and is worked off at the end.

import { Queue } from '../../base/lib/queue.ts'
import { realClock } from '../../base/lib/real-env.ts'
import { clearTimeout, setTimeout } from '../../base/lib/timers.ts'
import { AcknowledgeType, DELIVER_AT_HEADER } from '../../base/model/acknowledge-type.ts'
import { Cooling } from '../../client/cooling.ts'
import { HandlerTimeoutError, RegistryUnavailableError } from '../../client/log/errors.ts'
import { inOrder } from '../../client/partitions.ts'
import { pause } from '../../client/routing/retries.ts'
import type { Topics } from '../../client/routing/topic-leaders.ts'
import { ShareReading, type ShareTaker } from '../../client/share/share-reading.ts'
import type { Acquired } from '../../client/share/share-session.ts'
import { TimeSlice } from '../../client/time-slice.ts'
import type { ConsumerContext, Driver, PartitionLag } from './consumer.ts'
import { type DeliveryLimit, USUAL_DELIVERY_LIMIT } from './delivery-limit.ts'
import { failureOf } from './failure-text.ts'
import { type AcquiredJob, type Job, jobOf, type Verdict } from './job.ts'
import type { Handler, MemberSettings } from './member-options.ts'
import type { QueueStart } from './queue-start.ts'
import type { Reports } from './reports.ts'
import { handleChannel, traceHandler } from './tracing.ts'

/** A job that comes this much too early has not merely met two clocks. */
const EARLY_MS = 1000
/** With the default backoff, the five deliveries of a job span 85 s, which outlasts the failover of a database. */
const BACKOFF_FACTOR = 4
const BACKOFF_MS_MAX = 300_000
const REGISTRY_RETRY_MS = 1000

export interface WorkerSettings extends MemberSettings {
  readonly prefetch: number
  readonly backoffMs: number
  readonly queueStart: QueueStart | null
  readonly deliveryLimit: DeliveryLimit
}

export class Worker implements Driver, ShareTaker {
  handledCount = 0
  readonly takesLate = true
  readonly #context: ConsumerContext
  readonly #settings: WorkerSettings
  readonly #topics: Topics
  readonly #reports: Reports
  readonly #handler: Handler<Job<unknown>>
  readonly #reading: ShareReading
  readonly #waiting = new Queue<AcquiredJob>()
  readonly #running = new Set<AbortController>()
  readonly #slice: TimeSlice
  readonly #cooling: Cooling
  readonly #stopping = new AbortController()
  readonly #limit: DeliveryLimit
  #isPaused = false
  /** No further handler begins, whatever that costs the waiting jobs. */
  #isHalted = false
  /** The program waits for the group's start offsets, so even a paused worker fetches. It runs no job for that. */
  #needsStart = false
  #hasReportedEarly = false
  #onDrained: (() => void) | null = null

  constructor(
    context: ConsumerContext,
    settings: WorkerSettings,
    topics: Topics,
    reports: Reports,
    handler: Handler<Job<unknown>>,
  ) {
    this.#context = context
    this.#settings = settings
    this.#topics = topics
    this.#reports = reports
    this.#handler = handler
    this.#limit = settings.deliveryLimit
    this.#slice = new TimeSlice(context.router)
    this.#cooling = new Cooling(settings.concurrency, () => this.#dispatch())
    this.#reading = new ShareReading(context.router, settings.group, topics, this)
  }

  get runningCount(): number {
    return this.#running.size
  }

  run(): Promise<void> {
    return this.#reading.run()
  }

  /** A group without a start offset gets one with its first fetch. */
  async isReady(): Promise<boolean> {
    if (this.#topics.size === 0) return true
    if (!this.#reading.isAssigned) return false
    const lacksStart = (await this.lag()).some(({ offset }) => offset === null)
    // A paused worker that holds a job cannot fetch again.
    this.#needsStart = lacksStart && !(this.#isPaused && this.#waiting.length > 0)
    this.#reading.wake()
    return !this.#needsStart
  }

  async lag(): Promise<PartitionLag[]> {
    const offsets = (await this.#reading.member.offsets()).filter(({ topic }) => this.#topics.has(topic))
    return offsets
      .sort(inOrder)
      .map(({ topic, partition, offset, lag }) => ({ topic, partition, offset: offset < 0 ? null : offset, lag }))
  }

  overdueError(): Error | null {
    this.onUnacknowledged(new Error('the brokers have not responded in time'))
    return this.#reading.failure
  }

  setPaused(isPaused: boolean): void {
    this.#isPaused = isPaused
    this.#dispatch()
  }

  stop(): void {
    this.#stopping.abort()
    this.#reading.stop()
    this.#dispatch()
  }

  fail(error: unknown): void {
    this.#reading.fail(error)
    this.#isHalted = true
    this.stop()
  }

  abandon(reason: unknown): void {
    for (const each of this.#running) each.abort(reason)
    this.#running.clear()
    this.#isHalted = true
    this.stop()
  }

  room(): number {
    const { concurrency, prefetch } = this.#settings
    const { usedBytes, bytesMax } = this.#context.budget
    const heldCount = this.#running.size + this.#waiting.length
    if (this.#isPaused) return this.#needsStart && heldCount === 0 ? 1 : 0
    if (heldCount > 0 && usedBytes >= bytesMax) return 0
    return concurrency + prefetch - heldCount - this.#cooling.emptyPlaceCount
  }

  take(topic: string, partition: number, acquired: readonly Acquired[]): void {
    for (const each of acquired) {
      this.#context.budget.usedBytes += bytesOf(each)
      this.#waiting.push({ ...each, topic, partition })
    }
    this.#slice.begin()
    this.#dispatch()
  }

  startOf(topicId: string, partition: number): number | undefined {
    return this.#settings.queueStart?.proposalFor(topicId, partition)
  }

  drain(): Promise<void> {
    return new Promise((resolve) => {
      this.#onDrained = resolve
      this.stop()
    })
  }

  onUnacknowledged({ message }: Error): void {
    this.#reports.notify(`jobs may be delivered again: ${message}`)
  }

  #dispatch(): void {
    const isStopping = this.#stopping.signal.aborted
    const isPaused = this.#isPaused && !isStopping
    const placeCount = this.#settings.concurrency - (isStopping ? 0 : this.#cooling.emptyPlaceCount)
    while (this.#waiting.length > 0) {
      const { isLost, mayBeUncounted } = this.#waiting.peek()!.lock
      if (isLost || this.#isHalted || (mayBeUncounted && (isStopping || isPaused)))
        this.#giveBack(this.#waiting.shift()!)
      else if (!isPaused && this.#running.size < placeCount) void this.#run(this.#waiting.shift()!)
      else break
    }
    if (this.#running.size === 0) this.#onDrained?.()
    this.#reading.wake()
  }

  async #run(acquired: AcquiredJob): Promise<void> {
    const aborting = new AbortController()
    const { signal } = aborting
    const verdict: Verdict = { type: null, delayMs: 0 }
    this.#running.add(aborting)
    acquired.lock.onLost = () => aborting.abort()
    try {
      const given = jobOf(acquired, verdict)
      const job = this.#settings.schema ? await this.#decoded(given, signal) : given
      if (realClock.nowMs() > this.#slice.endMs) await this.#slice.next()
      if (job !== null && !signal.aborted) await this.#handle(job, acquired, signal)
      if (verdict.type === AcknowledgeType.Release) await this.#limit.refresh()
      // A handler may return early when it is aborted.
      if (job === null || signal.aborted) this.#giveBack(acquired)
      else this.#onReturned(acquired, verdict)
    } catch (error) {
      if (signal.aborted) this.#giveBack(acquired)
      else await this.#onThrown(acquired, verdict, error)
    }
    this.#running.delete(aborting)
    this.#dispatch()
  }

  /** Waits for the registry while the job stays locked. Resolves to null if the worker stops first. */
  async #decoded(job: Job, signal: AbortSignal): Promise<Job<unknown> | null> {
    const stopped = this.#stopping.signal
    do {
      try {
        return { ...job, value: await this.#context.schemas.decode(job.topic, job) }
      } catch (error) {
        if (!(error instanceof RegistryUnavailableError)) throw error
        await this.#report(error, job)
      }
      await pause(REGISTRY_RETRY_MS, signal)
    } while (!signal.aborted && !stopped.aborted)
    return null
  }

  async #handle(job: Job<unknown>, acquired: AcquiredJob, signal: AbortSignal): Promise<void> {
    const { group, handlerTimeoutMs } = this.#settings
    this.#noteIfEarly(job)
    const timer = setTimeout(() => this.#timeOut(acquired), handlerTimeoutMs).unref()
    try {
      const run = () => this.#handler(job, signal)
      await (handleChannel.hasSubscribers ? traceHandler(group, [job], run) : run())
    } finally {
      clearTimeout(timer)
    }
  }

  #onReturned(acquired: AcquiredJob, verdict: Verdict): void {
    this.handledCount++
    this.#cooling.failureStreak = 0
    this.#settle(acquired, verdict.type ?? AcknowledgeType.Accept, verdict.delayMs, undefined)
  }

  /** A handler that has released or rejected its job before it threw has the last word. */
  async #onThrown(acquired: AcquiredJob, verdict: Verdict, error: unknown): Promise<void> {
    const { topic, partition, record } = acquired
    this.#cooling.onFailure()
    await this.#report(error, { topic, partition, offset: record.offset })
    await this.#limit.refresh()
    const { backoffMs } = this.#settings
    const waitMs = Math.min(
      backoffMs * BACKOFF_FACTOR ** (record.deliveryCount - 1),
      Math.max(backoffMs, BACKOFF_MS_MAX),
    )
    this.#settle(
      acquired,
      verdict.type ?? AcknowledgeType.Release,
      verdict.type === null ? waitMs : verdict.delayMs,
      error,
    )
  }

  /** The job of a handler that hangs counts as tried, or it would end one worker after another. */
  #timeOut(acquired: AcquiredJob): void {
    const { topic, partition, record } = acquired
    const { handlerTimeoutMs } = this.#settings
    const error = new HandlerTimeoutError(
      `${topic}-${partition}: the handler of offset ${record.offset} has run for over ${handlerTimeoutMs} ms`,
    )
    this.#settle(acquired, AcknowledgeType.Release, 0, error)
    this.fail(error)
    this.abandon(error)
  }

  async #report(
    error: unknown,
    { topic, partition, offset }: Pick<Job, 'topic' | 'partition' | 'offset'>,
  ): Promise<void> {
    try {
      await this.#reports.onError(error, { topic, partition, offset })
    } catch (fatal) {
      this.fail(fatal)
    }
  }

  #giveBack(acquired: AcquiredJob): void {
    const { lock } = acquired
    if (lock.type !== AcknowledgeType.Renew) return
    lock.isUnattempted = true
    this.#settle(acquired, AcknowledgeType.Release, 0, undefined)
  }

  #settle(acquired: AcquiredJob, type: number, delayMs: number, error: unknown): void {
    const { topic, partition, record, lock } = acquired
    this.#context.budget.usedBytes -= bytesOf(acquired)
    lock.onLost = null
    if (lock.mayBeUncounted && (error !== undefined || delayMs > 0))
      lock.report(error === undefined ? '' : failureOf(error))
    const isCounted = type === AcknowledgeType.Release && !lock.isLost && !(lock.isUnattempted && lock.mayBeUncounted)
    const isLast = isCounted && this.#limit.isReachedBy(record.deliveryCount)
    lock.settle(type, realClock.nowMs() + (isLast && this.#limit.isKnown ? 0 : delayMs))
    if (lock.isLost && this.#limit.isReachedBy(record.deliveryCount)) {
      const job = `${topic}-${partition}: offset ${record.offset}`
      this.#reports.notify(`${job} has lost its lock in its last delivery, so the broker may have given it up`)
    }
    if (!isLast && type !== AcknowledgeType.Reject) return

    const unless = this.#limit.isKnown ? '' : `, unless the group allows more than ${USUAL_DELIVERY_LIMIT}`
    const fate = isLast ? `and is dropped if the group has no dead-letter topic${unless}` : null
    this.#reports.onGivenUp({ topic, partition, offset: record.offset, attempts: record.deliveryCount, error }, fate)
  }

  #noteIfEarly({ headers }: Job<unknown>): void {
    const dueMs = Number(`${headers.find(({ key }) => key === DELIVER_AT_HEADER)?.value}`)
    if (this.#hasReportedEarly || !(dueMs > realClock.wallMs() + EARLY_MS)) return
    this.#hasReportedEarly = true
    this.#reports.notify(
      "a delayed job has come early: a delay needs millrace brokers, and ends at the group's millrace.share.delay.max.ms",
    )
  }
}

function bytesOf({ record: { key, value } }: Acquired): number {
  return (key?.length ?? 0) + (value?.length ?? 0)
}
