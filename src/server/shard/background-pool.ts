// A shard's background thread. Each shard has its own, so that short work never waits behind that of other shards.

import { WorkerPool } from '../../base/lib/worker-pool.ts'
import type { Log } from '../../base/observe/log.ts'
import type { KeepKeysJob } from '../../storage/cleaner/keep-keys.ts'
import type { RecordSearch, TimedOffset } from '../../storage/log/read/record-search.ts'
import type { Background } from './background.ts'
import type { Recompressed, RecompressionJob } from './produce/recompress.ts'
import type { RepartitionJob } from './produce/repartition.ts'

export class BackgroundPool implements Background {
  readonly #threads: WorkerPool

  /** The thread stores its id in the kernel in the one word of `threadId`. */
  constructor(log: Log, threadId: Int32Array) {
    this.#threads = new WorkerPool({
      program: 'server/shard/background-thread',
      threadsMax: 1,
      workerData: threadId,
      onDeath: (error) => log.error({ err: error }, 'an idle background thread has died'),
    })
  }

  recompress(job: RecompressionJob): Promise<Recompressed[]> {
    return this.#threads.run(job, { name: 'recompress' })
  }

  findRecord(search: RecordSearch): Promise<TimedOffset | null> {
    return this.#threads.run(search, { name: 'findRecord' })
  }

  keepKeys(job: KeepKeysJob): Promise<Uint8Array[]> {
    return this.#threads.run(job, { name: 'keepKeys' })
  }

  repartition(job: RepartitionJob): Promise<Map<number, Uint8Array[]>> {
    return this.#threads.run(job, { name: 'repartition' })
  }

  close(): Promise<void> {
    return this.#threads.close()
  }
}
