// Fsyncs the `.log` files of segments, on disk queues that are reserved for that. An fsync takes long when the kernel
// has much to write back, so no drain or direct write may wait behind one. There are several queues, each with its own
// thread, because concurrent fsyncs share the disk's cache flushes. A thread starts with its queue's first task.
//
//   queues 0 and 1   the two sync rounds that may be in flight (sync-rounds.ts)
//   queue 2          background fsyncs, for which no client waits
//   the others       all other fsyncs; each goes to the queue with the fewest tasks
//
// Owner: the shard. The drainer, checkpoints, timed flushes and direct writes call it. A direct write takes batches of
// a topic with `millrace.durability=os` to the page cache. A batch that is written once is no direct write: it goes to
// these queues together with its fsync.
//
// Invariant: the fsyncs of one file run one after the other. Of two concurrent ones, only one would report that the
// disk has lost bytes, and the other would succeed. So while a file has an fsync queued or in flight, its next one goes
// to the same queue, whatever the table above says.
import type { Disk } from '../../../base/lib/env.ts'
import type { DescriptorHolds } from '../../../base/memory/descriptor-holds.ts'
import { DISK_BACKGROUND, DISK_SYNC } from '../../../base/native/contract.ts'
import type { PartitionLog } from '../../log/partition-log.ts'
import type { Segment } from '../../log/segment/segment.ts'
import type { SegmentFiles } from '../../log/segment/segment-files.ts'
import type { DiskWriter } from '../disk/disk-writer.ts'

/** A disk queue takes an fsync as a write of no bytes with the flag DISK_SYNC. */
const NO_SLICES = new Int32Array(0)
const BACKGROUND_QUEUE = 2
const FIRST_SHARED_QUEUE = 3

/** A write that belongs to no sync round has this in place of its round's queue. */
export const NO_ROUND = -1

/** The fsyncs of one file that are queued or in flight. */
interface FileSyncs {
  readonly queue: DiskWriter
  count: number
}

export class SegmentSyncs {
  readonly #disk: Disk
  readonly #queues: readonly DiskWriter[]
  readonly #files: SegmentFiles
  readonly #holds: DescriptorHolds
  /** A holder is the number under which an open file is held, so that it is not closed during an fsync. */
  readonly #syncsByHolder = new Map<number, FileSyncs>()

  /** `queues` must be reserved for fsyncs. */
  constructor(disk: Disk, queues: readonly DiskWriter[], files: SegmentFiles, holds: DescriptorHolds) {
    this.#disk = disk
    this.#queues = queues
    this.#files = files
    this.#holds = holds
  }

  /**
   * Resolves when the log's segments keep everything before `offset` through a power cut. It must be in them already.
   */
  async syncTo(log: PartitionLog, offset: number): Promise<void> {
    for (const segment of unsyncedSegmentsBefore(log, offset)) await this.sync(segment)
  }

  /**
   * Resolves when everything written to the segment's file so far survives a power cut, and so does the file's name. It
   * does nothing if the segment is gone. `flags` may have DISK_BACKGROUND if no client waits for the fsync, and
   * DISK_EVICT to drop the fsynced bytes from the page cache.
   */
  async sync(segment: Segment, flags = 0): Promise<void> {
    const file = this.#files.fileOf(segment) ?? (await this.#files.open(segment))
    if (file === null) return

    const holder = this.#files.holderOf(segment)
    this.#holds.hold(holder)
    const isBackground = (flags & DISK_BACKGROUND) !== 0
    const preferredQueue = isBackground ? BACKGROUND_QUEUE : this.#leastBusyQueue()
    const fileSyncs = this.#beginSync(holder, preferredQueue)
    try {
      // Bytes that are written after this moment may miss the fsync, so they do not count as synced.
      const { drainedBytes } = segment
      // Nothing is written at this position. It only tells DISK_EVICT where the bytes that it may drop end.
      await fileSyncs.queue.write(file.descriptor, drainedBytes, NO_SLICES, 0, flags | DISK_SYNC)
      if (!segment.isNameDurable) await this.#disk.syncDirectory(segment.identity.directory)

      segment.isNameDurable = true
      segment.syncedBytes = Math.max(segment.syncedBytes, drainedBytes)
    } finally {
      this.#endSync(holder, fileSyncs)
    }
  }

  /**
   * Returns the queue for a write that includes its fsync. One thread then does both, and wakes the shard only once.
   * `roundQueue` is the queue of the write's sync round, or NO_ROUND. The caller must call `endWrite` after the write.
   */
  beginWrite(holder: number, roundQueue: number): DiskWriter {
    this.#holds.hold(holder)
    const preferredQueue = roundQueue === NO_ROUND ? this.#leastBusyQueue() : roundQueue
    return this.#beginSync(holder, preferredQueue).queue
  }

  endWrite(holder: number): void {
    // `beginWrite` has counted this write, so the file still has its entry.
    this.#endSync(holder, this.#syncsByHolder.get(holder)!)
  }

  /**
   * Starts the writes of a sync round, which the queues have held back so that they reach the disk together. All queues
   * are told, because a write may have followed an earlier fsync of its file to any of them.
   */
  uncork(): void {
    for (let i = 0; i < this.#queues.length; i++) this.#queues[i]!.uncork()
  }

  /** Counts one more fsync of the file. The preferred queue is used only if the file has no other fsync pending. */
  #beginSync(holder: number, preferredQueue: number): FileSyncs {
    let fileSyncs = this.#syncsByHolder.get(holder)
    if (fileSyncs === undefined) {
      fileSyncs = { queue: this.#queues[preferredQueue]!, count: 0 }
      this.#syncsByHolder.set(holder, fileSyncs)
    }
    fileSyncs.count++
    return fileSyncs
  }

  #endSync(holder: number, fileSyncs: FileSyncs): void {
    fileSyncs.count--
    if (fileSyncs.count === 0) this.#syncsByHolder.delete(holder)
    this.#holds.release(holder)
  }

  #leastBusyQueue(): number {
    let leastBusy = FIRST_SHARED_QUEUE
    for (let i = FIRST_SHARED_QUEUE + 1; i < this.#queues.length; i++) {
      if (this.#queues[i]!.taskCount < this.#queues[leastBusy]!.taskCount) leastBusy = i
    }
    return leastBusy
  }
}

/**
 * Returns the segments that may have bytes before `offset` without an fsync, oldest first. The log's durable offset
 * cannot tell that, because a batch may be durable only in the journal.
 */
function unsyncedSegmentsBefore(log: PartitionLog, offset: number): Segment[] {
  const segments: Segment[] = []
  for (let i = log.segments.length - 1; i >= 0; i--) {
    const segment = log.segments[i]!
    const { baseOffset, syncedBytes, drainedBytes, isNameDurable } = segment
    const isUnsynced = syncedBytes < drainedBytes || (drainedBytes > 0 && !isNameDurable)
    if (baseOffset < offset && isUnsynced) segments.push(segment)

    // The last checkpoint ends in this segment, and has fsynced all earlier ones.
    if (baseOffset <= log.checkpoint.durableOffset) break
  }
  return segments.reverse()
}
