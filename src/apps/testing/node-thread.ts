// One run of a node of a `Cluster`, from its start to its stop or its kill. The thread keeps the process alive only
// while a call waits for it.
import { Worker } from 'node:worker_threads'
import { threadProgram } from '../../base/lib/package-folder.ts'
import { ThreadCalls } from '../../base/lib/thread-calls.ts'
import { threadFlags } from '../../base/lib/thread-flags.ts'
import type { FormattingOptions } from '../../server/broker/directories/formatting.ts'
import type { FaultOrder } from './fault.ts'

export interface NodeStart {
  readonly overrides: readonly string[]
  readonly formatting: FormattingOptions
}

/** The test calls these methods of a node's thread. */
export interface NodeApi {
  start(given: NodeStart): Promise<void>
  stop(): Promise<void>
  addFault(order: FaultOrder): void
  /** Blocks the thread until the gate's word is no longer 0. */
  pause(gate: Int32Array): void
}

export interface TestApi {
  onFailed(error: Error): void
  onPaused(): void
}

export class NodeThread {
  readonly #worker = new Worker(threadProgram('apps/testing/node-worker'), threadFlags())
  readonly #calls: ThreadCalls<NodeApi, TestApi>
  #callCount = 0
  #gate: Int32Array | null = null
  #onPaused = () => {}

  constructor(onFailed: (error: Error) => void) {
    this.#calls = new ThreadCalls(this.#worker, { onFailed, onPaused: () => this.#onPaused() })
    this.#worker.on('error', (error: Error) => {
      this.#calls.rejectAll(error)
      onFailed(error)
    })
    this.#worker.on('exit', () => {
      this.#calls.rejectAll(new Error('the node has been killed'))
      this.#onPaused()
    })
    this.#worker.unref()
  }

  get isPaused(): boolean {
    return this.#gate !== null
  }

  start(given: NodeStart): Promise<void> {
    return this.#holding(this.#calls.call.start(given))
  }

  /** A paused node takes the fault when it resumes. */
  async addFault(order: FaultOrder): Promise<void> {
    if (this.isPaused) this.#calls.call.addFault(order).catch(() => undefined)
    else await this.#holding(this.#calls.call.addFault(order))
  }

  async pause(): Promise<void> {
    if (this.isPaused || this.#worker.threadId < 0) return
    this.#gate = new Int32Array(new SharedArrayBuffer(4))
    this.#calls.notify.pause(this.#gate)
    await this.#holding(new Promise<void>((resolve) => (this.#onPaused = resolve)))
  }

  resume(): void {
    if (this.#gate === null) return
    Atomics.store(this.#gate, 0, 1)
    Atomics.notify(this.#gate, 0)
    this.#gate = null
  }

  async stop(): Promise<void> {
    this.resume()
    await this.#holding(this.#calls.call.stop()).finally(() => this.#holding(this.#worker.terminate()))
  }

  /**
   * Node closes the thread's sockets and files, and so does the add-on. The pause makes sure that each socket has one
   * of these owners.
   */
  async kill(): Promise<void> {
    await this.pause()
    await this.#holding(this.#worker.terminate())
  }

  async #holding<Result>(call: Promise<Result>): Promise<Result> {
    this.#callCount++
    this.#worker.ref()
    return call.finally(() => --this.#callCount === 0 && this.#worker.unref())
  }
}
