// The contract of the add-on's threads for file operations (native/disk/file_threads.cc).

// Each kind names the `file`, `argument` and `detail` that it takes. Most give 0, and none has details unless it says
// so.
/** A path, its flags and its mode. It gives the descriptor. */
export const FILE_OPEN = 0
/** A descriptor. */
export const FILE_CLOSE = 1
/** These two take a descriptor, a position and bytes. They give the number of bytes, which may be fewer. */
export const FILE_READ = 2
export const FILE_WRITE = 3
/** These two take a descriptor. */
export const FILE_FSYNC = 4
export const FILE_FDATASYNC = 5
/** A descriptor and a size. */
export const FILE_TRUNCATE = 6
/** A descriptor, or a path for the next two. The details are the size, blocks, mode, links and mtime in ms. */
export const FILE_FSTAT = 7
export const FILE_STAT = 8
export const FILE_LSTAT = 9
/** A path. The details are f_type, f_bsize, f_frsize, f_blocks, f_bfree and f_bavail. */
export const FILE_STATFS = 10
/** A path. The details are the names in it. */
export const FILE_LIST = 11
/** A path. */
export const FILE_MKDIR = 12
/** Two paths. */
export const FILE_RENAME = 13
/** A path, which is removed with all that is in it, and need not exist. */
export const FILE_REMOVE = 14

/** `result` is a negative errno after a failure. */
export type OnFileDone = (ticket: number, result: number, details: readonly (number | string)[]) => void

/**
 * Carries out file operations on threads of its own, which start when the others are busy.
 *
 * Thread: the one that created it, which it keeps alive while an operation is in flight. When that thread ends, the
 *         files that were opened here and are still open are closed.
 * Memory: the caller keeps the bytes of a read or a write alive until it is reported.
 * Order:  none.
 */
export interface FileThreads {
  /** Returns false, and reports nothing, if no thread can start. */
  submit(
    ticket: number,
    kind: number,
    file: number | string,
    argument: number | string,
    detail: number | Uint8Array,
  ): boolean
  /** Ends the threads, and leaves the files open. Nothing may be in flight. */
  close(): void
}
