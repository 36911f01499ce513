// Starts `sample.mjs`, and asks it for samples.
import { type ChildProcess, fork } from 'node:child_process'
import { once } from 'node:events'
import { join } from 'node:path'
import { node24 } from '../../scripts/clients/lib/node-programs.ts'

const TIMEOUT_MS = 60_000

export class ClientProcess {
  readonly #child: ChildProcess
  readonly #exited: Promise<unknown>

  /** `order` is the argument of `sample.mjs`. */
  static async start(order: object): Promise<ClientProcess> {
    const started = new ClientProcess(order)
    await started.#nextMessage()
    return started
  }

  private constructor(order: object) {
    this.#child = fork(join(import.meta.dirname, 'sample.mjs'), [JSON.stringify(order)], {
      execPath: node24(),
      execArgv: [],
      stdio: ['ignore', 'ignore', 'inherit', 'ipc'],
    })
    this.#exited = once(this.#child, 'exit')
  }

  async sample(): Promise<number[]> {
    this.#child.send('sample')
    return (await this.#nextMessage()) as number[]
  }

  async kill(): Promise<void> {
    this.#child.kill('SIGKILL')
    await this.#exited
  }

  async #nextMessage(): Promise<unknown> {
    const message = once(this.#child, 'message', { signal: AbortSignal.timeout(TIMEOUT_MS) })
    const failure = this.#exited.then(() => Promise.reject(new Error('the client has exited')))
    const [figures] = await Promise.race([message, failure])
    return figures
  }
}
