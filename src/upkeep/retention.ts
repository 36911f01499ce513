// Deletes what the logs of this shard need not keep any longer: looks at each every `log.retention.check.interval.ms`, and
// more often at those of which something is kept for slow groups, so that it is told in time when that nears its limit.
//
// Owner: the shard. A check looks at so many logs a tick, so a hundred thousand of them hold nobody up; those of which
// something goes are dealt with together, by promise, and the check goes on when that is durable. It does not wait for logs of
// which something is in memory only: on a full disk they are drained when others have gone. Times that say nothing of the past
// are kept from it: see upkeep/wall-clock-guard.ts.

import type { Disk } from '../lib/env.ts'
import { forEachLimited } from '../lib/limited.ts'
import type { PartitionLog } from '../log/partition-log.ts'
import { expiredCount, undatedSegment } from '../log/retention.ts'
import { loadLargestTimestamp } from '../log/segment/index-files.ts'
import type { Segment } from '../log/segment/segment.ts'
import type { SegmentFiles } from '../log/segment/segment-files.ts'
import type { DescriptorHolds } from '../memory/descriptor-holds.ts'
import { COUNTER, type Counters } from '../observe/counters.ts'
import type { Log } from '../observe/log.ts'
import type { Drainer } from '../storage/write/drainer.ts'
import type { LogStarts, NewLogStart } from './log-starts.ts'
import type { RetentionHolds } from './retention-holds.ts'
import type { WallClockGuard } from './wall-clock-guard.ts'

/** A look may have to wake its log first. */
const LOOKED_AT_A_TICK = 256
/** Their starts are stored at once. */
const LOGS_A_STEP = 1024
/** Between two looks at the logs of which something is held. */
const HELD_CHECK_MS = 10_000
/** Segments whose age is found out at a time. */
const DATED_AT_ONCE = 4
const DRAINED_AT_ONCE = 8

export interface RetentionOptions {
  disk: Disk
  files: SegmentFiles
  holds: DescriptorHolds
  drainer: Drainer
  logs: () => IterableIterator<PartitionLog>
  starts: LogStarts
  retentionHolds: RetentionHolds
  guard: WallClockGuard
  checkIntervalMs: number
  initialDelayMs: number
  producerExpirationMs: () => number
  counters: Counters
  /** The wall clock is trusted. Once a check. */
  onTimeTrusted: (wallMs: number) => void
  onFailure: (error: Error) => void
  log: Log
  /** Has a tick run soon. */
  wake: () => void
}

export class Retention {
  readonly #options: RetentionOptions
  #nextCheckMs = Number.POSITIVE_INFINITY
  #nextHeldCheckMs = Number.POSITIVE_INFINITY
  /** The logs that the check has still to look at, null between checks: a set's, so a loop may leave it and come back. */
  #rest: IterableIterator<PartitionLog> | null = null
  #step: Promise<void> | null = null
  /** Logs of which something may go that is in memory only. */
  readonly #undrained = new Set<PartitionLog>()
  #draining: Promise<void> | null = null
  /** Of these, the ones that have been drained since: looked at next, and then as they are. */
  #drained: PartitionLog[] = []
  #isOfDrained = false

  constructor(options: RetentionOptions) {
    this.#options = options
  }

  /** From here on the logs are complete and have a journal. */
  open(nowMs: number): void {
    this.#nextCheckMs = nowMs + this.#options.initialDelayMs
    this.#nextHeldCheckMs = this.#nextCheckMs
  }

  /** Nothing more is begun; resolves when nothing is under way. */
  async close(): Promise<void> {
    this.#nextCheckMs = Number.POSITIVE_INFINITY
    this.#nextHeldCheckMs = Number.POSITIVE_INFINITY
    this.#rest = null
    this.#undrained.clear()
    this.#options.retentionHolds.close()
    await Promise.all([this.#step, this.#draining])
    this.#drained = []
  }

  nextDeadlineMs(): number {
    if (this.#rest !== null || this.#step !== null) return Number.POSITIVE_INFINITY
    const hasHeld = this.#options.retentionHolds.logs.size > 0
    return hasHeld ? Math.min(this.#nextCheckMs, this.#nextHeldCheckMs) : this.#nextCheckMs
  }

  /** A check goes on in the next tick. */
  get hasMore(): boolean {
    return (this.#rest !== null || this.#drained.length > 0) && this.#step === null
  }

  /** Once a tick. */
  run(nowMs: number, wallMs: number): void {
    if (this.#draining === null && this.#undrained.size > 0) this.#drain()
    if (this.#step !== null) return
    if (!this.hasMore && nowMs < this.nextDeadlineMs()) return
    const timeMs = this.#options.guard.look(nowMs, wallMs)
    this.#rest ??= this.#begin(nowMs, wallMs)
    const found = this.#lookAtLogs(this.#rest, timeMs)
    if (found.length === 0) return
    this.#step = this.#delete(found, nowMs, timeMs)
      .catch((error: Error) => this.#options.onFailure(error))
      .finally(() => {
        this.#step = null
        this.#options.wake()
      })
  }

  #begin(nowMs: number, wallMs: number): IterableIterator<PartitionLog> {
    const { logs, retentionHolds, guard, checkIntervalMs, onTimeTrusted } = this.#options
    const drained = this.#drained
    this.#drained = []
    this.#isOfDrained = drained.length > 0
    if (this.#isOfDrained) return drained.values()
    this.#nextHeldCheckMs = nowMs + Math.min(checkIntervalMs, HELD_CHECK_MS)
    if (nowMs < this.#nextCheckMs) return retentionHolds.logs.values()
    this.#nextCheckMs = nowMs + checkIntervalMs
    if (!guard.isDoubted) onTimeTrusted(wallMs)
    return logs()
  }

  /** Those of which something may go, or is kept for slow groups. */
  #lookAtLogs(rest: IterableIterator<PartitionLog>, timeMs: number): PartitionLog[] {
    const found: PartitionLog[] = []
    let count = 0
    // A `for … of` would close the iterator when this tick's part is done.
    for (let next = rest.next(); next.done !== true; next = rest.next()) {
      const log = next.value
      this.#forgetProducers(log, timeMs)
      const expired = expiredCount(log, timeMs)
      const hasHeld = log.retentionHold !== null && log.retentionHold.bytes > 0
      const undated = undatedSegment(log, expired)
      const last = undated ?? (expired > 0 ? log.segments[expired - 1]! : null)
      const isInMemory = last !== null && last.drainedBytes < last.appendedBytes
      if (isInMemory && !this.#isOfDrained) this.#undrained.add(log)
      else if (expired > 0 || hasHeld || undated !== null) found.push(log)
      if (++count === LOOKED_AT_A_TICK || found.length === LOGS_A_STEP) return found
    }
    this.#rest = null
    return found
  }

  #drain(): void {
    const { drainer, onFailure, wake } = this.#options
    const logs = [...this.#undrained]
    this.#undrained.clear()
    this.#draining = forEachLimited(logs, DRAINED_AT_ONCE, (log) => drainer.drainTo(log, log.highWatermark))
      .then(() => {
        this.#drained = this.#drained.concat(logs)
      }, onFailure)
      .finally(() => {
        this.#draining = null
        wake()
      })
  }

  #forgetProducers(log: PartitionLog, timeMs: number): void {
    const { producers, transactions } = log
    const beforeMs = timeMs - this.#options.producerExpirationMs()
    transactions?.expire(beforeMs)
    if (!producers?.hasExpired(beforeMs, transactions)) return
    log.beforeRowChange()
    producers.expire(beforeMs, transactions)
  }

  async #delete(logs: readonly PartitionLog[], nowMs: number, timeMs: number): Promise<void> {
    const { starts, retentionHolds, counters, log: lines } = this.#options
    await forEachLimited(logs, DATED_AT_ONCE, (log) => this.#dateOldest(log, timeMs))
    await retentionHolds.learn(logs)
    const later: NewLogStart[] = []
    let segments = 0
    let bytes = 0
    for (const log of logs) {
      const count = log.isClosed ? 0 : retentionHolds.release(log, expiredCount(log, timeMs), nowMs)
      if (count === 0) continue
      segments += count
      for (let i = 0; i < count; i++) bytes += log.segments[i]!.appendedBytes
      if (count === log.segments.length) log.roll()
      later.push({ log, offset: log.segments[count]!.baseOffset })
    }
    retentionHolds.tell(logs, nowMs)
    if (later.length === 0) return
    await starts.advance(later)
    counters.add(COUNTER.retentionSegments, segments)
    counters.add(COUNTER.retentionBytes, bytes)
    lines.info({ partitions: later.length, segments, bytes }, 'retention deleted segments')
  }

  /** Finds out the ages that decide. */
  async #dateOldest(log: PartitionLog, timeMs: number): Promise<void> {
    let dated: Segment | null = null
    while (!log.isClosed) {
      const segment = undatedSegment(log, expiredCount(log, timeMs))
      // The same once more: it has grown meanwhile.
      if (segment === null || segment === dated || !(await this.#date(log, segment))) return
      dated = segment
    }
  }

  /** False when that is not possible now: the segment stays till the next check. */
  async #date(log: PartitionLog, segment: Segment): Promise<boolean> {
    const { disk, files, holds, drainer } = this.#options
    // What has come since it was drained.
    if (segment.drainedBytes < segment.appendedBytes) await drainer.drainTo(log, log.highWatermark)
    try {
      const file = await files.openToRead(segment)
      if (file === null) return segment.isGone
      const holder = files.holderOf(segment)
      holds.hold(holder)
      try {
        if (segment.timeIndex === null) await loadLargestTimestamp(disk, segment, file, log.config.indexIntervalBytes)
        segment.fileDate = { ms: await file.modifiedMs(), bytes: segment.drainedBytes }
      } finally {
        holds.release(holder)
      }
      return true
    } catch (error) {
      this.#options.log.error({ err: error }, `${segment.path}: its age cannot be found out`)
      return false
    }
  }
}
