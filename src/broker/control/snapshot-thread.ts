// Makes snapshots of the metadata on a thread of its own, which is there only while it has work: the control thread has heartbeats to
// send and to answer.
import { WorkerPool } from '../../lib/worker-pool.ts'
import type { Log } from '../../observe/log.ts'
import type { SnapshotTask } from '../../raft/store/make-snapshot.ts'

export class SnapshotThread {
  readonly #threads: WorkerPool

  constructor(log: Log) {
    this.#threads = new WorkerPool({
      program: '../raft/snapshot-thread-driver.js',
      threadsMax: 1,
      onDeath: (error) => log.error({ err: error }, 'an idle thread for snapshots has died'),
    })
  }

  /** For a start: later the control thread has heartbeats to send. */
  load(): Promise<void> {
    return this.#threads.load()
  }

  make = (task: SnapshotTask): Promise<boolean> => this.#threads.run(task, {})

  close(): Promise<void> {
    return this.#threads.close()
  }
}
