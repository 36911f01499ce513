// The worker thread of a service. It starts with its first use, and again with the first use after it has ended.
//
// Thread: control. Invariant: every call settles, because those in flight are rejected when the worker ends.
import { type ResourceLimits, Worker } from 'node:worker_threads'
import { type ErrorHandling, ThreadCalls } from '../../../base/lib/thread-calls.ts'
import { threadFlags } from '../../../base/lib/thread-flags.ts'

export interface ServiceThreadOptions<Host> extends ErrorHandling<Host> {
  /** Errors name the service so, as in "the console". */
  readonly name: string
  readonly program: URL
  readonly workerData?: () => unknown
  readonly resourceLimits?: ResourceLimits
  /** The worker calls these methods. */
  readonly host: Host
  /** Says what a death means beyond the failure of the calls in flight. An end by `stop` or `close` is no death. */
  readonly onDeath?: (error: Error) => void
}

export class ServiceThread<Api, Host = object> {
  readonly #options: ServiceThreadOptions<Host>
  #thread: { readonly worker: Worker; readonly calls: ThreadCalls<Api, Host> } | null = null
  #ended: Promise<unknown> = Promise.resolve()
  #isClosed = false

  constructor(options: ServiceThreadOptions<Host>) {
    this.#options = options
  }

  /** It is null while there is no worker. */
  get running(): ThreadCalls<Api, Host> | null {
    return this.#thread?.calls ?? null
  }

  /** Starts a worker if there is none. Throws after `close`. */
  use(): ThreadCalls<Api, Host> {
    if (this.#isClosed) throw new Error(`${this.#options.name} is closed`)
    this.#thread ??= this.#start()
    return this.#thread.calls
  }

  stop(reason: Error): void {
    if (this.#thread === null) return
    const earlier = this.#ended
    const { worker, calls } = this.#thread
    this.#thread = null
    this.#ended = worker.terminate().then(() => earlier)
    calls.rejectAll(reason)
  }

  /** Resolves when every worker has ended, and with it its sockets and files. */
  async close(): Promise<void> {
    this.#isClosed = true
    this.stop(new Error(`${this.#options.name} is closed`))
    await this.#ended
  }

  #start() {
    const { name, program, workerData, resourceLimits, host, onDeath } = this.#options
    const worker = new Worker(program, { ...threadFlags(), workerData: workerData?.(), resourceLimits })
    const calls = new ThreadCalls<Api, Host>(worker, host, this.#options)
    const onEnd = (error: Error) => {
      if (worker !== this.#thread?.worker) return
      this.stop(error)
      onDeath?.(error)
    }
    worker.on('error', onEnd).on('exit', () => onEnd(new Error(`${name}'s thread has ended`)))
    // The owner of the broker decides how long the process lives.
    worker.unref()
    return { worker, calls }
  }
}
