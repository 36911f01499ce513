// The cleaner threads: none while there is nothing to clean, `log.cleaner.threads` at most. If a thread dies its pass
// fails, and the shard retries later.
//
// Thread: control.
import type { MessagePort } from 'node:worker_threads'
import type { Settings } from '../config/settings.ts'
import { WorkerPool } from '../lib/worker-pool.ts'
import type { Log } from '../observe/log.ts'
import type { CleaningReport } from './clean-log.ts'
import type { CleaningTask } from './cleaner-thread.ts'
import type { CleaningJob } from './cleaning-job.ts'

/** This does not include the offset map, which is off the heap. */
const HEAP_MEGABYTES_MAX = 512

export class CleanerPool {
  /** Each thread's share of the memory and I/O limits. */
  readonly #share: Omit<CleaningTask, 'job' | 'port'>
  /** Null if passes run in the calling thread. */
  readonly #threads: WorkerPool | null

  /** With `isInline`, passes run in the calling thread, like the rest of the broker. */
  constructor(settings: Settings, isInline: boolean, log: Log) {
    const threadsMax = isInline ? 1 : settings['log.cleaner.threads']
    this.#share = {
      memory: {
        mapBytes: settings['log.cleaner.dedupe.buffer.size'] / threadsMax,
        mapLoadFactor: settings['log.cleaner.io.buffer.load.factor'],
        bufferBytes: settings['log.cleaner.io.buffer.size'] / threadsMax,
      },
      bytesPerSecond: settings['log.cleaner.io.max.bytes.per.second'] / threadsMax,
    }
    this.#threads = isInline
      ? null
      : new WorkerPool({
          program: '../cleaner/cleaner-thread.js',
          threadsMax,
          heapMegabytesMax: HEAP_MEGABYTES_MAX,
          onDeath: (error) => log.error({ err: error }, 'an idle cleaner thread has died'),
        })
  }

  async clean(job: CleaningJob, port: MessagePort): Promise<CleaningReport | null> {
    const task: CleaningTask = { job, port, ...this.#share }
    if (this.#threads === null) return (await import('./cleaner-thread.ts')).default(task)
    return this.#threads.run(task, { transferList: [port] })
  }

  async close(): Promise<void> {
    await this.#threads?.close()
  }
}
