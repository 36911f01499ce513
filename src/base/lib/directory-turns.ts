// Serializes the fsyncs of each log directory across threads, since the control thread and the shards all create files
// there.
//
// The kernel reports a failed fsync once, and the next fsync of that directory would succeed. So one thread fsyncs at a
// time, and a failure keeps the turn for ever. Every other directory and file has one owner: see patient-disk.ts.
//
// Each thread has an object of its own over the same shared memory.
import { type Clock, DiskError } from './env.ts'
import { errnoName, errnoOf } from './errno.ts'

/**
 * A directory's first word is FREE, the number + 1 of the thread that fsyncs it, or the negative errno of its failed
 * fsync.
 */
const TURN = 0
/** The second word counts the successful fsyncs. It wraps around. */
const SYNCS = 1
const WORDS = 2
const FREE = 0
const WAIT_MS = 1

export function createDirectoryTurnsMemory(directories: number): SharedArrayBuffer {
  return new SharedArrayBuffer(directories * WORDS * Int32Array.BYTES_PER_ELEMENT)
}

export class DirectoryTurns {
  readonly #wordsByPath: ReadonlyMap<string, Int32Array>
  readonly #holder: number
  readonly #clock: Clock

  /** Every thread gives the same `paths` in the same order. */
  constructor(memory: SharedArrayBuffer, paths: readonly string[], thread: number, clock: Clock) {
    const wordsOf = (index: number) => new Int32Array(memory, index * WORDS * Int32Array.BYTES_PER_ELEMENT, WORDS)
    this.#wordsByPath = new Map(paths.map((path, index) => [path, wordsOf(index)]))
    this.#holder = thread + 1
    this.#clock = clock
  }

  /**
   * Resolves when an fsync of `path` that began after this call has succeeded, on any thread. Once one has failed, it
   * rejects without trying. A path that is not a log directory is fsynced at once.
   */
  async sync(path: string, syncDirectory: (path: string) => Promise<void>): Promise<void> {
    const words = this.#wordsByPath.get(path)
    if (words === undefined) return syncDirectory(path)
    const syncsBefore = Atomics.load(words, SYNCS)
    for (;;) {
      const turn = Atomics.compareExchange(words, TURN, FREE, this.#holder)
      if (turn === FREE) break
      if (turn < 0) throw new DiskError('fsync', path, errnoName(-turn))
      // The first finished fsync may have begun before this call. The second began later, so it covers this call too. A
      // busy thread therefore starves no other thread.
      if (((Atomics.load(words, SYNCS) - syncsBefore) | 0) >= 2) return
      await this.#clock.sleep(WAIT_MS)
    }
    try {
      await syncDirectory(path)
    } catch (error) {
      Atomics.store(words, TURN, turnAfter(error))
      throw error
    }
    Atomics.add(words, SYNCS, 1)
    Atomics.store(words, TURN, FREE)
  }

  /** The result of an fsync is lost when its thread ends, so that fsync counts as failed. */
  onThreadEnded(thread: number): void {
    for (const words of this.#wordsByPath.values()) {
      Atomics.compareExchange(words, TURN, thread + 1, -errnoOf('ECANCELED'))
    }
  }
}

/** A directory that could not be opened was not fsynced, so it may be retried. */
function turnAfter(error: unknown): number {
  if (!(error instanceof DiskError)) return -errnoOf('EIO')
  return error.operation === 'open' ? FREE : -errnoOf(error.code)
}
