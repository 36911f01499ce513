// Starts a client's program on the newest Node, and asks it for samples.
import { type ChildProcess, fork } from 'node:child_process'
import { once } from 'node:events'

const TIMEOUT_MS = 60_000

export class ClientProcess {
  readonly #child: ChildProcess
  readonly #exited: Promise<unknown>

  /** The program gets `order` as JSON. It sends a message when it is ready, and figures for each that it gets. */
  static async start(program: string, order: object): Promise<ClientProcess> {
    const started = new ClientProcess(program, order)
    await started.#nextMessage()
    return started
  }

  private constructor(program: string, order: object) {
    this.#child = fork(program, [JSON.stringify(order)], {
      execArgv: [],
      stdio: ['ignore', 'ignore', 'inherit', 'ipc'],
    })
    this.#exited = once(this.#child, 'exit')
  }

  async sample(request: object = {}): Promise<number[]> {
    this.#child.send(request)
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
