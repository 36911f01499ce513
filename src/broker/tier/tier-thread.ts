// The tier's thread, as the control thread sees it. The first call starts it.
//
// Shards send from its file descriptors, which end with it. So it is closed after them, and its death is fatal.
import { Worker } from 'node:worker_threads'
import { ThreadCalls } from '../../lib/thread-calls.ts'
import { threadFlags } from '../../lib/thread-flags.ts'
import type { Log } from '../../observe/log.ts'
import type { RelayToTier, TierTraffic } from '../../tier/contract.ts'
import type { TierStart, TierThreadApi } from '../../tier/tier-worker.ts'
import { tierWorker } from '../thread-programs.ts'

export class TierThread {
  readonly #start: TierStart
  readonly #log: Log
  readonly #onFatal: (error: Error) => void
  #thread: { readonly worker: Worker; readonly calls: ThreadCalls<TierThreadApi> } | null = null
  #isClosed = false

  constructor(start: TierStart, log: Log, onFatal: (error: Error) => void) {
    this.#start = start
    this.#log = log
    this.#onFatal = onFatal
  }

  relay: RelayToTier = async (name, args) => {
    if (this.#start.settings.tier === null) throw new Error('millrace.tier.url is not set')
    if (this.#isClosed) throw new Error('the node is shutting down')
    this.#thread ??= this.#load()
    return this.#thread.calls.call.call(name, args)
  }

  async traffic(): Promise<TierTraffic> {
    return this.#thread === null
      ? { uploaded: 0, downloaded: 0, cached: 0 }
      : (this.relay('traffic', []) as Promise<TierTraffic>)
  }

  async close(): Promise<void> {
    this.#isClosed = true
    const thread = this.#thread
    this.#thread = null
    await thread?.worker.terminate()
  }

  #load() {
    const worker = new Worker(tierWorker, { ...threadFlags, workerData: this.#start })
    const calls = new ThreadCalls<TierThreadApi>(worker, { onError: (message: string) => this.#log.error(message) })
    worker.on('error', this.#onFatal)
    worker.on('exit', () => calls.rejectAll(new Error("the tier's thread has ended")))
    // The owner of the broker decides how long the process lives.
    worker.unref()
    return { worker, calls }
  }
}
