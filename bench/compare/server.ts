// A server under measurement: one process or several, on loopback.
import { mkdirSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { type BrokerOptions, type BrokerProcess, startBroker } from '../../test/kit/broker-process.ts'
import { NodeProcess } from '../../test/kit/node-process.ts'
import type { NodeSettings } from '../../test/kit/settings.ts'

/** Start times are measured, so this is finer than the kit's `until`. */
export const POLL_MS = 5

// The kit kills its nodes on 'exit', which a signal alone does not emit.
for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP']) process.once(signal, () => process.exit(1))

export interface Server {
  readonly name: string
  /** The client port of each node, on 127.0.0.1. */
  readonly ports: readonly number[]
  readonly pids: readonly number[]
  /** The version and all settings, for the results. */
  readonly settings: NodeSettings
  readonly startedAt: number
  /** The time from the launch until it served clients. */
  readonly startMs: number
  stop(): Promise<unknown>
  kill(): Promise<unknown>
}

export function bootstrapOf({ ports }: Pick<Server, 'ports'>): string {
  return `127.0.0.1:${ports[0]}`
}

/** Starts one millrace node with its own defaults in place of the kit's. */
export function startPlainBroker(directory: string, settings: NodeSettings): Promise<BrokerProcess> {
  return startBroker({ directory, shards: null, settings: { 'num.partitions': 1, ...settings } })
}

interface Launch extends Pick<Server, 'name' | 'ports' | 'settings'> {
  readonly directory: string
  readonly commands: readonly string[][]
  readonly environment?: BrokerOptions['environment']
}

export class ServerProcesses implements Server {
  readonly name: string
  readonly ports: readonly number[]
  readonly settings: NodeSettings
  readonly startedAt: number
  startMs = Number.NaN
  readonly #nodes: NodeProcess[]

  constructor({ name, directory, ports, settings, commands, environment }: Launch) {
    mkdirSync(directory, { recursive: true })
    this.name = name
    this.ports = ports
    this.settings = settings
    this.startedAt = performance.now()
    this.#nodes = commands.map(
      (command, index) =>
        new NodeProcess(command, { stderrPath: join(directory, `stderr.${index}`), cwd: directory, environment }),
    )
  }

  get pids(): number[] {
    return this.#nodes.map(({ pid }) => pid)
  }

  get logTails(): string {
    return this.#nodes.map(({ output, log }) => `${output}${log}`.slice(-3000)).join('\n')
  }

  /** Polls until the server is ready. If a process exits or the time runs out, it kills them all and rejects. */
  async ready(isReady: (server: Server) => boolean | Promise<boolean>, timeoutMs: number): Promise<this> {
    while (!(await isReady(this))) {
      const hasExited = this.#nodes.some(({ isRunning }) => !isRunning)
      if (hasExited || performance.now() > this.startedAt + timeoutMs) {
        await this.kill()
        throw new Error(`${this.name} ${hasExited ? 'exited' : 'timed out'} before it was ready:\n${this.logTails}`)
      }
      await sleep(POLL_MS)
    }
    this.startMs = performance.now() - this.startedAt
    return this
  }

  stop(): Promise<unknown> {
    return Promise.all(this.#nodes.map((node) => node.stop()))
  }

  kill(): Promise<unknown> {
    return Promise.all(this.#nodes.map((node) => node.kill()))
  }
}
