// A node that `cluster try` started: a child process that exits with the command, even if that is killed.
import { type ChildProcess, spawn } from 'node:child_process'
import { once } from 'node:events'
import { createInterface } from 'node:readline'

const STOP_MS_MAX = 10_000

export class TriedNode {
  /** Resolves when clients can connect, to the URL of the console if the node has one. */
  readonly ready: Promise<string | undefined>
  /** Resolves to the exit code, or to null if a signal killed the node. */
  readonly ended: Promise<number | null>
  readonly #child: ChildProcess

  /** `program` is the path of the command's script. `onLine` gets each line of the node's stderr. */
  constructor(program: string, settings: readonly string[], onLine: (line: string) => void) {
    const overrides = settings.flatMap((setting) => ['-o', setting])
    // The node's stdin also closes if this process is killed. And unlike a signal, that stops it cleanly on Windows.
    const child = spawn(process.execPath, [program, 'start', '--until-stdin-ends', ...overrides], {
      stdio: ['pipe', 'pipe', 'pipe'],
      // The node gets a separate process group, so that a terminal sends Ctrl-C only to the command.
      detached: true,
    })
    this.#child = child
    createInterface({ input: child.stderr }).on('line', onLine)
    this.ready = once(child.stdout, 'data').then(([text]) => /^console: (\S+)/m.exec(text)?.[1])
    this.ended = once(child, 'exit').then(([code]) => code as number | null)
  }

  get pid(): number {
    return this.#child.pid!
  }

  async kill(): Promise<void> {
    this.#child.kill('SIGKILL')
    await this.ended
  }

  async stop(): Promise<void> {
    this.#child.stdin!.end()
    const timer = setTimeout(() => this.#child.kill('SIGKILL'), STOP_MS_MAX)
    await this.ended
    clearTimeout(timer)
  }
}
