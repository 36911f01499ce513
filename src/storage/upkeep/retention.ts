// Enforces retention on this shard's logs. It checks each log every `log.retention.check.interval.ms`, and logs with a
// retention hold more often, so that the warning comes in time when a hold nears its limit.
//
// Owner: the shard. A check visits a limited number of logs a tick, so a hundred thousand of them stall no request.
// Logs with expired segments are handled together, asynchronously, and the check continues when that is durable. It
// does not wait for logs that must be drained first, since a full disk has room for that only after other deletions.
// `NodeTime` protects it from a wrong clock.

import type { Disk } from '../../base/lib/env.ts'
import { forEachLimited } from '../../base/lib/limited.ts'
import type { NodeTime } from '../../base/lib/node-time.ts'
import type { DescriptorHolds } from '../../base/memory/descriptor-holds.ts'
import { COUNTER, type Counters } from '../../base/observe/counters.ts'
import type { Log } from '../../base/observe/log.ts'
import type { PartitionLog } from '../log/partition-log.ts'
import { expiredBefore, formerProducersOf } from '../log/policy-answers.ts'
import { expiredCount, undatedSegment, undatedSegments } from '../log/retention.ts'
import { loadLargestTimestamp } from '../log/segment/index-files.ts'
import { Segment } from '../log/segment/segment.ts'
import type { SegmentFiles } from '../log/segment/segment-files.ts'
import type { Retained } from '../log/tier-state.ts'
import type { Drainer } from '../shard-storage/write/drainer.ts'
import type { LogStarts, NewLogStart } from './log-starts.ts'
import type { RetentionHolds } from './retention-holds.ts'

/** The number is low because a visit may have to wake a sleeping log. */
const LOGS_PER_TICK = 256
/** The new start offsets of this many logs are stored together. */
const LOGS_PER_STEP = 1024
/** The interval between checks of the logs with a retention hold. */
const HELD_CHECK_MS = 10_000
/** The number of segments whose timestamps are loaded concurrently. */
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
  time: Pick<NodeTime, 'expiryMs'>
  /** See `Inspector.verify`. */
  verify: (log: PartitionLog, offset: number) => Promise<number | null>
  checkIntervalMs: number
  initialDelayMs: number
  producerExpirationMs: () => number
  counters: Counters
  onFailure: (error: Error) => void
  log: Log
  /** Schedules a tick. */
  wake: () => void
}

export class Retention {
  readonly #options: RetentionOptions
  #nextCheckMs = Number.POSITIVE_INFINITY
  #nextHeldCheckMs = Number.POSITIVE_INFINITY
  /** The logs that the check has yet to visit; null between checks. The iterator survives across ticks. */
  #remaining: IterableIterator<PartitionLog> | null = null
  #step: Promise<void> | null = null
  /** Logs whose expired records are still only in memory. */
  readonly #undrained = new Set<PartitionLog>()
  #draining: Promise<void> | null = null
  /** Such logs after their drain. They are checked next, and not put off again. */
  #drained: PartitionLog[] = []
  #isCheckingDrained = false

  constructor(options: RetentionOptions) {
    this.#options = options
  }

  /** Called once the logs are recovered and the journal is open. */
  open(nowMs: number): void {
    this.#nextCheckMs = nowMs + this.#options.initialDelayMs
    this.#nextHeldCheckMs = this.#nextCheckMs
  }

  /** Starts no more work, and resolves when none is in flight. */
  async close(): Promise<void> {
    this.#nextCheckMs = Number.POSITIVE_INFINITY
    this.#nextHeldCheckMs = Number.POSITIVE_INFINITY
    this.#remaining = null
    this.#undrained.clear()
    this.#options.retentionHolds.close()
    await Promise.all([this.#step, this.#draining])
    this.#drained = []
  }

  nextDeadlineMs(): number {
    if (this.#remaining !== null || this.#step !== null) return Number.POSITIVE_INFINITY
    const hasHeld = this.#options.retentionHolds.logs.size > 0
    return hasHeld ? Math.min(this.#nextCheckMs, this.#nextHeldCheckMs) : this.#nextCheckMs
  }

  /** Whether a check continues in the next tick. */
  get hasMore(): boolean {
    return (this.#remaining !== null || this.#drained.length > 0) && this.#step === null
  }

  /** Called once a tick. */
  run(nowMs: number): void {
    if (this.#draining === null && this.#undrained.size > 0) this.#drain()
    if (this.#step !== null) return
    if (!this.hasMore && nowMs < this.nextDeadlineMs()) return
    const timeMs = this.#options.time.expiryMs()
    this.#remaining ??= this.#begin(nowMs)
    const found = this.#visitLogs(this.#remaining, timeMs)
    if (found.length === 0) return
    this.#step = this.#delete(found, nowMs, timeMs)
      .catch((error: Error) => this.#options.onFailure(error))
      .finally(() => {
        this.#step = null
        this.#options.wake()
      })
  }

  #begin(nowMs: number): IterableIterator<PartitionLog> {
    const { logs, retentionHolds, checkIntervalMs } = this.#options
    const drained = this.#drained
    this.#drained = []
    this.#isCheckingDrained = drained.length > 0
    if (this.#isCheckingDrained) return drained.values()
    this.#nextHeldCheckMs = nowMs + Math.min(checkIntervalMs, HELD_CHECK_MS)
    if (nowMs < this.#nextCheckMs) return retentionHolds.logs.values()
    this.#nextCheckMs = nowMs + checkIntervalMs
    return logs()
  }

  /** Returns the logs that may have expired segments, or hold some for slow groups. */
  #visitLogs(remaining: IterableIterator<PartitionLog>, timeMs: number): PartitionLog[] {
    const found: PartitionLog[] = []
    let count = 0
    // A `for … of` would close the iterator when this tick's part is done.
    for (let next = remaining.next(); next.done !== true; next = remaining.next()) {
      const log = next.value
      this.#expireProducers(log, timeMs)
      const expired = expiredCount(log, timeMs)
      const hasHeld = log.retentionHold !== null && (log.retentionHold.bytes > 0 || expiredBefore(log) > 0)
      const undated = undatedSegment(log, expired)
      const last = undated ?? (expired > 0 ? log.retained[expired - 1]! : null)
      const isInMemory = last !== null && last.drainedBytes < last.appendedBytes
      if (isInMemory && !this.#isCheckingDrained) this.#undrained.add(log)
      else if (expired > 0 || hasHeld || undated !== null) found.push(log)
      if (++count === LOGS_PER_TICK || found.length === LOGS_PER_STEP) return found
    }
    this.#remaining = null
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

  #expireProducers(log: PartitionLog, timeMs: number): void {
    const { producers, transactions } = log
    const beforeMs = timeMs - this.#options.producerExpirationMs()
    transactions?.expire(beforeMs)
    formerProducersOf(log)?.expire(beforeMs)
    producers?.expire(beforeMs, transactions, () => log.beforeRowChange())
  }

  async #delete(logs: readonly PartitionLog[], nowMs: number, timeMs: number): Promise<void> {
    const { starts, retentionHolds, counters, log: lines } = this.#options
    await forEachLimited(logs, DATED_AT_ONCE, (log) => this.#dateOldest(log, timeMs))
    await retentionHolds.refreshOffsets(logs)
    await forEachLimited(logs, DATED_AT_ONCE, (log) => this.#confirmDates(log, timeMs))
    const later: NewLogStart[] = []
    let segments = 0
    let bytes = 0
    for (const log of logs) {
      const count = log.isClosed ? 0 : retentionHolds.release(log, confirmedCount(log, timeMs), nowMs)
      if (count === 0) {
        // The records that a policy declares expired go from within a segment too, as far as the groups have read.
        const offset = log.isClosed
          ? 0
          : Math.min(expiredBefore(log), log.retentionHold?.readOffset ?? 0, log.highWatermark)
        if (offset > log.logStartOffset) later.push({ log, offset })
        continue
      }
      segments += count
      const { retained } = log
      for (let i = 0; i < count; i++) bytes += retained[i]!.appendedBytes
      if (count === retained.length) log.roll()
      later.push({ log, offset: (retained[count] ?? log.active).baseOffset })
    }
    retentionHolds.report(logs, nowMs)
    if (later.length === 0) return
    await starts.advance(later)
    counters.add(COUNTER.retentionSegments, segments)
    counters.add(COUNTER.retentionBytes, bytes)
    lines.info({ partitions: later.length, segments, bytes }, 'retention deleted segments')
  }

  /**
   * Damage may hide a segment's newest timestamp, and all replicas would follow a deletion. So the batch with the
   * largest timestamp is checked first, and so is the last one, which a walk of the headers may not have reached.
   */
  async #confirmDates(log: PartitionLog, timeMs: number): Promise<void> {
    for (const segment of log.retained.slice(agelessCount(log), expiredCount(log, timeMs))) {
      if (!isUnconfirmed(segment)) continue
      const offsets = [segment.baseOffset + Math.max(0, segment.largestTimestampOffset), log.endOffsetOf(segment) - 1]
      for (const offset of offsets) {
        const isChecked = (await this.#options.verify(log, offset)) !== null
        if (!isChecked || segment.isGone || log.damage?.segments.has(segment.baseOffset)) return
      }
      segment.isDatedByHeaders = false
    }
  }

  /** Loads the timestamps that decide which segments have expired. */
  async #dateOldest(log: PartitionLog, timeMs: number): Promise<void> {
    for (const segment of undatedSegments(log, timeMs)) {
      if (log.isClosed || !(await this.#date(log, segment, timeMs))) return
    }
  }

  /** Returns false if the timestamps cannot be loaded now. The segment then stays until the next check. */
  async #date(log: PartitionLog, segment: Segment, timeMs: number): Promise<boolean> {
    const { disk, files, holds, drainer } = this.#options
    // Its age counts from this start, because a file that does not come back must not hold up retention for ever.
    if (log.damage?.segments.get(segment.baseOffset)?.state === 'absent') {
      segment.fileDate = { ms: timeMs, bytes: segment.appendedBytes }
      return true
    }
    // More batches were appended since the last drain.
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
      this.#options.log.error({ err: error }, `${segment.path}: cannot read the segment's timestamps`)
      return false
    }
  }
}

/** Counts the segments that go whatever their age. */
function agelessCount(log: PartitionLog): number {
  return expiredCount(log, Number.NEGATIVE_INFINITY)
}

/** Counts the expired segments, up to the first whose age decides and is not confirmed. */
function confirmedCount(log: PartitionLog, timeMs: number): number {
  const { retained } = log
  const expired = expiredCount(log, timeMs)
  let count = agelessCount(log)
  while (count < expired && !isUnconfirmed(retained[count]!) && !awaitsRecords(log, retained, count)) count++
  return count
}

/** The records that a repair may still bring back can be younger than the segment's others. */
function awaitsRecords({ damage, endOffset }: PartitionLog, retained: readonly Retained[], index: number): boolean {
  if (damage === null || damage.isLost) return false
  return damage.hasHoleBetween(retained[index]!.baseOffset, retained[index + 1]?.baseOffset ?? endOffset)
}

function isUnconfirmed(segment: Retained): segment is Segment {
  return segment instanceof Segment && segment.isDatedByHeaders
}
