// Runs a program's handler for the jobs of a share group.
//
// A job that no handler has tried goes back uncounted at a pause or a close. Apache Kafka counts every release, so
// there such a job stays locked during a pause, and is worked off at the end.

import { Queue } from '../../../base/lib/queue.ts'
import { realClock } from '../../../base/lib/real-env.ts'
import { clearInterval, setInterval } from '../../../base/lib/timers.ts'
import { ConnectionError } from '../../../client/connection.ts'
import { Cooling } from '../../../client/handling/cooling.ts'
import { HandlerCall, type Thrown } from '../../../client/handling/handler-call.ts'
import { TimeSlice } from '../../../client/handling/time-slice.ts'
import { type SpareSignals, spareSignalsFor } from '../../../client/handling/watched-signal.ts'
import { inOrder, nameOf } from '../../../client/partitions.ts'
import type { Topics } from '../../../client/routing/topic-leaders.ts'
import { ShareReading, type ShareTaker } from '../../../client/share/share-reading.ts'
import type { Acquired } from '../../../client/share/share-session.ts'
import type { ConsumerContext, Driver, PartitionLag } from '../consumer.ts'
import type { Handler } from '../member-options.ts'
import type { Reports } from '../reports.ts'
import { handleChannel, traceHandler } from '../tracing.ts'
import { earlinessOf } from './early-jobs.ts'
import { HeldJobs } from './held-jobs.ts'
import { type AcquiredJob, bytesOf, DeliveredJob, type Job, recordOf } from './job.ts'
import { JobEnds, type JobRules } from './job-ends.ts'
import { LostWaits } from './lost-waits.ts'
import type { QueueStart } from './queue-start.ts'

const CLOSING = 'the worker closes'
/** One timer checks the time limits of all handlers this often, because a timer for each call would cost too much. */
const WATCH_MS = 100
/**
 * A worker that starts at the same time, or an operator, may overrule this one's configs. It notices that this soon.
 */
const CONFIGS_MS = 10_000
const AT_LIMIT = "a delayed job has come early: a delay ends at the group's millrace.share.delay.max.ms"
const EARLY = 'a delayed job has come early: a delay needs millrace brokers, and a millrace.share.delay.max.ms above 0'

export interface WorkerSettings extends JobRules {
  readonly prefetch: number
  /** The group's leaders keep delays up to this limit. It is 0 if they keep none, or if that is unknown. */
  readonly delayMsMax: number
  readonly queueStart: QueueStart | null
}

export class Worker implements Driver, ShareTaker {
  readonly takesLate = true
  undone: Error | null = null
  readonly #context: ConsumerContext
  readonly #settings: WorkerSettings
  readonly #topics: Topics
  readonly #reports: Reports
  readonly #handler: Handler<Job<unknown>>
  readonly #reading: ShareReading
  readonly #waiting = new Queue<AcquiredJob>()
  readonly #running = new Map<HandlerCall, AcquiredJob>()
  /** The handlers of these calls have ended, and their errors are being reported. They keep their places. */
  readonly #ending = new Set<HandlerCall>()
  readonly #spareSignals: SpareSignals
  readonly #slice: TimeSlice
  readonly #cooling: Cooling
  readonly #held: HeldJobs
  readonly #lostWaits = new LostWaits()
  readonly #ends: JobEnds
  #isPaused = false
  #isStopping = false
  /** No further handler begins, whatever that costs the waiting jobs. */
  #isHalted = false
  /** The program waits for the group's start offsets, so even a paused worker fetches. It runs no job for that. */
  #needsStart = false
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
    this.#spareSignals = spareSignalsFor(handler)
    this.#slice = new TimeSlice(context.router)
    this.#cooling = new Cooling(settings.concurrency, () => this.#dispatch())
    this.#held = new HeldJobs((job) => {
      this.#waiting.push(job)
      this.#dispatch()
    })
    this.#ends = new JobEnds(settings, reports, {
      budget: context.budget,
      cooling: this.#cooling,
      held: this.#held,
      lostWaits: this.#lostWaits,
      isStopping: () => this.#isStopping,
      fail: (error) => this.fail(error),
    })
    this.#reading = new ShareReading(context.router, settings.group, topics, this)
  }

  get handledCount(): number {
    return this.#ends.handledCount
  }

  get runningCount(): number {
    return this.#running.size + this.#ending.size
  }

  run(): Promise<void> {
    const timer = setInterval(() => this.#endOverdue(), WATCH_MS).unref()
    const { deliveryLimit } = this.#settings
    const configsTimer = setInterval(() => deliveryLimit.isKnown && deliveryLimit.refresh(), CONFIGS_MS).unref()
    return this.#reading.run().finally(() => {
      clearInterval(timer)
      clearInterval(configsTimer)
    })
  }

  /**
   * A group without a start offset gets one with its first fetch. Apache Kafka shows it only after a job is settled.
   */
  async isReady(): Promise<boolean> {
    if (this.#topics.size === 0) return true
    if (!this.#reading.isAssigned) return false
    const lacksStart = !this.#reading.hasFetchedFromKafka && (await this.lag()).some(({ offset }) => offset === null)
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
    if (this.#reading.holdsRecords) this.onUnacknowledged(new Error('the brokers have not responded in time'))
    return this.#reading.failure
  }

  setPaused(isPaused: boolean): void {
    this.#isPaused = isPaused
    this.#dispatch()
  }

  stop(): void {
    this.#isStopping = true
    this.#reading.stop()
    for (const job of this.#held.takeAll()) this.#ends.putOff(job, 0)
    for (const call of this.#running.keys()) call.stop(CLOSING, true)
    this.#dispatch()
  }

  fail(error: unknown): void {
    this.#reading.fail(error)
    this.#isHalted = true
    this.stop()
  }

  abandon(reason: unknown): void {
    this.#isHalted = true
    for (const call of this.#running.keys()) {
      call.abandon(reason)
      this.#end(call, null)
    }
    this.#ending.clear()
    this.stop()
  }

  room(): number {
    const { concurrency, prefetch } = this.#settings
    const { usedBytes, bytesMax } = this.#context.budget
    const heldCount = this.runningCount + this.#waiting.length + this.#held.placeCount
    if (this.#isPaused) return this.#needsStart && heldCount === 0 ? 1 : 0
    if (heldCount > 0 && usedBytes >= bytesMax) return 0
    return concurrency + prefetch - heldCount - this.#cooling.emptyPlaceCount
  }

  take(topic: string, partition: number, acquired: readonly Acquired[]): void {
    const { jobNotes } = this.#context
    const wallMs = realClock.wallMs()
    for (const { record, lock } of acquired) {
      const job = { record, lock, topic, partition, note: 0 }
      this.#context.budget.usedBytes += bytesOf(job)
      const earliness = earlinessOf(job, this.#settings.delayMsMax, wallMs)
      if (earliness !== 0) this.#reports.notifyOnce(earliness === 'at limit' ? AT_LIMIT : EARLY)
      const waitMs = Math.max(earliness === 'at limit' ? 0 : earliness, this.#lostWaits.takeLeftMs(lock))
      if (waitMs > 0) this.#ends.putOff(job, waitMs)
      else if (jobNotes === undefined || !this.#ends.dropIfExhausted(job)) this.#waiting.push(job)
    }
    this.#slice.begin()
    this.#dispatch()
  }

  startOf(topicId: string, partition: number): number | undefined {
    return this.#settings.queueStart?.(topicId, partition)
  }

  drain(): Promise<void> {
    return new Promise((resolve) => {
      this.#onDrained = resolve
      this.stop()
    })
  }

  onUnacknowledged({ message }: Error): void {
    this.#reports.notify(`jobs may be delivered again: ${message}`)
    this.#leaveUndone(message)
  }

  #leaveUndone(reason: string): void {
    if (!this.#isStopping) return
    const what = 'the last jobs are not acknowledged, so they may be delivered again'
    this.undone ??= new ConnectionError(`group ${this.#settings.group}: ${what}: ${reason}`)
  }

  #dispatch(): void {
    const isStopping = this.#isStopping
    const isPaused = this.#isPaused && !isStopping
    const placeCount = this.#settings.concurrency - (isStopping ? 0 : this.#cooling.emptyPlaceCount)
    while (this.#waiting.length > 0) {
      const { isLost, isOfMillrace } = this.#waiting.peek()!.lock
      if (isLost || this.#isHalted || (isOfMillrace && (isStopping || isPaused)))
        this.#ends.putOff(this.#waiting.shift()!, 0)
      else if (!isPaused && this.runningCount < placeCount) void this.#run(this.#waiting.shift()!)
      else break
    }
    if (this.runningCount === 0) this.#onDrained?.()
    this.#reading.wake()
  }

  /** It always awaits before it ends the call, so `#dispatch` never runs within itself. */
  async #run(job: AcquiredJob): Promise<void> {
    const call = new HandlerCall(this.#context.router.notify, this.#spareSignals)
    this.#running.set(call, job)
    job.note = this.#context.jobNotes?.begin(this.#settings.group, job) ?? 0
    job.lock.onLost = () => call.abandon(undefined)
    if (this.#isStopping) call.stop(CLOSING, true)

    let thrown: Thrown | null = null
    try {
      await this.#attempt(job, call)
    } catch (error) {
      thrown = { error }
    }
    call.end()
    this.#end(call, thrown)
  }

  /** Rejects with the handler's error, or with that of a value that cannot be decoded. */
  async #attempt(acquired: AcquiredJob, call: HandlerCall): Promise<void> {
    const { decode, group } = this.#settings
    const record = recordOf(acquired)
    const value = decode === null ? record.value : await decode(acquired.topic, record)
    if (realClock.nowMs() > this.#slice.endMs) await this.#slice.next()
    if (call.isAbandoned) return

    const job = new DeliveredJob(acquired, record, value, call)
    const run = () => this.#handler(job, call.signal)
    call.begin(job.offset, realClock.nowMs())
    await (handleChannel.hasSubscribers
      ? traceHandler(this.#context, call, { group, records: [job], isBatch: false, run })
      : run())
  }

  #endOverdue(): void {
    const { handlerTimeoutMs } = this.#settings
    const nowMs = realClock.nowMs()
    for (const [call, job] of this.#running) {
      if (call.isOverdue(nowMs, handlerTimeoutMs))
        this.#end(call, call.timeOut(nameOf(job), job.record.offset, handlerTimeoutMs))
    }
  }

  /** Frees the call's place, whether its handler has ended or hangs. Only the first end of a call counts. */
  #end(call: HandlerCall, thrown: Thrown | null): void {
    const job = this.#running.get(call)
    if (job === undefined) return
    this.#running.delete(call)
    call.retire()
    if (job.lock.isLost) this.#leaveUndone('their locks are lost')
    const isAccepted = thrown === null && call.isPlain
    this.#context.jobNotes?.end(job.note, isAccepted)
    if (isAccepted) {
      this.#ends.accept(job)
      this.#dispatch()
      return
    }
    this.#ending.add(call)
    void this.#ends.carryOut(job, call, thrown).then(() => {
      this.#ending.delete(call)
      this.#dispatch()
    })
  }
}
