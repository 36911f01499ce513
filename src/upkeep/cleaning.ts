// Compacts the logs of this shard, one at a time, the dirtiest first: looks at those whose policy is `compact` every
// `log.cleaner.backoff.ms`, and at once again while there is one to clean.
//
// Owner: the shard. A look takes so many logs a tick. The pass itself runs on another thread (cleaner/clean-log.ts); each
// segment that it has written is put in its place here (see segment-replacements.ts).
//
// A segment is cleaned once the last durable checkpoint knows it by name only: so recovery never looks for what is gone.
// A pass that fails is tried again later, a few times; then its log is set aside for an hour each time, and the others go on.

import type { CleaningReport } from '../cleaner/clean-log.ts'
import { type Cleanable, cleanable, segmentsToDate } from '../cleaner/cleanable.ts'
import { type CleaningJob, cleaningJob } from '../cleaner/cleaning-job.ts'
import type { SegmentChange } from '../cleaner/segment-swap.ts'
import type { Disk } from '../lib/env.ts'
import type { PartitionLog } from '../log/partition-log.ts'
import { loadFirstTimestamp, loadLargestTimestamp } from '../log/segment/index-files.ts'
import type { Segment } from '../log/segment/segment.ts'
import type { SegmentFiles } from '../log/segment/segment-files.ts'
import type { DescriptorHolds } from '../memory/descriptor-holds.ts'
import { COUNTER, type Counters } from '../observe/counters.ts'
import type { Log } from '../observe/log.ts'
import type { OffsetChange } from '../storage/disk/offset-checkpoint.ts'
import type { Drainer } from '../storage/write/drainer.ts'
import type { RetentionHolds } from './retention-holds.ts'
import type { SegmentReplacements } from './segment-replacements.ts'
import type { WallClockGuard } from './wall-clock-guard.ts'

const LOOKED_AT_A_TICK = 2048
/** Segments whose times are found out between two looks. */
const DATED_AT_ONCE = 256
/** So often in a row a pass may fail; how long it waits after the first time, then twice as long, and so on. */
const FAILURES_MAX = 4
const RETRY_MS = 30_000
const SET_ASIDE_MS = 3_600_000

/** Who carries out a pass asks for this. */
export interface CleaningGuide {
  /** Puts the segment in its place; false: the log has changed, and the pass is to end. */
  swapIn(change: SegmentChange): Promise<boolean>
  /** The pass is to end. */
  readonly signal: AbortSignal
}

/** Resolves when the pass is over, to null if it was to end before; rejects when it failed, or who carried it out. */
export type CleanElsewhere = (job: CleaningJob, guide: CleaningGuide) => Promise<CleaningReport | null>

export interface CleaningOptions {
  disk: Disk
  files: SegmentFiles
  holds: DescriptorHolds
  drainer: Drainer
  replacements: SegmentReplacements
  retentionHolds: RetentionHolds
  /** Those whose policy is `compact`. */
  logs: () => ReadonlySet<PartitionLog>
  /** Every replica of the log has what is committed. */
  areAllInSync: (log: PartitionLog) => boolean
  guard: WallClockGuard
  isEnabled: boolean
  backoffMs: number
  clean: CleanElsewhere
  /** Resolves when a checkpoint is durable that was begun later. */
  checkpoint: () => Promise<void>
  /** In Kafka's own checkpoint; durable when it resolves. */
  storeCleanOffsets: (changes: readonly OffsetChange[]) => Promise<void>
  counters: Counters
  /** The log directory is lost for this process. */
  onFailure: (error: Error) => void
  log: Log
  /** Has a tick run soon. */
  wake: () => void
}

/** As of the last look at all logs. */
export interface CleaningState {
  dirtyBytes: number
  dirtyRatioMax: number
  /** Since the last look. */
  idleMs: number
  logsSetAside: number
}

/** Of a log that could not be cleaned, or no further than it was. */
interface Trouble {
  failures: number
  retryAtMs: number
}

export class Cleaning {
  readonly #options: CleaningOptions
  #nextLookMs = Number.POSITIVE_INFINITY
  /** The logs that the look has still to come to; null between two looks. */
  #rest: IterableIterator<PartitionLog> | null = null
  #found: Cleanable | null = null
  #dirtyBytes = 0
  #dirtyRatioMax = 0
  #undated: { readonly log: PartitionLog; readonly segment: Segment }[] = []
  /** Read: if they have no time still, none of their records has one. */
  readonly #timeless = new WeakSet<Segment>()
  /** Logs with a segment that could not be read, and when to look at them again: as long nobody knows how young they are. */
  readonly #undatable = new WeakMap<PartitionLog, number>()
  readonly #troubles = new Map<PartitionLog, Trouble>()
  #pass: { readonly log: PartitionLog | null; readonly abort: AbortController; readonly done: Promise<void> } | null =
    null
  #state = { dirtyBytes: 0, dirtyRatioMax: 0, logsSetAside: 0 }
  #lookedAtMs = 0
  #nowMs = 0
  #isClosed = false

  constructor(options: CleaningOptions) {
    this.#options = options
  }

  get state(): CleaningState {
    return { ...this.#state, idleMs: this.#nowMs - this.#lookedAtMs }
  }

  /** From here on the logs are complete and have a journal. */
  open(nowMs: number): void {
    this.#lookedAtMs = nowMs
    if (this.#options.isEnabled) this.#nextLookMs = nowMs + this.#options.backoffMs
  }

  /** Nothing more is begun; resolves when nothing is under way. */
  async close(): Promise<void> {
    this.#isClosed = true
    this.#nextLookMs = Number.POSITIVE_INFINITY
    this.#rest = null
    this.#pass?.abort.abort()
    await this.#pass?.done
  }

  /** The log is closed, or about to move: resolves when nothing of it is written any more. */
  async leave(log: PartitionLog): Promise<void> {
    this.#troubles.delete(log)
    if (this.#pass?.log !== log) return
    this.#pass.abort.abort()
    await this.#pass.done
  }

  nextDeadlineMs(): number {
    const isAwaited = this.#rest === null && this.#pass === null && this.#options.logs().size > 0
    return isAwaited ? this.#nextLookMs : Number.POSITIVE_INFINITY
  }

  /** A look goes on in the next tick. */
  get hasMore(): boolean {
    return this.#rest !== null && this.#pass === null
  }

  /** Once a tick. */
  run(nowMs: number, wallMs: number): void {
    this.#nowMs = nowMs
    if (this.#pass !== null || (this.#rest === null && nowMs < this.#nextLookMs)) return
    const timeMs = this.#options.guard.look(nowMs, wallMs)
    if (this.#rest === null) this.#beginLook()
    if (!this.#look(nowMs, timeMs)) return
    this.#endLook(nowMs)
    this.#nextLookMs = nowMs + this.#options.backoffMs
    const { log } = this.#found ?? { log: null }
    if (this.#undated.length > 0) this.#begin(null, () => this.#dateSegments())
    else if (log !== null) this.#begin(log, (signal) => this.#clean(this.#found!, timeMs, signal))
  }

  #beginLook(): void {
    this.#rest = this.#options.logs().values()
    this.#found = null
    this.#dirtyBytes = 0
    this.#dirtyRatioMax = 0
    this.#undated = []
  }

  /** True when all were looked at. */
  #look(nowMs: number, timeMs: number): boolean {
    let count = 0
    for (const log of this.#rest!) {
      this.#lookAt(log, nowMs, timeMs)
      if (++count === LOOKED_AT_A_TICK) return false
    }
    this.#rest = null
    return true
  }

  #lookAt(log: PartitionLog, nowMs: number, timeMs: number): void {
    if (log.isMoving || (this.#undatable.get(log) ?? 0) > nowMs) return
    for (const segment of segmentsToDate(log)) {
      const isDated = segment.firstTimestamp >= 0 && segment.largestTimestamp >= 0
      if (isDated || this.#timeless.has(segment) || this.#undated.length === DATED_AT_ONCE) continue
      this.#undated.push({ log, segment })
    }
    const found = cleanable(log, timeMs)
    if (found === null) return
    this.#dirtyBytes += found.dirtyBytes
    this.#dirtyRatioMax = Math.max(this.#dirtyRatioMax, found.dirtyRatio)
    if (!found.isDue || (this.#troubles.get(log)?.retryAtMs ?? 0) > nowMs) return
    if (this.#found === null || found.dirtyRatio > this.#found.dirtyRatio) this.#found = found
  }

  #endLook(nowMs: number): void {
    let logsSetAside = 0
    for (const { failures } of this.#troubles.values()) if (failures === FAILURES_MAX) logsSetAside++
    this.#state = { dirtyBytes: this.#dirtyBytes, dirtyRatioMax: this.#dirtyRatioMax, logsSetAside }
    this.#lookedAtMs = nowMs
  }

  /** What takes longer than a tick; then there is another look at once. */
  #begin(log: PartitionLog | null, work: (signal: AbortSignal) => Promise<void>): void {
    const abort = new AbortController()
    const done = work(abort.signal)
      .catch((error: Error) => this.#options.onFailure(error))
      .finally(() => {
        this.#pass = null
        if (!this.#isClosed) this.#nextLookMs = 0
        this.#options.wake()
      })
    this.#pass = { log, abort, done }
  }

  async #dateSegments(): Promise<void> {
    const { disk, files, holds } = this.#options
    for (const { log, segment } of this.#undated) {
      this.#undatable.set(log, this.#nowMs + RETRY_MS)
      try {
        const file = await files.openToRead(segment)
        if (file === null) continue
        const holder = files.holderOf(segment)
        holds.hold(holder)
        try {
          await loadFirstTimestamp(segment, file)
          if (segment.timeIndex === null) await loadLargestTimestamp(disk, segment, file, log.config.indexIntervalBytes)
          this.#timeless.add(segment)
          this.#undatable.delete(log)
        } finally {
          holds.release(holder)
        }
      } catch (error) {
        this.#options.log.error({ err: error }, `${segment.path}: its age cannot be found out`)
      }
    }
  }

  async #clean(found: Cleanable, timeMs: number, signal: AbortSignal): Promise<void> {
    const { drainer, checkpoint, clean, replacements, retentionHolds, areAllInSync } = this.#options
    const { counters, log: lines } = this.#options
    const { log } = found
    const { topic, partition } = log.identity
    const name = `${topic}-${partition}`
    await drainer.drainTo(log, log.highWatermark)
    if (log.checkpoint.durableOffset < found.endOffset) {
      log.beforeRowChange()
      // If the topic is deleted and made anew, the checkpoint waits for the new directory, and that one for this pass to end.
      await Promise.race([checkpoint(), untilAborted(signal)])
    }
    await retentionHolds.learn([log])
    if (log.isClosed || log.isMoving || signal.aborted || log.checkpoint.durableOffset < found.endOffset) return
    const segments = [...log.segments]
    const { logStartOffset } = log
    let report: CleaningReport | null
    try {
      const swapIn = async (change: SegmentChange) => {
        // Before the first offset is left out, for whoever reads the log has to know; a pass may end in the middle.
        if (log.cleanOffset === 0) await this.#storeCleanOffset(log, 1)
        return await replacements.replace(log, segments, change)
      }
      const hold = log.retentionHold?.tombstoneLimits(this.#nowMs)
      report = await clean(cleaningJob(found, timeMs, !areAllInSync(log), hold), { swapIn, signal })
    } catch (error) {
      // What it was about to read may have been deleted.
      const isLeft = log.isClosed || signal.aborted || log.logStartOffset > logStartOffset
      if (!isLeft) this.#onTrouble(log, name, error as Error)
      return
    }
    if (report === null || log.isClosed) return
    const { cleanOffset, readBytes, writtenBytes, keys, tombstones } = report
    retentionHolds.onCleaned(log, tombstones, this.#nowMs)
    retentionHolds.tell([log], this.#nowMs)
    if (cleanOffset > found.dirtyOffset) this.#troubles.delete(log)
    else this.#troubles.set(log, { failures: 0, retryAtMs: this.#nowMs + RETRY_MS })
    await this.#storeCleanOffset(log, Math.min(cleanOffset, log.endOffset))
    counters.add(COUNTER.cleanedLogs, 1)
    counters.add(COUNTER.cleanerReadBytes, readBytes)
    counters.add(COUNTER.cleanerWrittenBytes, writtenBytes)
    lines.info({ partition: name, cleanOffset, keys, readBytes, writtenBytes }, 'a log was compacted')
  }

  async #storeCleanOffset(log: PartitionLog, offset: number): Promise<void> {
    const { topic, partition } = log.identity
    log.markClean(offset)
    await this.#options.storeCleanOffsets([{ topic, partition, offset }])
  }

  #onTrouble(log: PartitionLog, name: string, error: Error): void {
    const trouble = this.#troubles.get(log) ?? { failures: 0, retryAtMs: 0 }
    this.#troubles.set(log, trouble)
    trouble.failures = Math.min(trouble.failures + 1, FAILURES_MAX)
    const isLast = trouble.failures === FAILURES_MAX
    const waitMs = isLast ? SET_ASIDE_MS : RETRY_MS * 2 ** (trouble.failures - 1)
    trouble.retryAtMs = this.#nowMs + waitMs
    const what = isLast ? 'it is set aside for an hour' : `it is tried again in ${waitMs / 1000} s`
    this.#options.log.error({ err: error }, `${name} could not be compacted: ${what}`)
  }
}

function untilAborted(signal: AbortSignal): Promise<void> {
  // The event comes only once.
  if (signal.aborted) return Promise.resolve()
  return new Promise((resolve) => signal.addEventListener('abort', () => resolve(), { once: true }))
}
