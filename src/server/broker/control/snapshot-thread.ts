// Writes metadata snapshots on a separate thread, which exists only while it has work. The control thread must stay
// free to send and handle heartbeats.
import { WorkerPool } from '../../../base/lib/worker-pool.ts'
import type { Log } from '../../../base/observe/log.ts'
import type { SnapshotTask } from '../../../cluster/raft/store/make-snapshot.ts'

export class SnapshotThread {
  readonly #threads: WorkerPool

  constructor(log: Log) {
    this.#threads = new WorkerPool({
      program: 'cluster/raft/snapshot-thread-driver',
      threadsMax: 1,
      onDeath: (error) => log.error({ err: error }, 'an idle snapshot thread has died'),
    })
  }

  /** Loads the worker pool during the start, because a later load would delay heartbeats. */
  load(): Promise<void> {
    return this.#threads.load()
  }

  make = (task: SnapshotTask): Promise<boolean> => this.#threads.run(task, {})

  close(): Promise<void> {
    return this.#threads.close()
  }
}
