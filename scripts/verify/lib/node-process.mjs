// A node in a process of its own, for scripts that stop it, kill it or trace it. It is ended by its pid only.
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { closeSync, openSync, readFileSync } from 'node:fs'

/** A Java process on a busy machine takes more than a minute. */
const READY_MS_MAX = 180_000
const STOP_MS_MAX = 60_000

const running = new Set()
// None outlives the script.
process.once('exit', () => {
  for (const node of running) node.signal('SIGKILL')
})

/** One line for each node that had to live and has ended by itself: see `mustLive`. */
export const unexpectedEnds = []

export async function killNodes() {
  await Promise.all([...running].map((node) => node.kill()))
}

export class NodeProcess {
  #child
  #ended
  #stderrPath
  #out = ''
  #isEndAsked = false

  /** `stderrPath`: a file and not a pipe, for what it says last must be there though nobody read meanwhile. */
  constructor(command, { stderrPath, environment = {}, cwd }) {
    this.#stderrPath = stderrPath
    const stderr = openSync(stderrPath, 'w')
    const env = { ...process.env, ...environment }
    this.#child = spawn(command[0], command.slice(1), { stdio: ['ignore', 'pipe', stderr], env, cwd })
    closeSync(stderr)
    this.#child.stdout.setEncoding('utf8').on('data', (text) => {
      this.#out += text
    })
    running.add(this)
    this.#ended = once(this.#child, 'exit').then((result) => {
      running.delete(this)
      return result
    })
  }

  get pid() {
    return this.#child.pid
  }

  get isRunning() {
    return running.has(this)
  }

  /** Everything that the process wrote on stdout. */
  get output() {
    return this.#out
  }

  get log() {
    return readFileSync(this.#stderrPath, 'utf8')
  }

  /** Resolves to the match when stdout has it. */
  async said(pattern) {
    const deadline = setTimeout(() => this.#child.kill('SIGKILL'), READY_MS_MAX)
    const ended = this.#ended.then(([code, signal]) => {
      throw new Error(`the node ended before it was ready (${code ?? signal}):\n${this.#out.slice(-4000)}${this.log}`)
    })
    try {
      for (;;) {
        const found = pattern.exec(this.#out)
        if (found !== null) return found
        await Promise.race([once(this.#child.stdout, 'data'), ended])
      }
    } finally {
      clearTimeout(deadline)
      ended.catch(() => undefined)
    }
  }

  /** From now on the script fails if the process ends without a kill or a stop. */
  mustLive(name) {
    this.ended().then((how) => {
      if (this.#isEndAsked) return
      const lastLine = this.log.trimEnd().split('\n').at(-1)
      unexpectedEnds.push(`${name} has ended by itself (${how}): ${lastLine}`)
    })
  }

  signal(name) {
    this.#child.kill(name)
  }

  /** Resolves to its exit code, or the signal that ended it. */
  async ended() {
    const [code, signal] = await this.#ended
    return code ?? signal
  }

  /** kill -9. */
  async kill() {
    this.#isEndAsked = true
    this.#child.kill('SIGKILL')
    await this.#ended
  }

  /** A controlled shutdown; resolves as `ended`. */
  async stop() {
    this.#isEndAsked = true
    const deadline = setTimeout(() => this.#child.kill('SIGKILL'), STOP_MS_MAX)
    this.#child.kill('SIGTERM')
    const result = await this.ended()
    clearTimeout(deadline)
    return result
  }
}
