// A server in a child process, to be stopped, killed, suspended or traced. It is signalled by its pid only, and ends
// with this process.
import { type ChildProcess, spawn } from 'node:child_process'
import { once } from 'node:events'
import { closeSync, openSync, readdirSync, readFileSync } from 'node:fs'
import { setTimeout as sleep } from 'node:timers/promises'
import type { Environment } from './run.ts'

/** A JVM on a busy machine takes more than a minute to start. */
const OUTPUT_TIMEOUT_MS = 180_000
const STOP_TIMEOUT_MS = 60_000

/** An exit code, the signal that ended a process, or the reason why it did not start. */
export type Exit = number | string

export interface ProcessOptions {
  /** Stderr goes to a file, so that the last lines are there even if nobody was reading. */
  readonly stderrPath: string
  /** Variables in addition to those of this process. */
  readonly environment?: Environment | undefined
  readonly cwd?: string
}

const running = new Set<NodeProcess>()
process.once('exit', () => {
  for (const node of running) node.signal('SIGKILL')
})

/** A line for each process that has exited by itself after `expectAlive`. */
export const unexpectedExits: string[] = []

export async function killNodes(): Promise<void> {
  await Promise.all([...running].map((node) => node.kill()))
}

/** Sends SIGSTOP, and resolves when it has taken effect. */
export function suspend(pid: number): Promise<void> {
  process.kill(pid, 'SIGSTOP')
  return untilSuspended(pid)
}

/** Resolves when no thread of the process runs or is in a system call. */
export async function untilSuspended(pid: number): Promise<void> {
  const threads = `/proc/${pid}/task`
  const isStopped = (thread: string) => / T [^)]*$/.test(readFileSync(`${threads}/${thread}/stat`, 'latin1'))
  while (!readdirSync(threads).every(isStopped)) await sleep(1)
}

export class NodeProcess {
  readonly exited: Promise<Exit>
  readonly #child: ChildProcess
  readonly #stderrPath: string
  #output = ''
  #isExitExpected = false

  constructor([program, ...parameters]: readonly string[], { stderrPath, environment, cwd }: ProcessOptions) {
    this.#stderrPath = stderrPath
    const stderr = openSync(stderrPath, 'w')
    const env = { ...process.env, ...environment }
    this.#child = spawn(program!, parameters, { stdio: ['ignore', 'pipe', stderr], env, cwd })
    closeSync(stderr)
    this.#child.stdout!.setEncoding('utf8').on('data', (text) => (this.#output += text))
    running.add(this)
    this.exited = once(this.#child, 'exit')
      .then(
        ([code, signal]): Exit => code ?? signal,
        (error: Error) => error.message,
      )
      .finally(() => running.delete(this))
  }

  get pid(): number {
    return this.#child.pid!
  }

  get isRunning(): boolean {
    return running.has(this)
  }

  /** Its stdout so far. Apache Kafka logs there. */
  get output(): string {
    return this.#output
  }

  /** Its stderr so far. millrace logs there. */
  get log(): string {
    return readFileSync(this.#stderrPath, 'utf8')
  }

  /**
   * Resolves when stdout matches. Rejects with the log if the process exits first; after the timeout it is killed.
   */
  async waitForOutput(pattern: RegExp, timeoutMs = OUTPUT_TIMEOUT_MS): Promise<RegExpExecArray> {
    const deadline = setTimeout(() => this.signal('SIGKILL'), timeoutMs)
    try {
      for (;;) {
        const match = pattern.exec(this.#output)
        if (match !== null) return match
        const exit = await Promise.race([once(this.#child.stdout!, 'data'), this.exited])
        if (!Array.isArray(exit))
          throw new Error(`the node exited before it was ready (${exit}):\n${this.#output.slice(-4000)}${this.log}`)
      }
    } finally {
      clearTimeout(deadline)
    }
  }

  /** From now on an exit without `kill` or `stop` is added to `unexpectedExits`. */
  expectAlive(name: string): void {
    this.exited.then((exit) => {
      if (this.#isExitExpected) return
      unexpectedExits.push(`${name} has exited by itself (${exit}): ${this.log.trimEnd().split('\n').at(-1)}`)
    })
  }

  signal(name: NodeJS.Signals): void {
    if (this.#child.pid !== undefined) this.#child.kill(name)
  }

  /** `signal('SIGCONT')` resumes it. */
  suspend(): Promise<void> {
    return suspend(this.pid)
  }

  /** Sends SIGKILL. */
  async kill(): Promise<void> {
    this.#isExitExpected = true
    this.signal('SIGKILL')
    await this.exited
  }

  /** Requests a controlled shutdown, and kills the process if that takes a minute. */
  async stop(): Promise<Exit> {
    this.#isExitExpected = true
    const deadline = setTimeout(() => this.signal('SIGKILL'), STOP_TIMEOUT_MS)
    this.signal('SIGTERM')
    return this.exited.finally(() => clearTimeout(deadline))
  }
}
