// Syncs direct logs of `os` topics in time, as their `flush.ms` says, or when somebody asks for it.
//
// Owner: the shard.
import { Deadlines, type Timed } from '../../lib/deadlines.ts'
import type { PartitionLog } from '../../log/partition-log.ts'
import type { SegmentSyncs } from './segment-syncs.ts'

export interface TimedFlushesOptions {
  syncs: SegmentSyncs
  onFailure: (error: Error) => void
  /** Has a tick run soon. */
  wake: () => void
}

interface Flush extends Timed {
  readonly log: PartitionLog
  /** Null until its time has come. */
  syncing: Promise<void> | null
}

export class TimedFlushes {
  readonly #options: TimedFlushesOptions
  readonly #deadlines = new Deadlines<Flush>()
  /** One for each log that has a deadline, or is being synced for it. */
  readonly #flushes = new Map<PartitionLog, Flush>()
  #nowMs = 0

  constructor(options: TimedFlushesOptions) {
    this.#options = options
  }

  /** The log was written: it is synced within `flush.ms`. */
  schedule(log: PartitionLog, nowMs: number): void {
    const { flushMs, durable } = log.config
    const isSynced = durable || log.durableOffset === log.drainedOffset
    if (flushMs === Number.POSITIVE_INFINITY || this.#flushes.has(log) || isSynced) return
    const flush = { log, deadlineMs: nowMs + flushMs, heapIndex: -1, syncing: null }
    this.#flushes.set(log, flush)
    this.#deadlines.add(flush)
  }

  /** Resolves when all that was written of the log by now survives a power cut. Throws if it could not be synced. */
  async sync(log: PartitionLog): Promise<void> {
    const { drainedOffset } = log
    // One that is under way may have begun before the last write.
    await this.#flushes.get(log)?.syncing
    if (log.durableOffset >= drainedOffset) return
    if (log.isTruncating) throw new Error('the log is being truncated')
    const flush = this.#flushes.get(log) ?? { log, deadlineMs: 0, heapIndex: -1, syncing: null }
    this.#flushes.set(log, flush)
    if (flush.syncing === null) {
      this.#deadlines.remove(flush)
      this.#flush(flush)
    }
    await flush.syncing
    if (log.durableOffset < drainedOffset) throw new Error('the log could not be synced')
  }

  /** Once a tick. */
  run(nowMs: number): void {
    this.#nowMs = nowMs
    for (let due = this.#deadlines.popDue(nowMs); due !== undefined; due = this.#deadlines.popDue(nowMs)) {
      this.#flush(due)
    }
  }

  /** When `run` must be called at the latest: Infinity for never. */
  nextDeadlineMs(): number {
    return this.#deadlines.nextMs()
  }

  /** Resolves when the log's files are not being synced here. */
  async whenIdle(log: PartitionLog): Promise<void> {
    await this.#flushes.get(log)?.syncing
  }

  #flush(flush: Flush): void {
    const { log } = flush
    const { drainedOffset } = log
    // Other syncs take care of a topic that is durable now, and of a log that is journaled.
    if (log.isClosed || log.config.durable || !log.isDirect) {
      this.#flushes.delete(log)
      return
    }
    const { syncs, onFailure, wake } = this.#options
    const synced = syncs.syncTo(log, drainedOffset).then(() => {
      this.#flushes.delete(log)
      if (log.config.durable) return
      if (drainedOffset > log.durableOffset) log.advanceDurable(drainedOffset)
      this.schedule(log, this.#nowMs)
    })
    flush.syncing = synced.then(wake, onFailure)
  }
}
