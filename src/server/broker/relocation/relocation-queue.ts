// Keeps the relocations that were asked for, and carries them out one after the other. The queue is only in memory.
//
// Owner: the control thread.
// Invariant: a replica has at most one relocation that is not cancelled, so the last request for it wins.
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

  get failures(): (FailedRelocation & NamedPartition)[] {
    return [...this.#failures.values()]
  }

  hasFailed(partition: NamedPartition): boolean {
    return this.#failures.has(keyOf(partition))
  }

  /** With `isThere` the metadata has the replica in that directory, so the wish only cancels an earlier one. */
  add(wish: Wish, isThere: boolean): void {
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
    if (this.#isClosed || (isThere && running === null)) return
    const entry: Entry = { ...wish, state: 'queued', reason: null, copiedBytes: 0, offsetLag: -1, isCancelled: false }
    this.#queued.set(key, entry)
    this.#working ??= this.#work().catch(this.#options.onFatal)
  }

  /** Cancels all. Resolves when the one in progress has ended, which may need the controller. */
  async close(): Promise<void> {
    const count = this.all.length
    if (count > 0) this.#options.log.warn({ replicas: count }, 'the shutdown ends moves between log directories')
    this.#isClosed = true
    this.#queued.clear()
    if (this.#running !== null) this.#running.isCancelled = true
    await this.#working
  }

  async #work(): Promise<void> {
    // The shards get a batch of metadata only after its listeners have run, one of which may be the caller.
    await Promise.resolve()
    for (const [key, entry] of this.#queued) {
      this.#queued.delete(key)
      if (entry.isUnasked && !this.#options.mayBalance()) continue
      this.#running = entry
      this.#onEnded(entry, await this.#options.relocate(this.#orderOf(entry)))
      this.#running = null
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
      isCancelled: () => entry.isCancelled,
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
      if (this.#failures.size === FAILURES_MAX) this.#failures.delete(this.#failures.keys().next().value!)
      this.#failures.set(keyOf(entry), { topic, topicId, partition, to, reason })
    }
  }
}

function keyOf({ topicId, partition }: NamedPartition): string {
  return `${topicId} ${partition}`
}
