// `consume`, `consumeBatches` and `work` share these options, this start and this end.
import type { FetchBudget } from '../client/consumer/fetcher.ts'
import { EngineClosedError, FencedError, LogReadError } from '../client/log/errors.ts'
import { isTransient, onAbort } from '../client/routing/retries.ts'
import type { Router } from '../client/routing/router.ts'
import type { TopicLeaders } from '../client/routing/topic-leaders.ts'
import { UnreadableError } from '../client/unreadable.ts'
import { checkOptions, checkWholeNumber, type OptionKinds } from '../config/options.ts'
import { asyncDispose } from '../lib/async-dispose.ts'
import { clearTimeout, setTimeout, TIMER_MS_MAX } from '../lib/timers.ts'
import { Opening } from './opening.ts'
import type { Schemas } from './schemas.ts'

/** Handles a record, a batch or a job. The signal aborts when its result no longer counts. */
export type Handler<Item> = (item: Item, signal: AbortSignal) => unknown

/** Where a handler has failed. */
export interface FailurePlace {
  /** The topic's name. */
  readonly topic: string
  /** The partition's number. */
  readonly partition: number
  /** The record's offset, or that of a batch's first. It is null for a failure of `offsets.load`. */
  readonly offset: number | null
}

/** The options of every kind of consumer. */
export interface MemberOptions {
  /** The group's id. */
  readonly group: string
  /** The names of its topics, which must exist. */
  readonly topics: readonly string[]
  /** The number of handlers that may run at once; 1 by default. */
  readonly concurrency?: number
  /** A handler that runs longer is aborted, its member leaves, and `closed` rejects. The default is five minutes. */
  readonly handlerTimeoutMs?: number
  /** `close` waits this long for running handlers, and then aborts them. The default is ten seconds. */
  readonly closeTimeoutMs?: number
  /** Decodes each value by the schema that it names. */
  readonly schema?: boolean
  /** Gets each error of a handler, which is a notice by default. If it throws, the consumer ends with that error. */
  readonly onError?: (error: unknown, place: FailurePlace) => void
}

/** @internal */
export interface ConsumerContext {
  readonly router: Router
  readonly budget: FetchBudget
  readonly schemas: Schemas
  readonly open: Set<Consumer>
  readonly beforeJoin: ((router: Router, group: string) => Promise<void>) | undefined
}

/** @internal */
export interface Driver {
  run(givingUp: AbortSignal): Promise<void>
  setPaused(isPaused: boolean): void
  stop(): void
  fail(error: unknown): void
  abandon(reason: unknown): void
}

/** @internal */
export type MemberSettings = Required<MemberOptions>

const MEMBER_OPTIONS: OptionKinds = {
  ...{ group: null, topics: null, concurrency: null, handlerTimeoutMs: null, closeTimeoutMs: null },
  ...{ schema: ['boolean'], onError: ['function'] },
}

/** @internal */
export function memberSettings(
  call: string,
  { router, schemas }: ConsumerContext,
  options: MemberOptions,
  kinds: OptionKinds,
  handler: unknown,
): MemberSettings {
  checkOptions(call, options, { ...MEMBER_OPTIONS, ...kinds })
  const {
    group,
    topics,
    concurrency = 1,
    handlerTimeoutMs = 300_000,
    closeTimeoutMs = 10_000,
    schema = false,
  } = options
  if (typeof group !== 'string' || group === '') throw new TypeError(`${call}: group is the id of a group`)
  if (!Array.isArray(topics) || topics.length === 0 || topics.some((name) => typeof name !== 'string'))
    throw new TypeError(`${call}: topics is an array of names`)
  if (typeof handler !== 'function') throw new TypeError(`${call} takes a function as its second argument`)
  checkWholeNumber('concurrency', concurrency, 1, 10_000)
  checkWholeNumber('handlerTimeoutMs', handlerTimeoutMs, 1, TIMER_MS_MAX)
  checkWholeNumber('closeTimeoutMs', closeTimeoutMs, 0, TIMER_MS_MAX)
  if (schema) schemas.requireRegistry()
  const onError = (error: unknown, place: FailurePlace) => {
    // No retry can succeed after this.
    if (error instanceof FencedError) throw error
    if (options.onError !== undefined) return options.onError(error, place)
    const what = place.offset === null ? 'offsets.load' : `the handler of offset ${place.offset}`
    router.notify(
      `group ${group}: ${place.topic}-${place.partition}: ${what} has failed: ${(error as Error)?.stack ?? error}`,
    )
  }
  return { group, topics: [...new Set(topics)], concurrency, handlerTimeoutMs, closeTimeoutMs, schema, onError }
}

/** A member of a consumer group or a share group. It outlasts any outage of the brokers. */
export class Consumer {
  /**
   * Resolves after `close`, and rejects with any error that ends the consumer. If nothing handles that rejection, Node ends
   * the process.
   */
  readonly closed: Promise<void>
  /** @internal It is called before `closed` settles, and leaves its rejection unhandled. */
  onEnd: (() => void) | null = null
  readonly #closeTimeoutMs: number
  readonly #closing = new AbortController()
  readonly #failing = new AbortController()
  readonly #givingUp = new AbortController()
  #driver: Driver | null = null
  #isPaused = false
  #timer: NodeJS.Timeout | undefined

  /** @internal */
  constructor(
    context: ConsumerContext,
    settings: MemberSettings,
    start: (topics: readonly TopicLeaders[], opening: Opening) => Promise<Driver>,
  ) {
    const opening = new Opening(context.router, this.#closing.signal, Number.POSITIVE_INFINITY)
    const topics: TopicLeaders[] = []
    const begin = async () => {
      for (const name of settings.topics)
        topics.push(await opening.leadersOf(name, 'consumer', (error) => this.fail(error)))
      return start(topics, opening)
    }
    this.#closeTimeoutMs = settings.closeTimeoutMs
    context.open.add(this)
    this.closed = this.#run(begin).finally(() => {
      this.#closing.abort()
      clearTimeout(this.#timer)
      for (const leaders of topics) leaders.close()
      context.open.delete(this)
      this.onEnd?.()
    })
  }

  /** Begins no further handler until `resume`. The member stays in its group. */
  pause(): void {
    this.#isPaused = true
    this.#driver?.setPaused(true)
  }

  /** Ends a pause. */
  resume(): void {
    this.#isPaused = false
    this.#driver?.setPaused(false)
  }

  /** Waits for the running handlers, commits or acknowledges their records, and leaves the group. Returns `closed`. */
  close(): Promise<void> {
    if (!this.#closing.signal.aborted) this.#timer = setTimeout(() => this.#givingUp.abort(), this.#closeTimeoutMs)
    this.#closing.abort()
    return this.closed
  }

  /** Closes it, at the end of a block with `await using`. */
  [asyncDispose](): Promise<void> {
    return this.close()
  }

  /** @internal */
  fail(error: unknown): void {
    this.#failing.abort(error)
    void this.close()
  }

  async #run(begin: () => Promise<Driver>): Promise<void> {
    const [closing, failing, givingUp] = [this.#closing.signal, this.#failing.signal, this.#givingUp.signal]
    const driver = await begin().catch((error) =>
      closing.aborted && isTransient(error) ? null : Promise.reject(error),
    )
    if (driver === null) return failing.throwIfAborted()
    this.#driver = driver
    driver.setPaused(this.#isPaused)
    onAbort(failing, () => driver.fail(failing.reason))
    onAbort(closing, () => driver.stop())
    onAbort(givingUp, () => driver.abandon(new EngineClosedError('the consumer is closed')))
    await driver.run(givingUp).catch((cause) => {
      throw cause instanceof UnreadableError ? new LogReadError(cause.message, { cause }) : cause
    })
  }
}
