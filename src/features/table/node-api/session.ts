// A table's link to its topic: all that knows the topic's id, its leaders and their epochs. Trouble that no retry mends
// ends a session, and never the table, which then begins another.
import { realClock } from '../../../base/lib/real-env.ts'
import { EngineClosedError } from '../../../client/log/errors.ts'
import { TableError, withRights } from './errors.ts'
import { Loader, type LoaderOptions } from './loader.ts'
import { ALL_PARTITIONS, Refreshes } from './refreshes.ts'
import type { TableStatus } from './shapes.ts'
import { Tombstones } from './tombstones.ts'
import { Writer } from './writer.ts'

/** The leaders are asked this often for their time, and for what they have lost or deleted. */
const ASK_MS = 10_000
/** A failover takes less. */
const BEHIND_MS = 5000
/** This is above the default broker.session.timeout.ms, after which a leader that is cut off has a successor. */
const EARLIER_EPOCH_MS_MAX = 10_000
/** A table counts as full when less than this share of `bytesMax` is left. */
const FREE_SHARE_MIN = 0.01
const CURRENT: TableStatus = { state: 'current', reason: null }

export type SessionOptions = Omit<LoaderOptions, 'onTick' | 'onFailure'>

export class Session {
  readonly options: SessionOptions
  readonly loader: Loader
  readonly refreshes: Refreshes
  readonly writer: Writer
  readonly #ending = new AbortController()
  /** Its reason is the error that has ended the session. */
  readonly ended: AbortSignal = this.#ending.signal
  readonly #tombstones: Tombstones
  #askedMs = realClock.nowMs()
  #isAsking = false
  /** The leaders have not responded since this time, by the loader's clock. */
  #unansweredSinceMs = Number.POSITIVE_INFINITY

  constructor(options: SessionOptions) {
    const { leaders, timeoutMs } = options
    const onFailure = this.end
    this.options = options
    this.loader = new Loader({ ...options, onTick: (nowMs) => this.#onTick(nowMs), onFailure })
    this.refreshes = new Refreshes(this.loader, leaders, timeoutMs)
    this.writer = new Writer({ ...options, loader: this.loader, refreshes: this.refreshes, onFailure })
    this.#tombstones = new Tombstones(this.loader, this.writer, (text) =>
      leaders.router.notify(`${leaders.topic}: ${text}`),
    )
  }

  /** The session must have loaded, and must not have ended. */
  get status(): TableStatus {
    const reader = this.loader.current
    if (reader === null) return { state: 'loading', reason: this.loader.reloadReason }
    if (this.#unansweredMs > BEHIND_MS)
      return { state: 'behind', reason: 'its leaders do not confirm that it is current' }
    const obstacle = this.writer.obstacleToAll(reader)
    if (obstacle !== null) return { state: 'read-only', reason: obstacle }
    const { bytesMax } = this.options
    const isFull = reader.rows.bytes > bytesMax * (1 - FREE_SHARE_MIN)
    return isFull ? { state: 'full', reason: `its rows fill its bytesMax of ${bytesMax}` } : CURRENT
  }

  /** Resolves when the topic is read to its end. */
  async loaded(): Promise<void> {
    await this.loader.until(() => true, Number.POSITIVE_INFINITY)
    this.ended.throwIfAborted()
  }

  /** Fails the puts that have no result yet. */
  readonly end = (thrown: unknown): void => {
    if (this.ended.aborted) return
    const { leaders } = this.options
    const error = withRights(leaders.topic, thrown as Error)
    this.#ending.abort(error)
    this.writer.close(new EngineClosedError(`the table ${leaders.topic} has left its leaders`), error)
    this.loader.close()
    // Other readers of the topic share these connections, and retry their requests.
    for (let partition = 0; partition < leaders.partitionCount; partition++)
      leaders.abandon(leaders.leadershipOf(partition).leaderId)
    leaders.close()
  }

  get #unansweredMs(): number {
    return this.loader.nowMs() - this.#unansweredSinceMs
  }

  #onTick(nowMs: number): void {
    const { leaders } = this.options
    this.writer.pending.failOverdue(nowMs)
    this.#tombstones.writeIfDue()
    const isDue = realClock.nowMs() - this.#askedMs > ASK_MS
    if (isDue && !this.#isAsking && this.loader.shown !== null) void this.#ask()
    // A broker that is cut off shows earlier epochs too. But then the real leaders still respond.
    if (leaders.behindForMs > EARLIER_EPOCH_MS_MAX && this.#unansweredMs > BEHIND_MS) {
      const problem = 'the brokers have an earlier state than the table has read, as after a restore'
      this.end(new TableError(`${leaders.topic}: ${problem}`))
    }
  }

  async #ask(): Promise<void> {
    const onAnswered = () => {
      this.#unansweredSinceMs = Number.POSITIVE_INFINITY
    }
    this.#isAsking = true
    this.#askedMs = realClock.nowMs()
    this.#unansweredSinceMs = Math.min(this.#unansweredSinceMs, this.loader.nowMs())
    await this.refreshes.of(ALL_PARTITIONS).then(onAnswered, () => undefined)
    this.#isAsking = false
  }
}
