// The native interface to the disk. contract.ts exports all of it too.

// ---------------------------------------------------------------------------------------------------------------
// DiskQueue: writes and fsyncs off the event loop.

/**
 * Words of a queue's `progress` (shared memory, read with Atomics). Tickets count from 1; after 2^31 - 1 comes 1 again.
 */
export const PROGRESS_WRITTEN = 0
/** The last ticket that is done: written, and fsynced if that was requested. */
export const PROGRESS_DONE = 1
/**
 * The first ticket whose write or fsync failed, and its errno, which is stored first. No later ticket is carried out or
 * counted.
 */
export const PROGRESS_FAILED = 2
export const PROGRESS_ERRNO = 3
/** 1 while a write is being retried on a full disk (ENOSPC, EDQUOT). The doorbell rings at each change. */
export const PROGRESS_WAITING = 4
/** Set by the owner: 1 makes writes wait on a full disk. While it is 0, a full disk is a failure like any other. */
export const PROGRESS_PATIENT = 5
/** How long the thread took for the last tickets that are done. The stand-in leaves it at 0. */
export const PROGRESS_MICROS = 6
export const PROGRESS_WORDS = 7

/** Words of one row of a slice table: arena, offset, length. */
export const SLICE_WORDS = 3

/** Flags of `DiskQueue.submit`. */
/** Gather into the queue's own aligned buffer, pad with zeros to 4 KiB, one write. Needs position % 4096 = 0. */
export const DISK_ALIGNED = 1
/** fdatasync after the write. With no slices: only the fsync. */
export const DISK_SYNC = 2
/** Ring the doorbell when written too, not only when done. */
export const DISK_RING_WRITTEN = 4
/**
 * Only without other flags. A small write is done inline, before `submit` returns, if it is unlikely to block: the
 * queue has nothing in flight, and such writes were quick lately. `progress` shows it then, and no doorbell rings. The
 * stand-in never does this.
 */
export const DISK_INLINE = 8
/**
 * The write's whole 4 KiB blocks bypass the page cache, where the file system allows it, in pieces of
 * `alignedBytesMax`. The file ends up as after any other write, and still needs its fsync. It excludes DISK_ALIGNED.
 * The stand-in uses the page cache.
 */
export const DISK_UNCACHED = 32
/** No client waits for this ticket. Its doorbell may be merged with that of the next background one. */
export const DISK_BACKGROUND = 64
/**
 * The ticket is written once the disk has taken the file's dirty pages. They stay cached. Without slices they go to the
 * disk in small steps, which suits a file that has very many. The stand-in ignores this.
 */
export const DISK_WRITE_BACK = 256
/**
 * With DISK_SYNC: the written bytes leave the page cache soon after the fsync. Without slices, those before `position`
 * do. The stand-in ignores this.
 */
export const DISK_EVICT = 512
/**
 * With DISK_SYNC: the task belongs to a round, and may wait until `uncork`. A thread that woke for the first one could
 * preempt its owner, and fsync that one alone. The rounds of one owner take turns at the disk. The stand-in ignores
 * this.
 */
export const DISK_CORKED = 1024

/**
 * One thread that carries out writes in the order of submission. The first write starts the thread. Consecutive
 * tickets with DISK_SYNC may form a group: all are written, then their files are fsynced at once. If one of these
 * fsyncs fails, the whole group has failed.
 *
 * Thread:  submit from the one that created it. Completion is published in `progress` and by the reactor's doorbell.
 * Memory:  the slices' bytes must not change until the ticket is written. The table itself is copied. Arenas and
 *          progress are held until `close`. The doorbell is duplicated, so the reactor may close first.
 * Errors:  the first failure stops the queue for good: a failed fsync is never retried. `submit` throws RangeError
 *          for a slice outside of its arena, more than `alignedBytesMax`, or an invalid position.
 * Ending:  if the environment ends without `close`, the thread finishes its current write or fsync and drops the rest.
 */
export interface DiskQueue {
  /**
   * Writes the slices one after the other to `descriptor` at `position`. Returns the ticket, or 0 if 64 are in flight.
   */
  submit(descriptor: number, position: number, slices: Int32Array, sliceCount: number, flags: number): number
  /** Starts the tickets with DISK_CORKED. */
  uncork(): void
  /**
   * Waits for the tickets in flight, then ends the thread. The stand-in cannot wait, and completes them afterwards, so
   * leave file descriptors open until PROGRESS_DONE says so. Safe to call twice.
   */
  close(): void
}

// ---------------------------------------------------------------------------------------------------------------
// DiskRing: a small write and its fsync, without a thread between.

/** The size limit of one write. */
export const RING_BYTES_MAX = 16_384

/**
 * Flag of `DiskRing.submit`: it blocks until the write is fsynced, or with DISK_RING_WRITTEN until it is written, for a
 * millisecond at most. `poll` tells which. The doorbell rings only for later progress, and in rare cases misses it, so
 * poll again after a while.
 */
export const DISK_WAIT = 16
/**
 * Flag of `DiskRing.submit`, only without others: the doorbell does not ring for this write before the next `poll`. No
 * thread is woken for its fsync.
 */
export const DISK_QUIET = 128

/** The states of the last write that `DiskRing.poll` returns. A negative result is the errno of a failure. */
export const RING_IN_FLIGHT = 0
export const RING_WRITTEN = 1
export const RING_SYNCED = 2
/** The disk is full or memory is short. The whole write must be repeated by a `DiskQueue`, which can wait. */
export const RING_REJECTED = 3

/**
 * One aligned write at a time, each with its fsync, carried out by the kernel alone (io_uring). No thread is woken to
 * start it, so a small one is durable in two thirds of the time. In return, `submit` does the work of that thread.
 *
 * Thread:  the one that created it. The doorbell rings when a write is fsynced or has failed; with DISK_RING_WRITTEN
 *          also when it is written.
 * Memory:  `submit` copies the slices.
 * Errors:  the constructor throws `{ code, errno }` if the kernel has no io_uring, or forbids it. `submit` throws
 *          RangeError for arguments that `DiskQueue.submit` rejects, and while a write is in flight.
 * Ending:  `close`, or the end of the environment, waits for the write in flight.
 */
export interface DiskRing {
  /** Writes 1 to RING_BYTES_MAX bytes, padded with zeros to 4 KiB, at a position that is a multiple of 4 KiB. */
  submit(descriptor: number, position: number, slices: Int32Array, sliceCount: number, flags: number): void
  poll(): number
  /** Safe to call twice. */
  close(): void
}
