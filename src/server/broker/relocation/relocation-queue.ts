// Keeps the relocations that were asked for, and carries them out one after the other.
//
// Owner: the control thread.
// Invariant: a replica has at most one relocation that is not cancelled, so the last request for it wins.

import { setNewest } from '../../../base/lib/set-newest.ts'
import type { FailedRelocation, RelocationState } from '../../../base/model/private-calls.ts'
import type { Log } from '../../../base/observe/log.ts'
import type { NamedPartition } from '../../../storage/shard-storage/relocation/notes.ts'
import type { Order } from './relocate.ts'

const FAILURES_MAX = 1000

export interface Wish extends NamedPartition {
  /** The index of the log directory. */
  readonly to: number
  /** The balancer has planned it, and no operator has asked for it. */
  readonly isUnasked: boolean
}

export interface QueuedRelocation
  extends Wish,
    Pick<RelocationState, 'state' | 'reason' | 'copiedBytes' | 'offsetLag'> {}

type Entry = { -readonly [Key in keyof QueuedRelocation]: QueuedRelocation[Key] } & { isCancelled: boolean }

export interface RelocationQueueOptions {
  /** The paths of the log directories. */
  readonly paths: readonly string[]
  readonly relocate: (order: Order) => Promise<string | null>
  readonly bytesPerSecond: (isUnasked: boolean) => number
  /** Whether the balancer may begin a move now. */
  readonly mayBalance: () => boolean
  /** Called when `asked` may have changed. */
  readonly onChanged: () => void
  readonly log: Log
  readonly onFatal: (error: Error) => void
}

export class RelocationQueue {
  readonly #options: RelocationQueueOptions
  readonly #queued = new Map<string, Entry>()
  readonly #failures = new Map<string, FailedRelocation & NamedPartition>()
  #running: Entry | null = null
  /** It is null while the queue is empty. */
  #working: Promise<void> | null = null
  #isClosed = false

  constructor(options: RelocationQueueOptions) {
    this.#options = options
  }

  /** The one in progress comes first. */
  get all(): QueuedRelocation[] {
    return [...(this.#running === null ? [] : [this.#running]), ...this.#queued.values()]
  }

  /** The wishes that a start must resume, in their order. The balancer plans its own anew. */
  get asked(): Wish[] {
    const running = this.#running === null || this.#running.isCancelled ? [] : [this.#running]
    return [...running, ...this.#queued.values()].filter(({ isUnasked }) => !isUnasked)
  }

  get failures(): (FailedRelocation & NamedPartition)[] {
    return [...this.#failures.values()]
  }

  hasFailed(partition: NamedPartition): boolean {
    return this.#failures.has(keyOf(partition))
  }

  /** With `isThere` the metadata has the replica in that directory, so the wish only cancels an earlier one. */
  add(wish: Wish, isThere: boolean): void {
    this.#enter(wish, isThere)
    this.#options.onChanged()
  }

  #enter(wish: Wish, isThere: boolean): void {
    const key = keyOf(wish)
    const running = this.#running !== null && keyOf(this.#running) === key ? this.#running : null
    this.#failures.delete(key)
    this.#queued.delete(key)
    if (running?.to === wish.to && !running.isCancelled) {
      running.isUnasked &&= wish.isUnasked
      return
    }
    // It may be past its switch. The new wish then brings the replica back.
    if (running !== null) running.isCancelled = true
    if (isThere && running === null) return
    const entry: Entry = { ...wish, state: 'queued', reason: null, copiedBytes: 0, offsetLag: -1, isCancelled: false }
    this.#queued.set(key, entry)
    if (!this.#isClosed) this.#working ??= this.#work().catch(this.#options.onFatal)
  }

  /** Stops, but forgets no wish. Resolves when the one in progress is undone or done, which may need the controller. */
  async close(): Promise<void> {
    const replicas = this.asked.length
    if (replicas > 0) this.#options.log.info({ replicas }, 'the next start resumes moves between log directories')
    this.#isClosed = true
    await this.#working
  }

  async #work(): Promise<void> {
    // The shards get a batch of metadata only after its listeners have run, one of which may be the caller.
    await Promise.resolve()
    for (const [key, entry] of this.#queued) {
      if (this.#isClosed) break
      this.#queued.delete(key)
      if (entry.isUnasked && !this.#options.mayBalance()) continue
      this.#running = entry
      const reason = await this.#options.relocate(this.#orderOf(entry))
      // One that the shutdown has interrupted stays the first of the queue.
      if (this.#isClosed && reason !== null) break
      this.#onEnded(entry, reason)
      this.#running = null
      this.#options.onChanged()
    }
    this.#working = null
  }

  #orderOf(entry: Entry): Order {
    const { topic, topicId, partition, to } = entry
    entry.state = 'copying'
    return {
      topic,
      topicId,
      partition,
      to,
      bytesPerSecond: () => this.#options.bytesPerSecond(entry.isUnasked),
      isCancelled: () => entry.isCancelled || this.#isClosed,
      onProgress: ({ copiedBytes, offsetLag }) => Object.assign(entry, { copiedBytes, offsetLag }),
      onWaiting: (reason) => Object.assign(entry, { reason, state: reason === null ? 'copying' : 'waiting' }),
    }
  }

  #onEnded(entry: Entry, reason: string | null): void {
    const { paths, log } = this.#options
    const { topic, topicId, partition, copiedBytes, isUnasked } = entry
    const to = paths[entry.to]!
    const name = `${topic}-${partition}`
    if (reason === null) log.info({ copiedBytes, isUnasked }, `${name} is in ${to} now`)
    else if (entry.isCancelled) log.info(`the move of ${name} to ${to} is cancelled`)
    else {
      log.warn(`${name} could not move to ${to}, and stays where it is: ${reason}`)
      setNewest(this.#failures, keyOf(entry), { topic, topicId, partition, to, reason }, FAILURES_MAX)
    }
  }
}

function keyOf({ topicId, partition }: NamedPartition): string {
  return `${topicId} ${partition}`
}
