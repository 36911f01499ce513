// Runs long tasks on worker threads, which start with the first task and end when they are idle. If a thread dies, its
// task's promise rejects.
//
// The thread that made the pool is its only client.
import type { Piscina } from 'piscina'
import { threadProgram } from './package-folder.ts'
import { threadFlags } from './thread-flags.ts'

const IDLE_MS = 5000

export interface WorkerPoolOptions {
  /** The path below `src` of the module that has the tasks, without its extension. */
  program: string
  threadsMax: number
  /** The heap limit of a thread. The default is Node's. */
  heapMegabytesMax?: number
  workerData?: unknown
  /** This reports the death of an idle thread, which no task would. */
  onDeath: (error: Error) => void
}

export class WorkerPool {
  readonly #options: WorkerPoolOptions
  #threads: Promise<Piscina> | null = null

  constructor(options: WorkerPoolOptions) {
    this.#options = options
  }

  /** Loads the library now, which blocks the calling thread for a moment. Otherwise the first task loads it. */
  async load(): Promise<void> {
    await import('piscina')
  }

  /** Without a name in `options`, it runs the module's default export. */
  async run<Result>(task: unknown, options: Parameters<Piscina['run']>[1]): Promise<Result> {
    this.#threads ??= this.#start()
    return (await this.#threads).run(task, options)
  }

  async close(): Promise<void> {
    await (await this.#threads)?.destroy()
  }

  async #start(): Promise<Piscina> {
    const { program, threadsMax, heapMegabytesMax, workerData, onDeath } = this.#options
    const { Piscina } = await import('piscina')
    const threads = new Piscina({
      ...threadFlags(),
      filename: threadProgram(program).href,
      workerData,
      minThreads: 0,
      maxThreads: threadsMax,
      idleTimeout: IDLE_MS,
      ...(heapMegabytesMax === undefined ? {} : { resourceLimits: { maxOldGenerationSizeMb: heapMegabytesMax } }),
    })
    threads.on('error', onDeath)
    return threads
  }
}
