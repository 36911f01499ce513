// Fsyncs the direct logs of `os` topics as their `flush.ms` says, or on request.
//
// Owner: the shard.
import { Deadlines, type Timed } from '../../../base/lib/deadlines.ts'
import type { PartitionLog } from '../../log/partition-log.ts'
import type { SegmentSyncs } from './segment-syncs.ts'

export interface TimedFlushesOptions {
  syncs: SegmentSyncs
  onFailure: (error: Error) => void
  /** Schedules a tick. */
  wake: () => void
}

interface Flush extends Timed {
  readonly log: PartitionLog
  /** Null until the fsync begins. */
  syncing: Promise<void> | null
}

export class TimedFlushes {
  readonly #options: TimedFlushesOptions
  readonly #deadlines = new Deadlines<Flush>()
  /** One flush for each log that has a deadline or an fsync in flight. */
  readonly #flushes = new Map<PartitionLog, Flush>()
  #nowMs = 0

  constructor(options: TimedFlushesOptions) {
    this.#options = options
  }

  /** Called after a write. The log is then fsynced within `flush.ms`. */
  schedule(log: PartitionLog, nowMs: number): void {
    const { flushMs, durable } = log.config
    const isSynced = durable || log.durableOffset === log.drainedOffset
    if (flushMs === Number.POSITIVE_INFINITY || this.#flushes.has(log) || isSynced) return
    const flush = { log, deadlineMs: nowMs + flushMs, heapIndex: -1, syncing: null }
    this.#flushes.set(log, flush)
    this.#deadlines.add(flush)
  }

  /** Resolves when everything written to the log so far survives a power cut. Rejects if it could not be fsynced. */
  async sync(log: PartitionLog): Promise<void> {
    const { drainedOffset } = log
    // The fsync in flight may have begun before the last write.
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
    if (log.durableOffset < drainedOffset) throw new Error('the log could not be fsynced')
  }

  /** Called once a tick. */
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

  /** Resolves when the log's files are not being fsynced here. */
  async whenIdle(log: PartitionLog): Promise<void> {
    await this.#flushes.get(log)?.syncing
  }

  #flush(flush: Flush): void {
    const { log } = flush
    const { drainedOffset } = log
    // Other code fsyncs a log that is durable or journaled by now.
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
