// Fsyncs the logs that stream (journal-bypass.ts) while more is written to them, and commits what is fsynced.
//
// Owner: the shard. Each log has one fsync in flight. While no request waits for it, an fsync lingers to gather more
// bytes, since it takes as long for few as for many.
//
// From time to time a journal entry records how far a log is fsynced. That lets recovery tell corruption, which it
// reports, from a write torn by a power cut, which it truncates.
import type { StreamBounds } from '../../config/limits.ts'
import { Deadlines, type Timed } from '../../lib/deadlines.ts'
import { ENTRY_SYNCED } from '../../log/entry-kinds.ts'
import type { PartitionLog } from '../../log/partition-log.ts'
import type { Segment } from '../../log/segment/segment.ts'
import type { SegmentEnd } from '../../log/write-state.ts'
import type { JournalBypass } from './journal-bypass.ts'
import type { JournalEntryWriter } from './journal-entry-writer.ts'
import type { SegmentSyncs } from './segment-syncs.ts'

export interface StreamSyncsOptions {
  syncs: SegmentSyncs
  bypass: JournalBypass
  entries: JournalEntryWriter
  bounds: StreamBounds
  onSynced: () => void
  /** Called when the log may be written again, after `isBehind`. */
  onResumed: (log: PartitionLog) => void
  onFailure: (error: Error) => void
  /** Schedules a tick. */
  wake: () => void
}

/** The longest that an fsync lingers. */
const LINGER_MS = 5

interface Stream extends Timed {
  readonly log: PartitionLog
  /** The log was last written to this segment. */
  segment: Segment
  /** Bytes that are written but not known to be fsynced. */
  unsyncedBytes: number
  /** Bytes fsynced since the last journal entry. */
  unrecordedBytes: number
  /** Whether a write waits for the fsync. */
  isAwaited: boolean
  /** Null while no fsync is in flight. */
  syncing: Promise<void> | null
}

export class StreamSyncs {
  readonly #options: StreamSyncsOptions
  readonly #streams = new Map<PartitionLog, Stream>()
  /** The streams whose next fsync lingers. */
  readonly #lingering = new Deadlines<Stream>()
  /** The number of streams with bytes that are not fsynced. */
  #busyCount = 0
  #nowMs = 0

  constructor(options: StreamSyncsOptions) {
    this.#options = options
  }

  get isIdle(): boolean {
    return this.#busyCount === 0
  }

  /** Called when `bytes` were written to the segment, starting with the record at `offset`. */
  onWritten(log: PartitionLog, segment: Segment, offset: number, bytes: number): void {
    const stream = this.#streams.get(log) ?? this.#open(log, segment)
    if (stream.unsyncedBytes === 0) this.#busyCount++
    // Everything before this write is fsynced.
    if (log.writes.syncedEnd === null) {
      log.writes.syncedTo({ offset, segment, bytes: segment.drainedBytes - bytes })
    }
    stream.segment = segment
    stream.unsyncedBytes += bytes
    if (stream.syncing === null) this.#syncSoon(stream)
  }

  /**
   * Whether the log's next write and its fsync can be joined: nothing earlier needs an fsync, and no request waits for
   * the write alone.
   */
  canJoin(log: PartitionLog): boolean {
    const isAwaited = log.waits.awaitOnlyFsync || !log.partition.isLeader
    return isAwaited && log.writes.syncedEnd === null && this.#streams.get(log)?.syncing == null
  }

  /** Called when `bytes` were written and fsynced together, and nothing else of the log needs an fsync. */
  onJoined(log: PartitionLog, segment: Segment, bytes: number): void {
    const stream = this.#streams.get(log) ?? this.#open(log, segment)
    this.#options.onSynced()
    this.#report(stream, log.durableOffset, bytes)
  }

  /** Whether so much waits for an fsync that the log's next write must wait too. `onResumed` ends that. */
  isBehind(log: PartitionLog): boolean {
    const stream = this.#streams.get(log)
    if (stream === undefined || stream.unsyncedBytes < this.#options.bounds.unsyncedBytesMax) return false
    stream.isAwaited = true
    return true
  }

  /** Ends the lingering, because a request waits for the log's last records. */
  syncSoon(log: PartitionLog): void {
    const stream = this.#streams.get(log)
    if (stream !== undefined && stream.heapIndex >= 0) this.#syncSoon(stream)
  }

  /** Called once a tick. */
  run(nowMs: number): void {
    this.#nowMs = nowMs
    for (let due = this.#lingering.popDue(nowMs); due !== undefined; due = this.#lingering.popDue(nowMs))
      this.#begin(due)
  }

  /** When `run` must be called at the latest: Infinity for never. */
  nextDeadlineMs(): number {
    return this.#lingering.nextMs()
  }

  /** Resolves when no fsync of the log is in flight or scheduled here. Nothing may be appended meanwhile. */
  async whenIdle(log: PartitionLog): Promise<void> {
    const stream = this.#streams.get(log)
    if (stream === undefined) return
    while (stream.syncing !== null) await stream.syncing
    this.#lingering.remove(stream)
    this.#streams.delete(log)
    if (stream.unsyncedBytes > 0) this.#busyCount--
  }

  #open(log: PartitionLog, segment: Segment): Stream {
    const nothing = {
      unsyncedBytes: 0,
      unrecordedBytes: 0,
      isAwaited: false,
      syncing: null,
      deadlineMs: 0,
      heapIndex: -1,
    }
    const stream: Stream = { log, segment, ...nothing }
    this.#streams.set(log, stream)
    return stream
  }

  /** Begins an fsync: at once if a request waits for it or many bytes have gathered, else after lingering. */
  #syncSoon(stream: Stream): void {
    const { log, unsyncedBytes, heapIndex } = stream
    // A follower's next fetch waits, and with it the leader's producers.
    const isAwaited = !log.partition.isLeader || !log.waits.commits.isEmpty || !log.waits.consumers.isEmpty
    if (isAwaited || unsyncedBytes >= this.#options.bounds.pausedBytesMax) {
      this.#lingering.remove(stream)
      this.#begin(stream)
    } else if (heapIndex < 0) {
      stream.deadlineMs = this.#nowMs + LINGER_MS
      this.#lingering.add(stream)
    }
  }

  #begin(stream: Stream): void {
    stream.syncing = this.#sync(stream).catch(this.#options.onFailure)
  }

  async #sync(stream: Stream): Promise<void> {
    const { syncs, onSynced, onResumed, wake } = this.#options
    const { log, segment, unsyncedBytes } = stream
    const { drainedOffset } = log
    const end = { offset: drainedOffset, segment, bytes: segment.drainedBytes }
    try {
      await syncs.syncTo(log, drainedOffset)
    } finally {
      stream.syncing = null
    }
    onSynced()
    if (!log.isClosed) {
      stream.unsyncedBytes -= unsyncedBytes
      this.#commit(stream, drainedOffset, end, unsyncedBytes)
      if (stream.unsyncedBytes > 0) this.#syncSoon(stream)
      else this.#busyCount--
    }
    if (stream.isAwaited) onResumed(log)
    stream.isAwaited = false
    wake()
  }

  #commit(stream: Stream, offset: number, end: SegmentEnd, bytes: number): void {
    const { log } = stream
    if (stream.unsyncedBytes === 0) log.writes.allSynced()
    // A joined write and fsync may have overtaken this one.
    if (offset > log.durableOffset) {
      if (stream.unsyncedBytes > 0) log.writes.syncedTo(end)
      log.advanceDurable(offset)
    }
    log.commit()
    this.#report(stream, offset, bytes)
  }

  /** Reports that `bytes` more of the log are fsynced, up to `offset`. */
  #report(stream: Stream, offset: number, bytes: number): void {
    const { bypass, entries, bounds, onFailure } = this.#options
    const { log } = stream
    bypass.onSynced(log, bytes)
    stream.unrecordedBytes += bytes
    if (stream.unrecordedBytes < bounds.unrecordedBytesMax) return
    stream.unrecordedBytes = 0
    // Nothing waits for this entry, and the next one comes soon.
    entries.write(log, ENTRY_SYNCED, offset, () => undefined).catch(onFailure)
  }
}
