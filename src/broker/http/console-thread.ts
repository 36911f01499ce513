// The console's thread, as the control thread sees it. The first request starts it, and it ends when it has been idle for a while.
//
// Thread: control, which passes requests and responses on without reading them. If the console's thread dies, its requests in
// flight fail, and the next request starts a new thread.

import { Worker } from 'node:worker_threads'
import type { Console, ConsoleRequest, ConsoleResponse } from '../../http/operator-port.ts'
import { ThreadCalls } from '../../lib/thread-calls.ts'
import { threadFlags } from '../../lib/thread-flags.ts'
import { clearTimeout, setTimeout } from '../../lib/timers.ts'
import { consoleWorker } from '../thread-programs.ts'
import type { ConsoleNode, ConsoleRoutes, Served } from './console-node.ts'

const IDLE_MS = 60_000
const HEAP_MEGABYTES_MAX = 256
/** Frequent scavenges free the buffers of a search before they add up to a full collection: see lib/free-now.ts. */
const YOUNG_MEGABYTES_MAX = 3

/** The `workerData` of the console's thread. */
export interface ConsoleStart {
  readonly node: ConsoleNode
  readonly routes: ConsoleRoutes
}

export interface ConsoleApi extends Pick<Console, 'respond'> {
  setRoutes(routes: ConsoleRoutes): void
}

interface Running {
  readonly worker: Worker
  readonly calls: ThreadCalls<ConsoleApi>
}

export class ConsoleThread implements Console {
  readonly #node: ConsoleNode
  readonly #routes: () => ConsoleRoutes
  readonly #registry: Served['registry']
  #running: Running | null = null
  #idle: NodeJS.Timeout | undefined
  #isClosed = false

  constructor(node: ConsoleNode, registry: Served['registry'], routes: () => ConsoleRoutes) {
    this.#registry = registry
    this.#node = node
    this.#routes = routes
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

  onRenewed(): void {
    this.#running?.calls.notify.setRoutes(this.#routes())
  }

  close(): void {
    this.#isClosed = true
    this.#end(new Error('the console is closed'))
  }

  #start(): Running {
    const worker = new Worker(consoleWorker, {
      ...threadFlags,
      workerData: { node: this.#node, routes: this.#routes() } satisfies ConsoleStart,
      resourceLimits: { maxOldGenerationSizeMb: HEAP_MEGABYTES_MAX, maxYoungGenerationSizeMb: YOUNG_MEGABYTES_MAX },
    })
    const calls = new ThreadCalls<ConsoleApi>(worker, { get: this.#registry?.get })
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
