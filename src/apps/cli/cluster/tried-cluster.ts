// The nodes of `cluster try`, and the lines on stdin that stop, kill and start them.
import { spawnSync } from 'node:child_process'
import { readFileSync } from 'node:fs'
import { createInterface, type Interface } from 'node:readline'
import { isatty } from 'node:tty'
import { isLinux, isWindows } from '../../../base/lib/platform.ts'
import type { Terminal } from '../terminal.ts'
import { TriedNode } from './tried-node.ts'

export const COMMANDS_HELP = 'type stop N, kill N or start N'

export class TriedCluster {
  readonly #end = Promise.withResolvers<void>()
  /** Resolves when every node has exited, unless a typed line ended one: another line may start it again. */
  readonly ended = this.#end.promise
  readonly #running = new Map<number, TriedNode>()
  readonly #endedByLine = new Set<number>()
  readonly #program: string
  readonly #settings: readonly (readonly string[])[]
  readonly #terminal: Terminal
  #lines: Interface | null = null
  #isStopping = false

  /** `program` is the path of the command's script, and `settings` has those of each node. */
  constructor(program: string, settings: readonly (readonly string[])[], terminal: Terminal) {
    this.#program = program
    this.#settings = settings
    this.#terminal = terminal
  }

  get pids(): number[] {
    return Array.from(this.#running.values(), ({ pid }) => pid)
  }

  /** Resolves when all nodes serve, to the URLs of their consoles. */
  async start(): Promise<string[]> {
    const nodes = this.#settings.map((_, i) => this.#launch(i + 1))
    const ready = Promise.all(nodes.map((node) => node.ready))
    const urls = await Promise.race([ready, ...nodes.map((node) => node.ended)])
    if (!Array.isArray(urls)) throw new Error('a node exited while the cluster was starting')
    return urls.filter((url) => url !== undefined)
  }

  /** Returns whether it reads lines. */
  takeCommands(): boolean {
    if (isInBackground()) return false
    let last = Promise.resolve()
    this.#lines = createInterface({ input: process.stdin })
    this.#lines
      .on('error', () => undefined)
      .on('line', (line) => {
        last = last.then(() => this.#obey(line.trim()))
      })
    return true
  }

  async stop(): Promise<void> {
    this.#isStopping = true
    if (this.#lines !== null) process.stdin.destroy()
    await Promise.all(Array.from(this.#running.values(), (node) => node.stop()))
  }

  #launch(id: number): TriedNode {
    const node = new TriedNode(this.#program, this.#settings[id - 1]!, (line) =>
      this.#terminal.writeError(`node ${id}: ${line}`),
    )
    this.#running.set(id, node)
    this.#endedByLine.delete(id)
    node.ended.then(() => {
      this.#running.delete(id)
      if (this.#lines !== null && !this.#isStopping) this.#terminal.writeOut(`node ${id} has exited`)
      if (this.#running.size + this.#endedByLine.size === 0) this.#end.resolve()
    })
    return node
  }

  /** A start does not hold up the next line: the node may need another one for a quorum. */
  async #obey(line: string): Promise<void> {
    if (line === '' || this.#isStopping) return
    const [, verb, digit] = /^(stop|kill|start)\s+(?:node\s+)?([1-9])$/.exec(line.toLowerCase()) ?? []
    const id = Number(digit)
    const node = this.#running.get(id)
    if (!(id <= this.#settings.length)) {
      this.#terminal.writeError(`millrace: ${COMMANDS_HELP}, where N is 1 to ${this.#settings.length}`)
    } else if ((verb === 'start') === (node !== undefined)) {
      this.#terminal.writeError(`millrace: node ${id} is ${node ? 'already' : 'not'} running`)
    } else if (node === undefined) {
      const { ready, pid } = this.#launch(id)
      ready.then((url) =>
        this.#terminal.writeOut(`node ${id} serves, with pid ${pid}${url ? `\nconsole: ${url}` : ''}`),
      )
    } else {
      this.#endedByLine.add(id)
      await (verb === 'kill' ? node.kill() : node.stop())
    }
  }
}

/** A terminal suspends a background job that reads from it. Windows has no such jobs, and macOS no /proc. */
function isInBackground(): boolean {
  if (!isatty(0) || isWindows) return false
  if (!isLinux) {
    const { stdout } = spawnSync('ps', ['-o', 'pgid=', '-o', 'tpgid=', '-p', `${process.pid}`], { encoding: 'utf8' })
    const [group, foregroundGroup] = stdout?.match(/\d+/g) ?? []
    return group !== foregroundGroup
  }
  const [, , group, , , foregroundGroup] = readFileSync('/proc/self/stat', 'latin1')
    .replace(/^.*\) /s, '')
    .split(' ')
  return group !== foregroundGroup
}
