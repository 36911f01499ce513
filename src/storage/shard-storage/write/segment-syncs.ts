// Fsyncs segment files on dedicated threads. An fsync takes long when the kernel has much to write back, so no write
// may wait behind it. Concurrent fsyncs share the disk's cache flushes.
//
// Owner: the shard. The first two threads are the lanes of sync-rounds.ts, and the third has the fsyncs that no client
// waits for. The others share the rest. A thread starts with its first task.
import type { Disk } from '../../../base/lib/env.ts'
import type { DescriptorHolds } from '../../../base/memory/descriptor-holds.ts'
import { DISK_BACKGROUND, DISK_SYNC } from '../../../base/native/contract.ts'
import type { PartitionLog } from '../../log/partition-log.ts'
import type { Segment } from '../../log/segment/segment.ts'
import type { SegmentFiles } from '../../log/segment/segment-files.ts'
import type { DiskWriter } from '../disk/disk-writer.ts'

const NOTHING = new Int32Array(0)
const BACKGROUND_WRITER = 2
const FIRST_SHARED_WRITER = 3

/** The lane of a write that belongs to no round. */
export const NO_LANE = -1

/** One file's fsyncs that are in flight or queued. */
interface Syncing {
  readonly writer: DiskWriter
  count: number
}

export class SegmentSyncs {
  readonly #disk: Disk
  readonly #writers: readonly DiskWriter[]
  readonly #files: SegmentFiles
  readonly #holds: DescriptorHolds
  /** Keyed by the file's holder. */
  readonly #syncing = new Map<number, Syncing>()

  /** `writers` must be queues that are reserved for fsyncs. */
  constructor(disk: Disk, writers: readonly DiskWriter[], files: SegmentFiles, holds: DescriptorHolds) {
    this.#disk = disk
    this.#writers = writers
    this.#files = files
    this.#holds = holds
  }

  /** Resolves when everything before `offset`, which must be written, survives a power cut. */
  async syncTo(log: PartitionLog, offset: number): Promise<void> {
    for (const segment of unsynced(log, offset)) await this.sync(segment)
  }

  /**
   * Resolves when everything written to the file so far survives a power cut, and so does its name; at once if the
   * segment is gone. `flags` go to the disk queue.
   */
  async sync(segment: Segment, flags = 0): Promise<void> {
    const file = this.#files.fileOf(segment) ?? (await this.#files.open(segment))
    if (file === null) return
    const holder = this.#files.holderOf(segment)
    this.#holds.hold(holder)
    const syncing = this.#begin(holder, (flags & DISK_BACKGROUND) !== 0 ? BACKGROUND_WRITER : this.#leastBusy())
    try {
      const drained = segment.drainedBytes
      await syncing.writer.write(file.descriptor, drained, NOTHING, 0, flags | DISK_SYNC)
      if (!segment.isNameDurable) await this.#disk.syncDirectory(segment.identity.directory)
      segment.isNameDurable = true
      segment.syncedBytes = Math.max(segment.syncedBytes, drained)
    } finally {
      this.#end(holder, syncing)
    }
  }

  /**
   * Returns the queue that fsyncs the holder's file. A write that needs an immediate fsync may go there, so that one
   * thread does both and wakes the shard once. `endWrite` must follow.
   */
  beginWrite(holder: number, lane: number): DiskWriter {
    this.#holds.hold(holder)
    return this.#begin(holder, lane === NO_LANE ? this.#leastBusy() : lane).writer
  }

  /** Starts the corked writes. One may be on any queue, behind an earlier fsync of its file. */
  uncork(): void {
    for (let i = 0; i < this.#writers.length; i++) this.#writers[i]!.uncork()
  }

  endWrite(holder: number): void {
    this.#end(holder, this.#syncing.get(holder)!)
  }

  /**
   * One file's fsyncs run one after the other, because of two concurrent ones only one would report that the disk has
   * lost bytes.
   */
  #begin(holder: number, writer: number): Syncing {
    let syncing = this.#syncing.get(holder)
    if (syncing === undefined) {
      syncing = { writer: this.#writers[writer]!, count: 0 }
      this.#syncing.set(holder, syncing)
    }
    syncing.count++
    return syncing
  }

  #leastBusy(): number {
    let least = FIRST_SHARED_WRITER
    for (let i = least + 1; i < this.#writers.length; i++) {
      if (this.#writers[i]!.taskCount < this.#writers[least]!.taskCount) least = i
    }
    return least
  }

  #end(holder: number, syncing: Syncing): void {
    if (--syncing.count === 0) this.#syncing.delete(holder)
    this.#holds.release(holder)
  }
}

/**
 * The segments that may have bytes before `offset` without an fsync, oldest first. Batches that are durable only in the
 * journal count too.
 */
function unsynced(log: PartitionLog, offset: number): Segment[] {
  const segments: Segment[] = []
  for (let i = log.segments.length - 1; i >= 0; i--) {
    const segment = log.segments[i]!
    const { syncedBytes, drainedBytes, isNameDurable } = segment
    const isUnsynced = syncedBytes < drainedBytes || (drainedBytes > 0 && !isNameDurable)
    if (segment.baseOffset < offset && isUnsynced) segments.push(segment)
    if (segment.baseOffset <= log.checkpoint.durableOffset) break
  }
  return segments.reverse()
}
