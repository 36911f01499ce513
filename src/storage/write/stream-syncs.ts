// Syncs the logs that stream (journal-bypass.ts) while more is written to them. What is synced is committed.
//
// Owner: the shard. Each log has one sync at a time. While nobody waits for it, a sync lets more bytes come first, since it takes as
// long for few as for many.
//
// The journal is told now and then how far a log is synced. So a start can tell damage, which it reports, from what a power cut has
// torn, which it cuts off.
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
  records: JournalEntryWriter
  bounds: StreamBounds
  onSynced: () => void
  /** The log may be written again, after `isBehind`. */
  onResumed: (log: PartitionLog) => void
  onFailure: (error: Error) => void
  /** Has a tick run soon. */
  wake: () => void
}

/** The longest that a sync lets more come first. */
const PAUSE_MS = 5

interface Stream extends Timed {
  readonly log: PartitionLog
  /** The log was last written to this segment. */
  segment: Segment
  /** Written, and not known to be synced. */
  unsyncedBytes: number
  /** Synced since the journal was told. */
  untoldBytes: number
  /** A write waits for it. */
  isAwaited: boolean
  /** Null while no sync is under way. */
  syncing: Promise<void> | null
}

export class StreamSyncs {
  readonly #options: StreamSyncsOptions
  readonly #streams = new Map<PartitionLog, Stream>()
  /** Streams that let more come before their next sync. */
  readonly #pauses = new Deadlines<Stream>()
  /** Streams with something that is not synced. */
  #busyCount = 0
  #nowMs = 0

  constructor(options: StreamSyncsOptions) {
    this.#options = options
  }

  get isIdle(): boolean {
    return this.#busyCount === 0
  }

  /** So many bytes were written to the segment, from the record at `offset` on. */
  onWritten(log: PartitionLog, segment: Segment, offset: number, bytes: number): void {
    const stream = this.#streams.get(log) ?? this.#open(log, segment)
    if (stream.unsyncedBytes === 0) this.#busyCount++
    // Everything before this write is synced.
    if (log.writes.syncedEnd === null) {
      log.writes.syncedTo({ offset, segment, bytes: segment.drainedBytes - bytes })
    }
    stream.segment = segment
    stream.unsyncedBytes += bytes
    if (stream.syncing === null) this.#syncSoon(stream)
  }

  /** Whether the log's next write and its sync can be one: nothing before it has to be synced, and nobody waits for the write alone. */
  canJoin(log: PartitionLog): boolean {
    return log.writes.syncedEnd === null && log.waits.areForSync && this.#streams.get(log)?.syncing == null
  }

  /** So many bytes of the log were written and synced as one, and nothing else of it is to be synced. */
  onJoined(log: PartitionLog, segment: Segment, bytes: number): void {
    const stream = this.#streams.get(log) ?? this.#open(log, segment)
    this.#options.onSynced()
    this.#tell(stream, log.durableOffset, bytes)
  }

  /** Whether so much waits to be synced that the log's next write has to wait too. `onResumed` ends that. */
  isBehind(log: PartitionLog): boolean {
    const stream = this.#streams.get(log)
    if (stream === undefined || stream.unsyncedBytes < this.#options.bounds.unsyncedBytesMax) return false
    stream.isAwaited = true
    return true
  }

  /** Somebody waits for the log's last records: its next sync begins now, and lets no more come first. */
  syncSoon(log: PartitionLog): void {
    const stream = this.#streams.get(log)
    if (stream !== undefined && stream.heapIndex >= 0) this.#syncSoon(stream)
  }

  /** Once a tick. */
  run(nowMs: number): void {
    this.#nowMs = nowMs
    for (let due = this.#pauses.popDue(nowMs); due !== undefined; due = this.#pauses.popDue(nowMs)) this.#begin(due)
  }

  /** When `run` must be called at the latest: Infinity for never. */
  nextDeadlineMs(): number {
    return this.#pauses.nextMs()
  }

  /** Resolves when no file of the log is synced here, nor will be. Nothing is appended to the log meanwhile. */
  async whenIdle(log: PartitionLog): Promise<void> {
    const stream = this.#streams.get(log)
    if (stream === undefined) return
    while (stream.syncing !== null) await stream.syncing
    this.#pauses.remove(stream)
    this.#streams.delete(log)
    if (stream.unsyncedBytes > 0) this.#busyCount--
  }

  #open(log: PartitionLog, segment: Segment): Stream {
    const nothing = { unsyncedBytes: 0, untoldBytes: 0, isAwaited: false, syncing: null, deadlineMs: 0, heapIndex: -1 }
    const stream: Stream = { log, segment, ...nothing }
    this.#streams.set(log, stream)
    return stream
  }

  /** Begins a sync: at once if somebody waits for it, or if there is much to sync; else after a pause. */
  #syncSoon(stream: Stream): void {
    const { log, unsyncedBytes, heapIndex } = stream
    // A follower's next fetch waits, and with it the leader's producers.
    const isAwaited = !log.partition.isLeader || !log.waits.commits.isEmpty || !log.waits.consumers.isEmpty
    if (isAwaited || unsyncedBytes >= this.#options.bounds.pausedBytesMax) {
      this.#pauses.remove(stream)
      this.#begin(stream)
    } else if (heapIndex < 0) {
      stream.deadlineMs = this.#nowMs + PAUSE_MS
      this.#pauses.add(stream)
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
    // A write that was synced at once may have overtaken this sync.
    if (offset > log.durableOffset) {
      if (stream.unsyncedBytes > 0) log.writes.syncedTo(end)
      log.advanceDurable(offset)
    }
    log.commit()
    this.#tell(stream, offset, bytes)
  }

  /** So many bytes of the log are synced, up to `offset`. */
  #tell(stream: Stream, offset: number, bytes: number): void {
    const { bypass, records, bounds, onFailure } = this.#options
    const { log } = stream
    bypass.onSynced(log, bytes)
    stream.untoldBytes += bytes
    if (stream.untoldBytes < bounds.untoldBytesMax) return
    stream.untoldBytes = 0
    // Nobody waits for the record, and the next one comes soon.
    records.write(log, ENTRY_SYNCED, offset, () => undefined).catch(onFailure)
  }
}
