// Keeps a table's rows current until it is closed: when a session ends, its rows stay, and another one loads.
import { clearInterval, setInterval } from '../../../base/lib/timers.ts'
import { untilAborted } from '../../../base/lib/until-aborted.ts'
import { pause } from '../../../client/routing/retries.ts'
import type { TopicLeaders } from '../../../client/routing/topic-leaders.ts'
import type { Changes } from './changes.ts'
import { withRights } from './errors.ts'
import type { Rows } from './rows.ts'
import { Session, type SessionOptions } from './session.ts'
import type { TableStatus } from './shapes.ts'

/** Listeners hear of an expiry and of a new state within this time. */
const TICK_MS = 100
/** A tick expires this many rows in a few milliseconds. */
const EXPIRING_MAX = 20_000
const RETRY_MS_MIN = 250
const RETRY_MS_MAX = 10_000
/** A load that keeps failing near its end takes no more than a tenth of the time. */
const RETRY_TIMES_LOAD = 9

export interface FollowerOptions extends Omit<SessionOptions, 'leaders' | 'onChange' | 'awaitListeners' | 'onShown'> {
  readonly name: string
  leadersOf(onLost: (error: unknown) => void): Promise<TopicLeaders>
}

export interface FollowerEvents {
  readonly changes: Changes
  onStatus(status: TableStatus): void
  onStale(error: Error): void
}

export class Follower {
  readonly #options: FollowerOptions
  readonly #events: FollowerEvents
  readonly #ending = new AbortController()
  /** Its reason is the error that every call of a closed table throws. */
  readonly ended: AbortSignal = this.#ending.signal
  readonly #timer = setInterval(() => this.#tick(), TICK_MS).unref()
  /** The rows are from this session, which may have ended. */
  #shown: Session | null = null
  /** This is that one, or the one that loads to take its place. */
  #newest: Session | null = null
  #rows: Rows | null = null
  /** The last session that was to take its place has failed by this error. */
  #retryError: Error | null = null
  #toldState: TableStatus['state'] = 'current'

  constructor(options: FollowerOptions, events: FollowerEvents) {
    this.#options = options
    this.#events = events
  }

  get rows(): Rows {
    this.ended.throwIfAborted()
    return this.#rows!
  }

  /** Throws the reason if the table is stale or closed. */
  get session(): Session {
    this.ended.throwIfAborted()
    if (this.#shown!.ended.aborted) throw this.#trouble
    return this.#shown!
  }

  get pendingCount(): number {
    return this.#shown?.writer.pending.count ?? 0
  }

  get status(): TableStatus {
    if (this.ended.aborted) return { state: 'closed', reason: null }
    return this.#shown!.ended.aborted ? { state: 'stale', reason: this.#trouble.message } : this.#shown!.status
  }

  /** Resolves when the topic is read to its end. Only this first session's failure ends the table. */
  async open(): Promise<void> {
    await this.#load()
    this.#toldState = this.status.state
    void this.#keepFollowing()
  }

  /** Resolves when every put has its result. */
  async settled(): Promise<void> {
    await this.#shown?.writer.pending.settled()
  }

  /** Tells of the rows whose time has come. `get` hides them even before that. */
  expire(): void {
    for (const key of this.#rows?.expire(EXPIRING_MAX) ?? []) this.#events.changes.onChange(key)
  }

  end(reason: Error): void {
    this.#ending.abort(reason)
    clearInterval(this.#timer)
    this.#newest?.end(reason)
    if (this.#rows !== null) this.#tellStatus()
    this.#rows = null
  }

  get #trouble(): Error {
    return this.#retryError ?? this.#shown!.ended.reason
  }

  async #load(): Promise<void> {
    const { name, leadersOf } = this.#options
    const { changes } = this.#events
    let session: Session | undefined
    const leaders = await leadersOf((error) => session?.end(error)).catch((error) => {
      throw withRights(name, error)
    })
    session = new Session({
      ...this.#options,
      leaders,
      onChange: (key) => changes.onChange(key),
      awaitListeners: () => changes.awaitListeners(),
      onShown: ({ rows }) => {
        const before = this.#rows
        this.#shown = session!
        this.#rows = rows
        this.#retryError = null
        if (before !== null) void changes.compare(before, rows)
      },
    })
    this.#newest = session
    if (this.ended.aborted) session.end(this.ended.reason)
    await session.loaded()
  }

  async #keepFollowing(): Promise<void> {
    while (!this.ended.aborted) {
      const session = this.#shown!
      await untilAborted(session.ended)
      if (this.ended.aborted) return
      this.#tellStatus()
      this.#events.onStale(session.ended.reason)
      for (let waitMs = RETRY_MS_MIN; this.#shown === session;) {
        await pause(waitMs, this.ended)
        if (this.ended.aborted) return
        await this.#load().catch((error) => {
          this.#retryError = error
        })
        const readingMs = this.#newest === session ? 0 : this.#newest!.loader.readingMs
        waitMs = Math.max(Math.min(2 * waitMs, RETRY_MS_MAX), RETRY_TIMES_LOAD * readingMs)
      }
    }
  }

  #tick(): void {
    if (this.#rows === null) return
    this.expire()
    this.#tellStatus()
  }

  #tellStatus(): void {
    const { status } = this
    if (status.state === this.#toldState) return
    this.#toldState = status.state
    this.#events.onStatus(status)
  }
}
