// Runs a program's handler for the jobs of a share group.
//
// Invariant: only a handler uses up a job's deliveries. A job that none has tried goes back uncounted. Apache Kafka
// counts every release, so there such a job stays locked during a pause, and is worked off at the end.

import { Queue } from '../../../base/lib/queue.ts'
import { realClock } from '../../../base/lib/real-env.ts'
import { clearTimeout, setTimeout } from '../../../base/lib/timers.ts'
import { AcknowledgeType } from '../../../base/model/acknowledge-type.ts'
import { Cooling } from '../../../client/cooling.ts'
import { HandlerCall, type Thrown } from '../../../client/handler-call.ts'
import { HandlerTimeoutError, RegistryUnavailableError, UndecodableError } from '../../../client/log/errors.ts'
import type { LogRecord } from '../../../client/log/records.ts'
import { inOrder } from '../../../client/partitions.ts'
import { pause } from '../../../client/routing/retries.ts'
import type { Topics } from '../../../client/routing/topic-leaders.ts'
import { ShareReading, type ShareTaker } from '../../../client/share/share-reading.ts'
import type { Acquired } from '../../../client/share/share-session.ts'
import { TimeSlice } from '../../../client/time-slice.ts'
import type { ConsumerContext, Driver, PartitionLag } from '../consumer.ts'
import { type Backoff, backoffOf, givesUpUndecodable, growingBackoff } from '../failure-options.ts'
import { failureOf } from '../failure-text.ts'
import type { Handler, MemberSettings } from '../member-options.ts'
import type { Reports } from '../reports.ts'
import { handleChannel, traceHandler } from '../tracing.ts'
import { type DeliveryLimit, USUAL_DELIVERY_LIMIT } from './delivery-limit.ts'
import { EarlyJobs } from './early-jobs.ts'
import { type AcquiredJob, DeliveredJob, type Job, recordOf } from './job.ts'
import type { QueueStart } from './queue-start.ts'

const BACKOFF_MS = 1000
const REGISTRY_RETRY_MS = 1000
const CLOSING = 'the worker closes'

export interface WorkerSettings extends MemberSettings {
  readonly prefetch: number
  /** The group's leaders keep delays up to this limit. It is 0 if they keep none, or if that is unknown. */
  readonly delayMsMax: number
  readonly queueStart: QueueStart | null
  readonly deliveryLimit: DeliveryLimit
}

/** How an attempt has ended. The handler of one that is overdue may still be running. */
type Outcome = 'returned' | 'not run' | (Thrown & { readonly isOverdue: boolean })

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
  readonly #running = new Set<HandlerCall>()
  readonly #slice: TimeSlice
  readonly #cooling: Cooling
  readonly #stopping = new AbortController()
  readonly #limit: DeliveryLimit
  readonly #backoffMsAfter: Backoff
  readonly #early: EarlyJobs
  #isPaused = false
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
    this.#limit = settings.deliveryLimit
    const notify = (text: string) => reports.notify(text)
    this.#backoffMsAfter = backoffOf(settings, growingBackoff(BACKOFF_MS), notify)
    this.#early = new EarlyJobs(settings.delayMsMax, notify, (job) => {
      this.#waiting.push(job)
      this.#dispatch()
    })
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

  /**
   * A group without a start offset gets one with its first fetch. Apache Kafka shows it only after a job is settled.
   */
  async isReady(): Promise<boolean> {
    if (this.#topics.size === 0) return true
    if (!this.#reading.isAssigned) return false
    const lacksStart = !this.#reading.hasFetchedUnextended && (await this.lag()).some(({ offset }) => offset === null)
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
    for (const job of this.#early.takeAll()) this.#giveBack(job)
    for (const call of this.#running) call.stop(CLOSING, true)
    this.#dispatch()
  }

  fail(error: unknown): void {
    this.#reading.fail(error)
    this.#isHalted = true
    this.stop()
  }

  abandon(reason: unknown): void {
    for (const call of this.#running) call.abandon(reason)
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
      const job = { ...each, topic, partition }
      if (!this.#early.holds(job)) this.#waiting.push(job)
    }
    this.#slice.begin()
    if (this.#stopping.signal.aborted) this.stop()
    else this.#dispatch()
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
    const call = new HandlerCall(this.#context.router.notify)
    this.#running.add(call)
    acquired.lock.onLost = () => call.abandon(undefined)
    if (this.#stopping.signal.aborted) call.stop(CLOSING, true)

    const outcome = await this.#attempt(acquired, call).catch((error): Outcome => ({ error, isOverdue: false }))
    const isObeying = outcome === 'returned' || (outcome !== 'not run' && call.isObeying(outcome.error))
    const isDecided = call.released !== null || call.rejected !== null
    const hasHung = typeof outcome === 'object' && outcome.isOverdue
    // A handler may return early when it is aborted or told to stop.
    if (outcome === 'not run' || (call.isAbandoned && !hasHung)) this.#giveBack(acquired)
    else if (call.isInterrupted && isObeying && !isDecided && !hasHung) this.#giveBack(acquired)
    else await this.#onEnded(acquired, call, outcome === 'returned' ? null : outcome)
    this.#running.delete(call)
    this.#dispatch()
  }

  /** Rejects with the handler's error, or with that of a value that cannot be decoded. */
  async #attempt(acquired: AcquiredJob, call: HandlerCall): Promise<Outcome> {
    const record = recordOf(acquired)
    const decoded = this.#settings.decode === null ? record : await this.#decoded(acquired, record, call)
    if (realClock.nowMs() > this.#slice.endMs) await this.#slice.next()
    if (decoded === null || call.isAbandoned) return 'not run'
    return this.#handle(new DeliveredJob(acquired, record, decoded.value, call), call)
  }

  /** Waits for the registry while the job stays locked. Resolves to null if the worker stops first. */
  async #decoded({ topic, partition }: AcquiredJob, record: LogRecord, call: HandlerCall) {
    const stopped = this.#stopping.signal
    do {
      try {
        return { value: await this.#settings.decode!(topic, record) }
      } catch (error) {
        if (!(error instanceof RegistryUnavailableError)) throw error
        await this.#report(error, { topic, partition, offset: record.offset })
      }
      await pause(REGISTRY_RETRY_MS, stopped)
    } while (!call.isAbandoned && !stopped.aborted)
    return null
  }

  /** Code that hangs cannot be ended. So this resolves at its time limit, and ignores its end. */
  #handle(job: Job<unknown>, call: HandlerCall): Promise<Outcome> {
    const { group, handlerTimeoutMs } = this.#settings
    let timer: NodeJS.Timeout | undefined
    return new Promise<Outcome>((resolve, reject) => {
      const watch = () => {
        const leftMs = call.renewedMs + handlerTimeoutMs - realClock.nowMs()
        if (leftMs > 0) {
          timer = setTimeout(watch, Math.ceil(Math.min(leftMs, handlerTimeoutMs))).unref()
          return
        }
        const where = `${job.topic}-${job.partition}: the handler of offset ${job.offset}`
        const error = new HandlerTimeoutError(`${where} has run for over ${handlerTimeoutMs} ms`)
        resolve({ error, isOverdue: !call.isAbandoned })
        call.abandon(error)
      }
      call.begin(job.offset, realClock.nowMs())
      timer = setTimeout(watch, handlerTimeoutMs).unref()

      const run = () => this.#handler(job, call.signal)
      const running = handleChannel.hasSubscribers
        ? traceHandler(this.#context, call, { group, records: [job], isBatch: false, run })
        : run()
      Promise.resolve(running).then(() => resolve('returned'), reject)
    }).finally(() => {
      call.end()
      clearTimeout(timer)
    })
  }

  /** A handler that has released or rejected its job before it threw has the last word. */
  async #onEnded(acquired: AcquiredJob, call: HandlerCall, thrown: Thrown | null): Promise<void> {
    const { topic, partition, record } = acquired
    const { offset, deliveryCount } = record
    const rejection = call.rejected?.get(offset)
    const error = rejection?.cause ?? thrown?.error
    if (thrown === null) {
      this.handledCount++
      this.#cooling.failureStreak = 0
    } else {
      await this.#report(thrown.error, { topic, partition, offset })
    }
    if (rejection !== undefined) return this.#settle(acquired, AcknowledgeType.Reject, 0, error)
    if (thrown === null && call.released === null) return this.#settle(acquired, AcknowledgeType.Accept, 0, undefined)

    await this.#limit.refresh()
    const isUndecodable = error instanceof UndecodableError
    const { maxAttempts = Number.POSITIVE_INFINITY } = this.#settings
    if (deliveryCount >= maxAttempts || (isUndecodable && givesUpUndecodable(this.#settings)))
      return this.#settle(acquired, AcknowledgeType.Reject, 0, error, true)

    // A job that is given up, or that never reaches its handler, is no sign of an outage behind the handler.
    if (thrown !== null && !isUndecodable && !this.#limit.isReachedBy(deliveryCount)) this.#cooling.onFailure()
    const delayMs = call.released === null ? this.#backoffMsAfter(deliveryCount, error) : (call.released.delayMs ?? 0)
    this.#settle(acquired, AcknowledgeType.Release, delayMs, error)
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

  /** `isExhausted` marks a rejection that the worker has decided on, and not the handler. */
  #settle(acquired: AcquiredJob, type: number, delayMs: number, error: unknown, isExhausted = false): void {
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

    const { deadLetterTopic } = this.#settings
    const unless =
      isExhausted || this.#limit.isKnown ? '' : `, unless the group allows more than ${USUAL_DELIVERY_LIMIT}`
    const destiny = deadLetterTopic ? `goes to ${deadLetterTopic}` : 'is dropped if the group has no dead-letter topic'
    const fate = isLast || isExhausted ? `and ${destiny}${unless}` : null
    this.#reports.onGivenUp({ topic, partition, offset: record.offset, attempts: record.deliveryCount, error }, fate)
  }
}

function bytesOf({ record: { key, value } }: Acquired): number {
  return (key?.length ?? 0) + (value?.length ?? 0)
}
