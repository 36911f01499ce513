// A whole broker in the test's process, in a temporary directory. It is loaded from dist/, since its threads need
// JavaScript.

import { readdir, stat } from 'node:fs/promises'
import { join } from 'node:path'
import { loadSettings } from '../../src/base/config/settings.ts'
import { Client } from './client.ts'
import { removeDirectory, temporaryDirectory } from './directories.ts'
import { bearerOfUrl } from './http.ts'
import { type NodeSettings, propertiesOf } from './settings.ts'

type BrokerModule = typeof import('../../src/server/broker/broker.ts')
type LogModule = typeof import('../../src/base/observe/log.ts')
type Running = Awaited<ReturnType<BrokerModule['startBroker']>>

/**
 * Where the shards run in tests that start many brokers. A shard's thread takes most of a second to start, so the gate
 * has one shard on the calling thread. The long tests run them again with their own threads.
 */
export const PLACE_BY_TIER = process.env.TEST_TIER === 'gate' ? 'here' : 'workers'

export async function fromDist<Module>(path: string): Promise<Module> {
  return (await import(new URL(`../../dist/${path}`, import.meta.url).href)) as Module
}

export class TestBroker {
  readonly directory: string
  readonly #where: 'workers' | 'here'
  #broker: Running | null = null
  #clients: Client[] = []
  #failure: Error | null = null

  static async start(options: NodeSettings = {}, where: 'workers' | 'here' = 'workers'): Promise<TestBroker> {
    const broker = new TestBroker(temporaryDirectory('scenario'), where)
    await broker.start(options)
    return broker
  }

  private constructor(directory: string, where: 'workers' | 'here') {
    this.directory = directory
    this.#where = where
  }

  async start(options: NodeSettings = {}): Promise<void> {
    const { startBroker } = await fromDist<BrokerModule>('server/broker/broker.js')
    const { createLog } = await fromDist<LogModule>('base/observe/log.js')
    const { settings } = loadSettings({
      overrides: propertiesOf({
        'log.dir': this.directory,
        listeners: 'PLAINTEXT://127.0.0.1:0',
        'millrace.log.level': 'fatal',
        'millrace.audit.log': 'off',
        'millrace.journal.bytes': 16 << 20,
        // Partitions stay spread out, so that requests cross between shards.
        'millrace.shards.gather.ms': -1,
        // Retention does not run, since tests use old timestamps.
        'log.initial.task.delay.ms': 86_400_000,
        ...options,
      }),
    })
    this.#broker = await startBroker(settings, createLog({ level: 'fatal', thread: 'main' }), this.#where)
    this.#broker.failed.then((error) => {
      this.#failure = error
    })
  }

  /** The error that has ended the broker, if any. */
  get failure(): Error | null {
    return this.#failure
  }

  get port(): number {
    return this.#broker!.listeners[0]!.port
  }

  get httpPort(): number {
    return this.#broker!.httpPort!
  }

  /** These headers log in to the console of a broker that has made its own token. */
  get consoleHeaders(): Record<string, string> {
    return bearerOfUrl(this.#broker!.consoleUrl!)
  }

  get counters() {
    return this.#broker!.counters()
  }

  /** Resolves to the value of each labelled series of the metric. */
  async metrics(name: string): Promise<number[]> {
    const text = await (await globalThis.fetch(`http://127.0.0.1:${this.httpPort}/metrics`)).text()
    const lines = text.split('\n').filter((line) => line.startsWith(`${name}{`))
    return lines.map((line) => Number(line.slice(line.lastIndexOf(' ') + 1)))
  }

  /** Resolves to the sum of its series. */
  async metric(name: string): Promise<number> {
    return (await this.metrics(name)).reduce((sum, value) => sum + value, 0)
  }

  /** Resolves to the total size of a partition's segment files. */
  async logBytes(partition: string): Promise<number> {
    const directory = join(this.directory, partition)
    const names = (await readdir(directory)).filter((name) => name.endsWith('.log'))
    const sizes = await Promise.all(names.map(async (name) => (await stat(join(directory, name))).size))
    return sizes.reduce((sum, size) => sum + size, 0)
  }

  async connect(): Promise<Client> {
    const client = await Client.connect(this.port)
    this.#clients.push(client)
    return client
  }

  /** Connections go to the least loaded shard, so each shard gets one of as many. */
  connectMany(count: number): Promise<Client[]> {
    return Promise.all(Array.from({ length: count }, () => this.connect()))
  }

  /** Shuts down cleanly. */
  async stop(): Promise<void> {
    for (const client of this.#clients.splice(0)) client.close()
    const broker = this.#broker
    this.#broker = null
    await broker?.shutDown()
    if (this.#failure !== null) throw this.#failure
  }

  /** Terminates the shards' threads, which loses whatever is only in their memory. */
  async crash(): Promise<void> {
    for (const client of this.#clients.splice(0)) client.close()
    const broker = this.#broker
    this.#broker = null
    await broker?.abandon()
  }

  async restart(options: NodeSettings = {}): Promise<void> {
    await this.stop()
    await this.start(options)
  }

  async destroy(): Promise<void> {
    try {
      await this.stop()
    } finally {
      await removeDirectory(this.directory)
    }
  }
}
