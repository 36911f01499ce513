// A broker inside an application's process: for tests, and for services that bring their own log.
//
// Thread: the caller's, which becomes the control thread. The broker never ends its host process: a fatal error resolves
// `failed`, and `close` then only releases resources.
import { existsSync, readdirSync, readlinkSync, rmSync } from 'node:fs'
import { KAFKA_KEYS } from '../config/kafka-keys.ts'
import { diskReserveBytes, journalBytesFor } from '../config/limits.ts'
import { formatAddress } from '../config/listeners.ts'
import { checkOptions, type OptionKind } from '../config/options.ts'
import { loadSettings, requireLoneNode } from '../config/settings.ts'
import { asyncDispose } from '../lib/async-dispose.ts'
import { requireMemoryFiles } from '../lib/memory-files.ts'
import { mkdtemp, rm } from '../lib/node-files.ts'
import { createLog } from '../observe/log.ts'
import { startBroker } from './broker.ts'
import type { RunningNode } from './running-node.ts'

/** Files in this tmpfs have file descriptors that sendfile accepts, and an fsync of them costs nothing. */
const MEMORY_DIRECTORY = '/dev/shm'

/** The options of `Broker.start`. Anything that is not set has the default of a standalone broker, except as noted here. */
export interface BrokerOptions {
  /** The port that clients connect to. The default, 0, picks a free port. */
  readonly port?: number
  /** The address to listen on. The default is 127.0.0.1. */
  readonly host?: string
  /**
   * Keeps all data in memory, and removes it on `close`. Otherwise the data is in `log.dirs`. A broker in memory does not keep
   * its process alive, and starts a group's first rebalance at once (`group.initial.rebalance.delay.ms` defaults to 0).
   */
  readonly memory?: boolean
  /**
   * The number of worker threads. With 0 the broker runs on the caller's thread: it starts at once, and shares that thread's
   * time. The default is 0 in memory, and one less than the number of cores on disk.
   */
  readonly shards?: number
  /** Settings by Kafka's names, as in server.properties. `millrace.log.level` is `error` if not set. */
  readonly settings?: Readonly<Record<string, string | number | boolean>>
}

const OPTIONS: Record<keyof BrokerOptions, readonly OptionKind[] | null> = {
  port: ['number', 'string'],
  host: ['string'],
  memory: ['boolean'],
  shards: ['number', 'string'],
  settings: ['object'],
}

/**
 * A whole broker in this process.
 *
 * ```ts
 * import { Broker } from 'millrace'
 *
 * const broker = await Broker.start({ memory: true })
 * console.log(`any Kafka client may connect to ${broker.bootstrap}`)
 * await broker.close()
 * ```
 */
export class Broker {
  /** The port that was bound. */
  readonly port: number
  /** The bootstrap server for clients: `host:port`. */
  readonly bootstrap: string
  /** Resolves with the fatal error that ended the broker; clients are no longer served then. It stays pending after `close`. */
  readonly failed: Promise<Error>
  readonly #running: RunningNode
  readonly #removeDirectory: () => Promise<void>
  #hasFailed = false
  #closed: Promise<void> | null = null

  private constructor(running: RunningNode, removeDirectory: () => Promise<void>) {
    const [listener] = running.listeners
    this.#running = running
    this.#removeDirectory = removeDirectory
    this.port = listener!.port
    this.bootstrap = formatAddress(listener!)
    this.failed = running.failed
    running.failed.then(() => {
      this.#hasFailed = true
    })
  }

  /** Resolves when clients can connect. Rejects with a `SettingsError` that names every setting that is wrong. */
  static async start(options: BrokerOptions = {}): Promise<Broker> {
    checkOptions('Broker.start', options, OPTIONS)
    const { memory = false, shards = memory ? 0 : undefined } = options
    const directory = memory ? await makeMemoryDirectory() : null
    const removeDirectory = async () => {
      if (directory === null) return
      await rm(directory, { recursive: true, force: true })
      memoryDirectories.delete(directory)
      if (memoryDirectories.size === 0) process.off('exit', removeMemoryDirectories)
    }
    try {
      const { settings } = loadSettings({ overrides: overrides(options, directory, shards), isSingleNode: true })
      requireLoneNode(settings, 'Broker.start')
      if (directory !== null && settings['log.dirs'].includes(directory)) {
        requireMemoryFiles(MEMORY_DIRECTORY, diskReserveBytes(settings['millrace.journal.bytes'], shards || 1))
      }
      const log = createLog({ level: settings['millrace.log.level'], thread: 'main' })
      const running = await startBroker(settings, log, shards === 0 ? 'here' : 'workers')
      if (memory) running.unref()
      return new Broker(running, removeDirectory)
    } catch (error) {
      await removeDirectory()
      throw error
    }
  }

  /** Shuts the broker down cleanly: closes connections and, on disk, moves all acknowledged records into segments. Safe to call twice. */
  close(): Promise<void> {
    this.#closed ??= this.#close()
    return this.#closed
  }

  /** Closes it, at the end of a block with `await using broker = await Broker.start(…)`. */
  [asyncDispose](): Promise<void> {
    return this.close()
  }

  async #close(): Promise<void> {
    try {
      if (this.#hasFailed) await this.#running.abandon()
      else await this.#running.shutDown()
    } finally {
      await this.#removeDirectory()
    }
  }
}

/** The caller's settings come last, so that they win. */
function overrides(
  { host = '127.0.0.1', port = 0, settings = {} }: BrokerOptions,
  directory: string | null,
  shards: number | undefined,
): string[] {
  const all = {
    listeners: `PLAINTEXT://${formatAddress({ host, port })}`,
    'millrace.log.level': 'error',
    ...(shards && { 'millrace.shards': shards }),
    // The smallest journal that takes a batch of message.max.bytes. The sooner it is reused, the less memory it takes.
    ...(directory !== null && {
      'log.dirs': directory,
      'group.initial.rebalance.delay.ms': 0,
      'millrace.journal.bytes': journalBytesFor(
        Number(settings['message.max.bytes'] ?? KAFKA_KEYS['message.max.bytes'].default),
      ),
    }),
    ...settings,
  }
  return Object.entries(all).map(([name, value]) => `${name}=${value}`)
}

const REMOVALS_MAX = 100
/** The directories to remove when this process exits. One listener removes them all, because Node warns about more than ten. */
const memoryDirectories = new Set<string>()

/** Threads of brokers that were not closed may still write, so the removal is retried while a directory exists. */
function removeMemoryDirectories(): void {
  for (const directory of memoryDirectories) {
    for (let attempt = 0; attempt < REMOVALS_MAX && existsSync(directory); attempt++) {
      try {
        rmSync(directory, { recursive: true, force: true })
      } catch {
        // The next start removes files that are left after the last attempt.
      }
    }
  }
}

/**
 * Creates a directory that is named after this process. A killed process leaves its directory behind, and the next start
 * removes it. Process ids are unique only within a PID namespace, so the name contains the namespace too.
 */
async function makeMemoryDirectory(): Promise<string> {
  const namespace = /\d+/.exec(readlinkSync('/proc/self/ns/pid'))![0]
  for (const name of readdirSync(MEMORY_DIRECTORY)) {
    const [, owner] = new RegExp(`^millrace-${namespace}-(\\d+)-`).exec(name) ?? []
    if (owner !== undefined && !isRunning(Number(owner))) {
      // Another user's directory cannot be removed, and stays.
      await rm(`${MEMORY_DIRECTORY}/${name}`, { recursive: true, force: true }).catch(() => undefined)
    }
  }
  const directory = await mkdtemp(`${MEMORY_DIRECTORY}/millrace-${namespace}-${process.pid}-`)
  if (memoryDirectories.size === 0) process.on('exit', removeMemoryDirectories)
  memoryDirectories.add(directory)
  return directory
}

function isRunning(processId: number): boolean {
  try {
    process.kill(processId, 0)
    return true
  } catch (error) {
    return (error as NodeJS.ErrnoException).code === 'EPERM'
  }
}
