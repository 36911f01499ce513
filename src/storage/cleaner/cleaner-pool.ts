// The cleaner threads: none while there is nothing to clean, and up to `log.cleaner.threads`. If a thread dies its pass
// fails, and the shard retries later.
//
// Thread: control. A new rate reaches the passes that are running. A pass keeps the memory that it began with.

import type { MessagePort } from 'node:worker_threads'
import pLimit from 'p-limit'
import { WorkerPool } from '../../base/lib/worker-pool.ts'
import type { Log } from '../../base/observe/log.ts'
import type { CleaningMemory, CleaningReport } from './clean-log.ts'
import type { CleaningTask } from './cleaner-thread.ts'
import type { CleaningJob } from './cleaning-job.ts'

/** This does not include the offset map, which is off the heap. */
const HEAP_MEGABYTES_MAX = 512
/** A second thread starts only when two shards want a pass at once, and their own work keeps most of the cores. */
const SHARDS_A_THREAD = 4

/** The memory and the rate are those of all threads together. */
export interface CleanerLimits extends CleaningMemory {
  readonly threads: number
  /** More threads may run, each with all of that memory. */
  readonly isUnbounded: boolean
  readonly bytesPerSecond: number
}

export class CleanerPool {
  /** Null if passes run in the calling thread. */
  readonly #threads: WorkerPool | null
  readonly #shardsMax: number
  readonly #turns = pLimit(1)
  /** Each thread's share of the rate: see `CleaningTask`. Only this thread stores it, and the passes load it. */
  readonly #rate = new Uint32Array(new SharedArrayBuffer(Uint32Array.BYTES_PER_ELEMENT))
  /** Each thread's share of the memory. */
  #memory: CleaningMemory | null = null

  /** With `isInline`, passes run in the calling thread, like the rest of the broker. */
  constructor(shardsMax: number, isInline: boolean, log: Log) {
    this.#shardsMax = shardsMax
    this.#threads = isInline
      ? null
      : new WorkerPool({
          program: 'storage/cleaner/cleaner-thread',
          // A shard runs one pass at a time, so no setting can use more.
          threadsMax: shardsMax,
          heapMegabytesMax: HEAP_MEGABYTES_MAX,
          onDeath: (error) => log.error({ err: error }, 'an idle cleaner thread has died'),
        })
  }

  /** It must come before the first pass. */
  configure({ threads, isUnbounded, mapBytes, mapLoadFactor, bufferBytes, bytesPerSecond }: CleanerLimits): void {
    // Without threads the shards cancel their passes. One that waits here needs a turn to learn of that.
    const count = this.#threads === null ? 1 : Math.max(1, threads)
    this.#memory = { mapBytes: mapBytes / count, mapLoadFactor, bufferBytes: bufferBytes / count }
    // No thread reaches 4 GiB a second, so a share that does not fit is no limit.
    const share = Math.ceil(bytesPerSecond / count)
    Atomics.store(this.#rate, 0, share > 0 && share < 2 ** 32 ? share : 0)
    this.#turns.concurrency = isUnbounded ? Math.ceil(this.#shardsMax / SHARDS_A_THREAD) : count
  }

  async clean(job: CleaningJob, port: MessagePort): Promise<CleaningReport | null> {
    const threads = this.#threads
    const task = (): CleaningTask => ({
      job,
      port,
      memory: this.#memory!,
      rate: this.#rate,
      ownsThread: threads !== null,
    })
    if (threads === null) return (await import('./cleaner-thread.ts')).runCleaning(task())
    // piscina derives this option's type from the wrong overload of `postMessage`.
    return this.#turns(() => threads.run(task(), { name: 'runCleaning', transferList: [port] as never }))
  }

  async close(): Promise<void> {
    await this.#threads?.close()
  }
}
