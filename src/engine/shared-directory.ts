// Lets several processes write to one directory. The first opens the engine, and serves Kafka's protocol on a Unix socket there.
//
// The others are idempotent producers. When the host ends, however it ends, the next that has to write takes its place.
import { once } from 'node:events'
import { closeSync, mkdirSync, openSync, rmSync } from 'node:fs'
import { connect, createServer, type Server, type Socket } from 'node:net'
import { type Duplex, pipeline } from 'node:stream'
import { ConnectionError } from '../client/connection.ts'
import { DirectoryInUseError } from '../client/log/errors.ts'
import { retrying } from '../client/routing/retries.ts'
import { DirectoryInUseError as LockedError, lockDirectory } from '../lib/directory-lock.ts'
import { loadNative } from '../native/load.ts'
import { Engine } from './engine.ts'
import type { EngineOptions } from './options.ts'

/** A killed host gives up its two locks one after the other. */
const RELEASE_MS = 1000

export class SharedDirectory {
  readonly #options: EngineOptions & { readonly dir: string }
  readonly #onFailure: (error: Error) => void
  readonly #descriptor: number
  /** It goes through the descriptor, because the path of a socket may have only 107 bytes. */
  readonly #socketPath: string
  readonly #guests = new Set<Socket>()
  #hosting: Promise<Engine | null> | null = null
  #server: Server | null = null
  #unlock: (() => void) | null = null
  #isClosed = false

  constructor(options: EngineOptions & { readonly dir: string }, onFailure: (error: Error) => void) {
    this.#options = options
    this.#onFailure = onFailure
    mkdirSync(options.dir, { recursive: true })
    this.#descriptor = openSync(options.dir, 'r')
    this.#socketPath = `/proc/self/fd/${this.#descriptor}/.writers.sock`
  }

  /** Resolves to the engine if this process is the host, or can become it. */
  async host(): Promise<Engine | null> {
    this.#hosting ??= this.#tryToHost()
    const engine = await this.#hosting
    if (engine === null) this.#hosting = null
    return engine
  }

  readonly connect = async (): Promise<Duplex> => {
    if (this.#isClosed) throw new ConnectionError('the directory is closed')
    const engine = await this.host().catch((error) => {
      this.#onFailure(error)
      throw error
    })
    if (engine !== null) return engine.openConnection()
    const socket = connect(this.#socketPath)
    await once(socket, 'connect').catch((error) => {
      const message = `the process that has ${this.#options.dir} open cannot be reached: ${error.code}`
      throw error.code === 'EACCES' ? new DirectoryInUseError(message) : new ConnectionError(message)
    })
    return socket
  }

  async close(): Promise<void> {
    if (this.#isClosed) return
    this.#isClosed = true
    const engine = await this.#hosting?.catch(() => null)
    this.#server?.close()
    for (const guest of this.#guests) guest.destroy()
    try {
      await engine?.close()
    } finally {
      this.#unlock?.()
      closeSync(this.#descriptor)
    }
  }

  async #tryToHost(): Promise<Engine | null> {
    try {
      this.#unlock = await lockDirectory(this.#options.dir, loadNative().lockFile, '.writers')
    } catch (error) {
      if (error instanceof LockedError) return null
      throw error
    }
    const policy = { timeoutMs: RELEASE_MS, mayRetry: (error: unknown) => error instanceof DirectoryInUseError }
    const engine = await retrying(policy, () => Engine.open(this.#options))
    engine.once('error', this.#onFailure)
    rmSync(this.#socketPath, { force: true })
    this.#server = createServer((guest) => {
      try {
        pipeline(guest, engine.openConnection(), guest, () => this.#guests.delete(guest.destroy()))
        this.#guests.add(guest)
      } catch {
        // The guest tries again.
        guest.destroy()
      }
    })
    // On a file system without sockets this process can still write, and the others report that they cannot.
    this.#server.on('error', () => undefined).listen({ path: this.#socketPath, exclusive: true })
    return engine
  }
}
