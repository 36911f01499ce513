// The console's thread, as the control thread sees it. The first request starts it, and it ends when it has been idle for a while.
//
// Thread: control, which passes requests and responses on without reading them. If the console's thread dies, its requests in
// flight fail, and the next request starts a new thread.

import { Worker } from 'node:worker_threads'
import type { Endpoint } from '../../config/listeners.ts'
import { ThreadCalls } from '../../lib/thread-calls.ts'
import { threadFlags } from '../../lib/thread-flags.ts'
import { clearTimeout, setTimeout } from '../../lib/timers.ts'
import type { Console, ConsoleRequest, ConsoleResponse } from '../../observe/http.ts'
import { consoleWorker } from '../thread-programs.ts'

const IDLE_MS = 60_000
const HEAP_MEGABYTES_MAX = 256

/** The facts about its node that the console needs. */
export interface ConsoleNode {
  readonly nodeId: number
  /** The broker's listener, to which the console connects as a client. */
  readonly broker: Pick<Endpoint, 'host' | 'port'>
  readonly token: string | null
  /** Whether requests that no proxy has forwarded may read everything without the token. */
  readonly isOpen: boolean
  /** The host names that a browser may use for this node, or null for any. Other names are rejected, which stops DNS rebinding. */
  readonly hosts: readonly string[] | null
  readonly shards: number
  /** The shards' shared counters and histograms: see observe/. */
  readonly counters: SharedArrayBuffer
  readonly histograms: SharedArrayBuffer
}

export type ConsoleApi = Pick<Console, 'respond'>

interface Running {
  readonly worker: Worker
  readonly calls: ThreadCalls<ConsoleApi>
}

export class ConsoleThread implements Console {
  readonly #node: ConsoleNode
  #running: Running | null = null
  #idle: NodeJS.Timeout | undefined
  #isClosed = false

  constructor(node: ConsoleNode) {
    this.#node = node
  }

  async respond(request: ConsoleRequest): Promise<ConsoleResponse> {
    if (this.#isClosed) throw new Error('the console is closed')
    this.#running ??= this.#start()
    const running = this.#running
    clearTimeout(this.#idle)
    try {
      return await running.calls.call.respond(request)
    } finally {
      if (running === this.#running && running.calls.isIdle) {
        clearTimeout(this.#idle)
        this.#idle = setTimeout(() => this.#end(new Error('the console is idle')), IDLE_MS).unref()
      }
    }
  }

  close(): void {
    this.#isClosed = true
    this.#end(new Error('the console is closed'))
  }

  #start(): Running {
    const worker = new Worker(consoleWorker, {
      ...threadFlags,
      workerData: this.#node,
      resourceLimits: { maxOldGenerationSizeMb: HEAP_MEGABYTES_MAX },
    })
    const calls = new ThreadCalls<ConsoleApi>(worker, {})
    const onEnd = (error: Error) => {
      if (worker === this.#running?.worker) this.#end(error)
    }
    worker.on('error', onEnd)
    worker.on('exit', () => onEnd(new Error("the console's thread has ended")))
    // The owner of the HTTP port decides how long the process lives.
    worker.unref()
    return { worker, calls }
  }

  #end(reason: Error): void {
    clearTimeout(this.#idle)
    this.#running?.worker.terminate()
    this.#running?.calls.rejectAll(reason)
    this.#running = null
  }
}
