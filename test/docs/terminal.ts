// A reader's terminal: it runs lines of the manual in bash, in a directory of its own, with `millrace` on the PATH.
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { millraceCommand } from '../kit/broker-process.ts'
import { NodeProcess } from '../kit/node-process.ts'
import { type RunOptions, type RunResult, run, runToEnd } from '../kit/run.ts'

/** These commands stay in the foreground, where a reader would open another terminal. */
const SERVER = /^(?:millrace (?:start|cluster try)|npm start|node \S+\/service\.mjs|kafka-server-start\.sh)\b/
const READY = /listening on|nodes serve|Kafka Server started/
const ASSIGNMENT = /^(?:export )?([A-Z_]+)=/
const TIMEOUT_SECONDS = 300

export function isServer(line: string): boolean {
  return SERVER.test(line)
}

export class Terminal {
  readonly directory: string
  /** The variables of every command. A line that assigns one adds it here. */
  readonly environment: Record<string, string> = {}
  /** The process that was launched last. `$PID` is its id. */
  node!: NodeProcess
  #launches = 0

  constructor(directory: string) {
    this.directory = directory
    mkdirSync(join(directory, 'bin'), { recursive: true })
    this.install('millrace', millraceCommand([]))
  }

  /** Puts a program on the PATH that runs this command with its arguments. */
  install(name: string, command: readonly string[]): void {
    const words = command.map((word) => `'${word}' `).join('')
    writeFileSync(join(this.directory, 'bin', name), `#!/bin/sh\nexec ${words}"$@"\n`, { mode: 0o755 })
  }

  read(name: string): string {
    return readFileSync(join(this.directory, name), 'utf8')
  }

  write(name: string, content: string | Uint8Array): void {
    writeFileSync(join(this.directory, name), content)
  }

  /**
   * Runs lines of a page, and resolves to the stdout of the last. It waits until a server is ready, and after `kill`
   * until it has exited.
   */
  async type(...lines: readonly string[]): Promise<string> {
    let output = ''
    for (const line of lines) {
      const [, variable] = ASSIGNMENT.exec(line) ?? []
      if (variable !== undefined) this.environment[variable] = await this.shell(`${line}\nprintf %s "$${variable}"`)
      else if (line.startsWith('unset ')) delete this.environment[line.slice('unset '.length)]
      else if (isServer(line)) output = (await this.launch(line).waitForOutput(READY)).input
      else output = await this.shell(line)
      if (line.startsWith('kill ')) await this.#cleanExit()
    }
    return output
  }

  /** Resolves to the stdout of the line, and rejects if it fails. */
  shell(line: string, options?: RunOptions): Promise<string> {
    return runToEnd(this.command(line), { ...this.#runOptions, ...options })
  }

  attempt(line: string): Promise<RunResult> {
    return run(this.command(line), this.#runOptions)
  }

  launch(line: string): NodeProcess {
    const stderrPath = join(this.directory, `launch-${++this.#launches}.log`)
    this.node = new NodeProcess(this.command(`exec ${line}`), { stderrPath, environment: this.environment })
    return this.node
  }

  protected command(line: string): string[] {
    const setup = `cd '${this.directory}'; PATH="$PWD/bin:$PATH" PID=${this.node?.pid ?? ''}`
    return ['bash', '-e', '-o', 'pipefail', '-c', `${setup}\n${line}`]
  }

  get #runOptions(): RunOptions {
    return { env: this.environment, timeoutSeconds: TIMEOUT_SECONDS }
  }

  /** After SIGTERM, millrace exits with 0 and a JVM with 143. */
  async #cleanExit(): Promise<void> {
    const exit = await this.node.exited
    const expected = this.node.output.includes('Kafka Server started') ? 143 : 0
    if (exit !== expected) throw new Error(`the node exited with ${exit}:\n${this.node.log}`)
  }
}
