// Time, randomness and files come in through this interface. So the same classes run on a machine (real-env.ts), and
// under a simulator that skews clocks, draws from a seed and loses unsynced bytes. The code that starts a thread owns
// it and passes it to drivers. Pure machines get plain values instead.

export interface Env {
  readonly clock: Clock
  readonly random: Random
  readonly disk: Disk
}

export interface Clock {
  /** Returns monotonic time, for timeouts and intervals. It is not comparable between processes. */
  nowMs(): number
  /** Returns the wall-clock time, which may jump. It never decides an election, a fencing or a timeout. */
  wallMs(): number
  /** Resolves after `ms`. The timer does not keep the process alive. */
  sleep(ms: number): Promise<void>
}

export interface Random {
  /** Returns a uniform number in [0, 2^32). */
  uint32(): number
  bytes(count: number): Uint8Array
}

/**
 * Files by path. Written bytes are durable only after `sync` of the file. A created, renamed or removed name is durable
 * only after `syncDirectory` of its directory. Nothing here fsyncs by itself.
 *
 * Errors: a call rejects with a `DiskError` that names the operation and the path. A failed fsync is never retried.
 */
export interface Disk {
  /** Only this process's user may read a file or a directory that is created here, whatever the umask is. */
  open(path: string, mode: OpenMode): Promise<DiskFile>
  /** Returns the sorted names, not paths, of the directory's entries. */
  list(path: string): Promise<string[]>
  exists(path: string): Promise<boolean>
  /** Returns a file's size in bytes, or -1 if it does not exist. */
  sizeOf(path: string): Promise<number>
  /** Rejects as `open` would, if this process may not change the file, or the names in the directory. */
  requireWritable(path: string): Promise<void>
  /** Returns the free space of the file system that `path` is on. */
  freeBytes(path: string): Promise<number>
  /** Creates the directory with its parents. It may exist already. */
  makeDirectory(path: string): Promise<void>
  rename(from: string, to: string): Promise<void>
  /** Removes a file, or a directory with its contents. It need not exist. */
  remove(path: string): Promise<void>
  syncDirectory(path: string): Promise<void>
}

/**
 * With `read` the file must exist. `write` reads and writes, and creates the file if needed. With `new` it must not
 * exist. `direct` is `write` with O_DIRECT, where the file system supports that.
 */
export type OpenMode = 'read' | 'write' | 'new' | 'direct'

export interface DiskFile {
  readonly path: string
  /** The file descriptor, for the add-on's writes and sends. It is valid until `close`. */
  readonly descriptor: number
  size(): Promise<number>
  /** Whether the file has fewer blocks than its size needs. A disk that cannot tell lacks this. */
  isSparse?(): Promise<boolean>
  /** Returns the file's mtime, in milliseconds since 1970. */
  modifiedMs(): Promise<number>
  /** Fills `into` from `position` on; resolves to the bytes read, fewer only at the end of the file. */
  read(into: Uint8Array, position: number): Promise<number>
  /** Writes all of `bytes`. */
  write(bytes: Uint8Array, position: number): Promise<void>
  /** Calls fdatasync, which covers the bytes and the size that they need. */
  sync(): Promise<void>
  truncate(size: number): Promise<void>
  close(): Promise<void>
}

/** A failed system call, with its operation and path. `code` is the errno's name: EIO, ENOSPC, ENOENT … */
export class DiskError extends Error {
  override name = 'DiskError'
  readonly operation: string
  readonly path: string
  readonly code: string

  constructor(operation: string, path: string, code: string, cause?: unknown) {
    super(`${operation} ${path}: ${code}`, { cause })
    this.operation = operation
    this.path = path
    this.code = code
  }

  /** The build has a copy of this class in each bundle, and a disk of one is passed to the code of another. */
  static override [Symbol.hasInstance](error: unknown): error is DiskError {
    return (error as Error | null)?.name === 'DiskError' && 'operation' in (error as Error)
  }
}
