// A broker inside somebody else's process: for tests, and for services that bring their own log.
//
// Thread: the caller's, which is the control thread. It never ends its host: what would end a broker's own process
// resolves `failed`, and `close` then only lets go.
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
import { type Broker as RunningBroker, startBroker } from './broker.ts'

/** Files that are only memory: they have descriptors for sendfile like any other, and a sync costs nothing. */
const MEMORY_DIRECTORY = '/dev/shm'

/** What `Broker.start` takes. Whatever is not set is as in a broker of its own, but for what is said here. */
export interface BrokerOptions {
  /** Where clients connect; 0, the default, is a free one. `host` is 127.0.0.1 if not set. */
  readonly port?: number
  /** The address to listen on. */
  readonly host?: string
  /**
   * Nothing on disk, and nothing left after `close`. If not set, the data is in `log.dirs`. A broker in memory does not keep its
   * process alive, and lets a group's first consumer begin at once (`group.initial.rebalance.delay.ms` is 0 if not set).
   */
  readonly memory?: boolean
  /**
   * How many threads serve. 0 is none but the caller's own: there at once, and as fast as the caller lets it be. The
   * default is 0 in memory, and on disk one for each core but one.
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
  /** What clients are given to connect to: `host:port`. */
  readonly bootstrap: string
  /** Resolves with what ended the broker, if something other than `close` does. Clients are no longer served then. */
  readonly failed: Promise<Error>
  readonly #running: RunningBroker
  readonly #removeDirectory: () => Promise<void>
  #hasFailed = false
  #closed: Promise<void> | null = null

  private constructor(running: RunningBroker, removeDirectory: () => Promise<void>) {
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

  /** Ends the broker in order: connections close and, on disk, all that was acknowledged is in segments. Safe to call twice. */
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

/** The caller's settings last: they win. */
function overrides(
  { host = '127.0.0.1', port = 0, settings = {} }: BrokerOptions,
  directory: string | null,
  shards: number | undefined,
): string[] {
  const all = {
    listeners: `PLAINTEXT://${formatAddress({ host, port })}`,
    'millrace.log.level': 'error',
    ...(shards && { 'millrace.shards': shards }),
    // The least that takes a batch of message.max.bytes: the sooner it is written anew, the less memory it takes.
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
/** This process removes them when it exits. One listener does for all: Node warns of more than ten. */
const memoryDirectories = new Set<string>()

/** Threads of brokers that were not closed may still write: a directory that is not empty again is removed again. */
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
 * Named for this process: one that was killed leaves its directory behind, and the next start removes it. Process
 * numbers mean something only in their namespace, so that is in the name too.
 */
async function makeMemoryDirectory(): Promise<string> {
  const namespace = /\d+/.exec(readlinkSync('/proc/self/ns/pid'))![0]
  for (const name of readdirSync(MEMORY_DIRECTORY)) {
    const [, owner] = new RegExp(`^millrace-${namespace}-(\\d+)-`).exec(name) ?? []
    if (owner !== undefined && !isRunning(Number(owner))) {
      // Another user's stays.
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
