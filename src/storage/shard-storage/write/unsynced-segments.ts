// Keeps the segments whose files have changed since their last complete fsync, and fsyncs them on request.
//
// A drain writes to a segment without an fsync, because the journal still has the batches. Before a checkpoint lets the
// journal reuse its files, those segments must be durable. This class does that in the background: it stores a
// segment's indexes and its producer snapshot, and then has segment-syncs.ts fsync the `.log` file. Segments that were
// written once or directly are kept here too, because their indexes are stored only this way.
//
// Owner: the shard. It is a part of the drainer, and other code reaches it through drainer.ts.
//
// Invariants:
// - At most one task here works on a segment at a time, so that its `.snapshot` file has one writer.
// - A checkpoint takes a segment for durable if it neither waits here nor has an fsync in flight. So `onFailure` is
//   called before a failed fsync stops being in flight.
import type { Crc32c } from '../../../base/lib/crc32c.ts'
import type { Disk } from '../../../base/lib/env.ts'
import { forEachLimited } from '../../../base/lib/limited.ts'
import { MIB } from '../../../base/lib/units.ts'
import { DISK_BACKGROUND, DISK_EVICT, DISK_WRITE_BACK } from '../../../base/native/contract.ts'
import type { PartitionLog } from '../../log/partition-log.ts'
import { indexTurns } from '../../log/segment/index-turns.ts'
import type { LoadedIndexes } from '../../log/segment/loaded-indexes.ts'
import { storeSegmentSnapshot } from '../../log/segment/producer-snapshot.ts'
import type { Segment } from '../../log/segment/segment.ts'
import { IndexStores } from './index-stores.ts'
import type { SegmentSyncs } from './segment-syncs.ts'

/**
 * This many segments are fsynced concurrently. Each holds an open file, and a shard may have more partitions than it
 * may open files. The number was chosen, not measured.
 */
const CONCURRENT_SYNCS_MAX = 64

/**
 * A segment with more unsynced bytes is written back in steps before its fsync. Otherwise they would fill the disk's
 * queue for seconds. An append can wait for that: on ext4 the write-back holds the file's lock while it reads metadata.
 */
const SYNCED_AT_ONCE_BYTES_MAX = 4 * MIB

export interface UnsyncedSegmentsOptions {
  disk: Disk
  crc32c: Crc32c
  syncs: SegmentSyncs
  indexes: LoadedIndexes
  /** Called when a write or an fsync fails, whoever has asked for it. It takes the log directory offline. */
  onFailure: (error: Error) => void
}

export class UnsyncedSegments {
  readonly #options: UnsyncedSegmentsOptions
  readonly #indexStores: IndexStores
  /** The segments that wait for an fsync. One that is written during its fsync is both here and in `#syncsInFlight`. */
  readonly #waitingSegments = new Set<Segment>()
  readonly #syncsInFlight = new Map<Segment, Promise<void>>()

  /** See `IndexStores` for `unindexedBytesMax`. */
  constructor(options: UnsyncedSegmentsOptions, unindexedBytesMax: number) {
    this.#options = options
    this.#indexStores = new IndexStores(options.disk, unindexedBytesMax)
  }

  /** The number of segments that wait for an fsync. */
  get count(): number {
    return this.#waitingSegments.size
  }

  add(segment: Segment): void {
    this.#waitingSegments.add(segment)
  }

  isSyncing(segment: Segment): boolean {
    return this.#syncsInFlight.has(segment)
  }

  /** Resolves when everything that is in segments at the call is fsynced. Some index entries may stay deferred. */
  syncAll(): Promise<void> {
    const segments = new Set([...this.#syncsInFlight.keys(), ...this.#waitingSegments])
    return forEachLimited(segments, CONCURRENT_SYNCS_MAX, (segment) => this.#syncInTurn(segment))
  }

  /** Resolves when everything that is in the log's segments at the call is fsynced, and in their index files. */
  async syncLog(log: PartitionLog): Promise<void> {
    for (const segment of log.segments) await this.#syncInTurn(segment)
    await this.#indexStores.storeWaiting(log.segments)
  }

  /** Resolves when the index entries that earlier fsyncs have deferred are stored. */
  storeDeferredIndexes(): Promise<void> {
    return this.#indexStores.storeWaiting()
  }

  /** Forgets a segment, and resolves when no task fsyncs it or writes its indexes any more. */
  async forget(segment: Segment): Promise<void> {
    this.#waitingSegments.delete(segment)
    await this.#syncsInFlight.get(segment)

    this.#indexStores.forget(segment)
    await indexTurns.whenIdle(segment)
  }

  async #syncInTurn(segment: Segment): Promise<void> {
    // An fsync in flight may have begun before the segment's last write, so it cannot stand in for this one.
    while (this.#syncsInFlight.has(segment)) await this.#syncsInFlight.get(segment)

    const wasWaiting = this.#waitingSegments.delete(segment)
    if (!wasWaiting) return

    const sync = this.#syncFiles(segment)
      .catch((error: Error) => {
        this.#options.onFailure(error)
        throw error
      })
      .finally(() => this.#syncsInFlight.delete(segment))
    this.#syncsInFlight.set(segment, sync)
    await sync
  }

  async #syncFiles(segment: Segment): Promise<void> {
    if (segment.isGone) return

    await this.#indexStores.beforeSync(segment)
    await storeSegmentSnapshot(this.#options.disk, segment, this.#options.crc32c)

    // A log that is written once has fsynced its `.log` file already. Another fsync would do harm: all fsyncs of a file
    // share a queue, so the log's next write would wait behind the background fsyncs of other logs.
    const isAlreadySynced = segment.isNameDurable && segment.syncedBytes === segment.drainedBytes
    let flags = DISK_BACKGROUND | (segment.isUnread ? DISK_EVICT : 0)
    if (segment.drainedBytes - segment.syncedBytes > SYNCED_AT_ONCE_BYTES_MAX) flags |= DISK_WRITE_BACK
    segment.isUnread = false
    if (!isAlreadySynced) await this.#options.syncs.sync(segment, flags)

    // The indexes of a complete segment can be loaded from its files again, so the cache may drop them from now on.
    if (segment.isComplete) this.#options.indexes.add(segment)
  }
}
