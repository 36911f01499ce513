// Runs one of the manual's programs word for word, and starts it again when it dies, as a supervisor does.
import { mkdirSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { Page } from '../../docs/manual.ts'
import { NodeProcess } from '../../kit/node-process.ts'
import type { Environment } from '../../kit/run.ts'

export interface Launch {
  readonly directory: string
  readonly bootstrap: string
  /** The folder of the built package that the program imports. */
  readonly release: () => string
  readonly nodeArguments: readonly string[]
  readonly environment: Environment
}

export class Service {
  readonly #name: string
  readonly #launch: Launch
  #process: NodeProcess | null = null
  #startCount = 0

  constructor(name: string, heading: string, launch: Launch) {
    this.#name = name
    this.#launch = launch
    const source = new Page('docs/node-client.md').lines(heading).join('\n')
    mkdirSync(join(launch.directory, name, 'node_modules'), { recursive: true })
    writeFileSync(join(launch.directory, name, 'main.mjs'), source.replace('127.0.0.1:9092', launch.bootstrap))
  }

  start(): void {
    const { directory, release, nodeArguments, environment } = this.#launch
    const cwd = join(directory, this.#name)
    rmSync(join(cwd, 'node_modules/millrace'), { force: true })
    symlinkSync(release(), join(cwd, 'node_modules/millrace'))
    const effects = ['--import', new URL('./effects.mjs', import.meta.url).href]
    const stderrPath = join(cwd, `${++this.#startCount}.stderr`)
    const started = new NodeProcess([process.execPath, ...nodeArguments, ...effects, 'main.mjs'], {
      stderrPath,
      environment,
      cwd,
    })
    this.#process = started
    void started.exited.then(() => this.#process === started && this.start())
  }

  /** Ctrl-C is how the manual stops it. */
  async stop(signal: 'SIGINT' | 'SIGKILL' = 'SIGINT'): Promise<void> {
    const stopped = this.#process
    this.#process = null
    stopped?.signal(signal)
    await stopped?.exited
  }
}
