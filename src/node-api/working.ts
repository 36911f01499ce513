// `work`: a program's handler in a share group.
import { HandlerTimeoutError } from '../client/log/errors.ts'
import type { TopicLeaders } from '../client/routing/topic-leaders.ts'
import { ShareReading, type ShareTaker } from '../client/share/share-reading.ts'
import type { Acquired } from '../client/share/share-session.ts'
import { TimeSlice } from '../client/time-slice.ts'
import { checkOptions, checkWholeNumber } from '../config/options.ts'
import { Queue } from '../lib/queue.ts'
import { realClock } from '../lib/real-env.ts'
import { clearTimeout, setTimeout, TIMER_MS_MAX } from '../lib/timers.ts'
import { AcknowledgeType, DELIVER_AT_HEADER } from '../model/acknowledge-type.ts'
import {
  Consumer,
  type ConsumerContext,
  type Driver,
  type Handler,
  type MemberOptions,
  type MemberSettings,
  memberSettings,
} from './consumer.ts'
import type { ConsumedRecord } from './consuming.ts'

/** The options of `Job.release`. */
export interface ReleaseOptions {
  /** This worker keeps the job's lock for so long, or until it closes. Its handlers are free meanwhile. */
  readonly delayMs?: number
}

/** A record that a share group has locked for this worker. `release` and `reject` take effect when the handler ends. */
export interface Job<Value = Buffer> extends ConsumedRecord<Value> {
  /** It is 1 for the first delivery. */
  readonly deliveryCount: number
  /** Has the job delivered again, up to the group's `share.delivery.count.limit`. */
  release(options?: ReleaseOptions): void
  /** Ends the job's deliveries. It goes to the group's dead-letter topic, if there is one. */
  reject(): void
}

/** The options of `work`. */
export interface WorkOptions extends MemberOptions {
  /** Jobs that are acquired before a handler is free; 0 by default. Short jobs go much faster with some hundreds. */
  readonly prefetch?: number
  /** Group configs that are set before the worker joins, such as `share.auto.offset.reset`. */
  readonly config?: Readonly<Record<string, string | number | boolean>>
}

type Waiting = Acquired & { readonly topic: string; readonly partition: number }

/** A job that comes this much too early has not merely met two clocks. */
const EARLY_MS = 1000

/** @internal */
export function work<Value>(context: ConsumerContext, options: WorkOptions, handler: Handler<Job<Value>>): Consumer {
  const settings = memberSettings('work', context, options, { prefetch: null, config: ['object'] }, handler)
  const { prefetch = 0, config } = options
  checkWholeNumber('prefetch', prefetch, 0, 10_000)
  return new Consumer(context, settings, async (topics, opening) => {
    if (config !== undefined) await opening.configureGroup(settings.group, config, topics)
    return new Worker(context, { ...settings, prefetch }, topics, handler as Handler<Job<unknown>>)
  })
}

class Worker implements Driver, ShareTaker {
  readonly #context: ConsumerContext
  readonly #settings: MemberSettings & { readonly prefetch: number }
  readonly #handler: Handler<Job<unknown>>
  readonly #reading: ShareReading
  readonly #waiting = new Queue<Waiting>()
  readonly #running = new Set<AbortController>()
  readonly #slice = new TimeSlice()
  #isPaused = false
  #isStopping = false
  #hasReportedEarly = false
  #onDrained: (() => void) | null = null

  constructor(
    context: ConsumerContext,
    settings: MemberSettings & { readonly prefetch: number },
    topics: readonly TopicLeaders[],
    handler: Handler<Job<unknown>>,
  ) {
    this.#context = context
    this.#settings = settings
    this.#handler = handler
    this.#reading = new ShareReading(context.router, settings.group, topics, this)
  }

  run(): Promise<void> {
    return this.#reading.run()
  }

  setPaused(isPaused: boolean): void {
    this.#isPaused = isPaused
    this.#dispatch()
  }

  stop(): void {
    this.#isStopping = true
    this.#reading.stop()
    this.#dispatch()
  }

  fail(error: unknown): void {
    this.#reading.fail(error)
    this.stop()
  }

  abandon(reason: unknown): void {
    for (const each of this.#running) each.abort(reason)
    this.#running.clear()
    this.stop()
  }

  room(): number {
    const { concurrency, prefetch } = this.#settings
    const { usedBytes, bytesMax } = this.#context.budget
    const heldCount = this.#running.size + this.#waiting.length
    return this.#isPaused || (heldCount > 0 && usedBytes >= bytesMax) ? 0 : concurrency + prefetch - heldCount
  }

  take(topic: string, partition: number, acquired: readonly Acquired[]): void {
    for (const each of acquired) {
      this.#context.budget.usedBytes += bytesOf(each)
      this.#waiting.push({ ...each, topic, partition })
    }
    this.#slice.begin()
    this.#dispatch()
  }

  drain(): Promise<void> {
    return new Promise((resolve) => {
      this.#onDrained = resolve
      this.stop()
    })
  }

  onUnacknowledged({ message }: Error): void {
    this.#notify(`jobs may be delivered again: ${message}`)
  }

  #dispatch(): void {
    while (this.#waiting.length > 0) {
      const isReleased = this.#isPaused || this.#isStopping || this.#waiting.peek()!.lock.isLost
      if (isReleased) this.#settle(this.#waiting.shift()!, AcknowledgeType.Release, 0)
      else if (this.#running.size < this.#settings.concurrency) void this.#run(this.#waiting.shift()!)
      else break
    }
    if (this.#running.size === 0) this.#onDrained?.()
    this.#reading.wake()
  }

  async #run(waiting: Waiting): Promise<void> {
    const {
      topic,
      partition,
      record: { offset },
      lock,
    } = waiting
    const { handlerTimeoutMs, onError } = this.#settings
    const aborting = new AbortController()
    const verdict: Verdict = { type: null, delayMs: 0 }
    const timer = setTimeout(() => {
      const error = new HandlerTimeoutError(
        `${topic}-${partition}: the handler of offset ${offset} has run for over ${handlerTimeoutMs} ms`,
      )
      this.fail(error)
      this.abandon(error)
    }, handlerTimeoutMs).unref()
    this.#running.add(aborting)
    lock.onLost = () => aborting.abort()
    try {
      await this.#handle(jobOf(waiting, verdict), aborting.signal)
      verdict.type ??= AcknowledgeType.Accept
    } catch (error) {
      const report = async () => aborting.signal.aborted || onError(error, { topic, partition, offset })
      await report().catch((fatal) => this.fail(fatal))
    }
    clearTimeout(timer)
    this.#running.delete(aborting)
    // A handler may return early when it is aborted.
    this.#settle(waiting, (aborting.signal.aborted ? null : verdict.type) ?? AcknowledgeType.Release, verdict.delayMs)
    this.#dispatch()
  }

  async #handle(job: Job, signal: AbortSignal): Promise<void> {
    if (realClock.nowMs() > this.#slice.endMs) await this.#slice.next()
    const dueMs = Number(`${job.headers.find(({ key }) => key === DELIVER_AT_HEADER)?.value}`)
    if (dueMs > realClock.wallMs() + EARLY_MS && !this.#hasReportedEarly) {
      this.#hasReportedEarly = true
      this.#notify(
        "a delayed job has come early: a delay needs millrace brokers, and ends at the group's millrace.share.delay.max.ms",
      )
    }
    await this.#handler(
      this.#settings.schema ? { ...job, value: await this.#context.schemas.decode(job.topic, job) } : job,
      signal,
    )
  }

  #settle(acquired: Acquired, type: number, delayMs: number): void {
    this.#context.budget.usedBytes -= bytesOf(acquired)
    acquired.lock.onLost = null
    acquired.lock.settle(type, realClock.nowMs() + delayMs)
  }

  #notify(message: string): void {
    this.#context.router.notify(`group ${this.#settings.group}: ${message}`)
  }
}

interface Verdict {
  type: number | null
  delayMs: number
}

function jobOf({ topic, partition, record }: Waiting, verdict: Verdict): Job {
  const { offset, timestampMs: timestamp, deliveryCount } = record
  return {
    ...{ topic, partition, offset, timestamp, deliveryCount, key: bufferOf(record.key), value: bufferOf(record.value) },
    headers: record.headers.map(({ key, value }) => ({ key, value: bufferOf(value) })),
    release(options = {}) {
      checkOptions('release', options, { delayMs: null })
      const { delayMs = 0 } = options
      checkWholeNumber('delayMs', delayMs, 0, TIMER_MS_MAX)
      Object.assign(verdict, { type: AcknowledgeType.Release, delayMs })
    },
    reject: () => void Object.assign(verdict, { type: AcknowledgeType.Reject, delayMs: 0 }),
  }
}

function bufferOf(bytes: Uint8Array | null): Buffer | null {
  return bytes && Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length)
}

function bytesOf({ record: { key, value } }: Acquired): number {
  return (key?.length ?? 0) + (value?.length ?? 0)
}
