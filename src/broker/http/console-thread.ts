// The console's thread, as the control thread sees it: there from the first question on, none once nobody has asked for a while.
//
// Thread: control, which passes questions and answers on and looks at neither. A console that dies takes its questions with it,
// and the next one starts it again.

import { Worker } from 'node:worker_threads'
import type { Endpoint } from '../../config/listeners.ts'
import { threadFlags } from '../../lib/thread-flags.ts'
import { clearTimeout, setTimeout } from '../../lib/timers.ts'
import type { Console, ConsoleAnswer, ConsoleRequest } from '../../observe/http.ts'
import { consoleWorker } from '../thread-programs.ts'

const IDLE_MS = 60_000
const HEAP_MEGABYTES_MAX = 256

/** The console knows this of its node. */
export interface ConsoleNode {
  readonly nodeId: number
  /** Where the node's broker takes clients. The console is one. */
  readonly broker: Pick<Endpoint, 'host' | 'port'>
  readonly token: string | null
  /** Whether everything can be seen without the token, by requests that no proxy has passed on. */
  readonly isOpen: boolean
  /** A browser may call the node by these names. A foreign page that had its own name lead here is refused by that name. Null: any name. */
  readonly hosts: readonly string[] | null
  readonly shards: number
  /** The shards count in these two: see observe/. */
  readonly counters: SharedArrayBuffer
  readonly histograms: SharedArrayBuffer
}

export interface ConsoleQuestion {
  readonly id: number
  readonly request: ConsoleRequest
}

export interface ConsoleReply {
  readonly id: number
  /** Null: the console failed, and `error` says why. */
  readonly answer: ConsoleAnswer | null
  readonly error: Error | null
}

interface Waiting {
  readonly resolve: (answer: ConsoleAnswer) => void
  readonly reject: (error: Error) => void
}

export class ConsoleThread implements Console {
  readonly #node: ConsoleNode
  readonly #waiting = new Map<number, Waiting>()
  #worker: Worker | null = null
  #idle: NodeJS.Timeout | undefined
  #questions = 0
  #isClosed = false

  constructor(node: ConsoleNode) {
    this.#node = node
  }

  answer(request: ConsoleRequest): Promise<ConsoleAnswer> {
    if (this.#isClosed) return Promise.reject(new Error('the console is closed'))
    this.#worker ??= this.#start()
    const worker = this.#worker
    clearTimeout(this.#idle)
    const id = this.#questions++
    return new Promise<ConsoleAnswer>((resolve, reject) => {
      this.#waiting.set(id, { resolve, reject })
      worker.postMessage({ id, request } satisfies ConsoleQuestion)
    })
  }

  close(): void {
    this.#isClosed = true
    this.#end(new Error('the console is closed'))
  }

  #start(): Worker {
    const worker = new Worker(consoleWorker, {
      ...threadFlags,
      workerData: this.#node,
      resourceLimits: { maxOldGenerationSizeMb: HEAP_MEGABYTES_MAX },
    })
    worker.on('message', (reply: ConsoleReply) => this.#onReply(reply))
    const onEnd = (error: Error) => {
      if (worker === this.#worker) this.#end(error)
    }
    worker.on('error', onEnd)
    worker.on('exit', () => onEnd(new Error("the console's thread has ended")))
    // The owner of the port decides how long the process lives.
    worker.unref()
    return worker
  }

  #onReply({ id, answer, error }: ConsoleReply): void {
    const waiting = this.#waiting.get(id)
    if (waiting === undefined) return
    this.#waiting.delete(id)
    if (answer === null) waiting.reject(error!)
    else waiting.resolve(answer)
    if (this.#waiting.size === 0) this.#idle = setTimeout(() => this.#end(new Error('nobody asked')), IDLE_MS).unref()
  }

  #end(reason: Error): void {
    clearTimeout(this.#idle)
    const worker = this.#worker
    this.#worker = null
    worker?.terminate()
    for (const { reject } of this.#waiting.values()) reject(reason)
    this.#waiting.clear()
  }
}
