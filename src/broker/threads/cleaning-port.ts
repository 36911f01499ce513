// A shard's side of a pass of compaction that another thread carries out: the control thread gives it to a thread of the
// pool, and that one and the shard speak through a port of their own.
import { MessageChannel, type MessagePort } from 'node:worker_threads'
import type { CleaningReport } from '../../cleaner/clean-log.ts'
import type { CleaningJob, ToCleaner } from '../../cleaner/cleaning-job.ts'
import type { SegmentChange } from '../../cleaner/segment-swap.ts'
import type { ToControl } from '../../net/thread-messages.ts'
import type { CleaningGuide } from '../../upkeep/cleaning.ts'

interface Waiting {
  resolve(report: CleaningReport | null): void
  reject(error: Error): void
}

export class CleaningPorts {
  readonly #post: (message: ToControl, transfer: readonly MessagePort[]) => void
  readonly #waiting = new Map<number, Waiting>()
  #lastId = 0

  constructor(post: (message: ToControl, transfer: readonly MessagePort[]) => void) {
    this.#post = post
  }

  async clean(job: CleaningJob, { swapIn, signal }: CleaningGuide): Promise<CleaningReport | null> {
    const { port1, port2 } = new MessageChannel()
    const tell = (message: ToCleaner) => port1.postMessage(message)
    const cancel = () => tell({ type: 'cancel' })
    port1.on('message', (change: SegmentChange) => {
      swapIn(change).then((isIn) => tell({ type: 'swapped', isIn }))
    })
    signal.addEventListener('abort', cancel)
    const id = ++this.#lastId
    try {
      return await new Promise((resolve, reject) => {
        this.#waiting.set(id, { resolve, reject })
        this.#post({ type: 'clean-log', id, job, port: port2 }, [port2])
      })
    } finally {
      signal.removeEventListener('abort', cancel)
      this.#waiting.delete(id)
      port1.close()
    }
  }

  /** Of the control thread. */
  onCleaned(id: number, report: CleaningReport | null, error: Error | null): void {
    const waiting = this.#waiting.get(id)!
    if (error === null) waiting.resolve(report)
    else waiting.reject(error)
  }
}
