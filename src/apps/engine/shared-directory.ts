// Lets several processes write to one directory. The first opens the engine, and serves Kafka's protocol on a Unix
// socket there.
//
// All are idempotent producers. When the host ends, however it ends, the next that has to write takes its place.

import { once } from 'node:events'
import { closeSync, mkdirSync, openSync, rmSync } from 'node:fs'
import { connect, createServer, type Server, type Socket } from 'node:net'
import { resolve } from 'node:path'
import { type Duplex, pipeline } from 'node:stream'
import { DirectoryInUseError as LockedError, lockDirectory } from '../../base/lib/directory-lock.ts'
import { listenLocally, localSocketPath } from '../../base/lib/local-sockets.ts'
import { isWithoutRoom } from '../../base/lib/patient-disk.ts'
import { isLinux } from '../../base/lib/platform.ts'
import { PRIVATE_DIRECTORY } from '../../base/lib/private-files.ts'
import { realClock } from '../../base/lib/real-env.ts'
import { loadNative } from '../../base/native/load.ts'
import { ConnectionError } from '../../client/connection.ts'
import { DirectoryInUseError } from '../../client/log/errors.ts'
import { pause, retrying } from '../../client/routing/retries.ts'
import { Engine } from './engine.ts'
import type { EngineOptions } from './options.ts'

/** A killed host gives up its two locks one after the other. */
const RELEASE_MS = 1000
/**
 * A host that ends serves its guests until none has left for this long. Processes that are stopped together end within
 * moments of each other, and each would otherwise have to open the whole engine for its last lines.
 */
const LINGER_MS = 1500
const LINGER_POLL_MS = 10

export class SharedDirectory {
  readonly #options: EngineOptions & { readonly dir: string }
  readonly #onFailure: (error: Error) => void
  /** On Linux the socket's path goes through this descriptor of the directory, because it may have only 107 bytes. */
  readonly #descriptor: number | null
  readonly #socketPath: string
  readonly #guests = new Set<Socket>()
  #hosting: Promise<Engine | null> | null = null
  #hasHostLock = false
  #server: Server | null = null
  readonly #unlocks: (() => void)[] = []
  #guestLeftMs = 0
  #isClosed = false

  constructor(options: EngineOptions & { readonly dir: string }, onFailure: (error: Error) => void) {
    // The process may change its working directory before it becomes the host.
    const dir = resolve(options.dir)
    this.#options = { ...options, dir }
    this.#onFailure = onFailure
    mkdirSync(dir, { recursive: true, mode: PRIVATE_DIRECTORY })
    this.#descriptor = isLinux ? openSync(dir, 'r') : null
    this.#socketPath = isLinux ? `/proc/self/fd/${this.#descriptor}/.writers.sock` : localSocketPath(dir, '.socket')
  }

  /**
   * Resolves to whether this process has got the lock of that name. It keeps it until it closes the directory, or ends.
   */
  async tryToLock(purpose: string): Promise<boolean> {
    try {
      const unlock = await lockDirectory(this.#options.dir, loadNative().lockFile, purpose)
      if (this.#isClosed) unlock()
      else this.#unlocks.push(unlock)
      return !this.#isClosed
    } catch (error) {
      if (error instanceof LockedError) return false
      throw error
    }
  }

  /** Resolves when no guest seems to be ending, or at `deadlineMs`. */
  async linger(deadlineMs: number): Promise<void> {
    this.#guestLeftMs = realClock.nowMs()
    while (this.#guests.size > 0 && realClock.nowMs() < Math.min(deadlineMs, this.#guestLeftMs + LINGER_MS)) {
      await pause(LINGER_POLL_MS)
    }
  }

  /** Resolves to the engine if this process is the host, or can become it. */
  async host(): Promise<Engine | null> {
    this.#hosting ??= this.#tryToHost()
    let engine: Engine | null = null
    try {
      engine = await this.#hosting
      return engine
    } finally {
      if (engine === null) this.#hosting = null
    }
  }

  readonly connect = async (): Promise<Duplex> => {
    if (this.#isClosed) throw new ConnectionError('the directory is closed')
    const engine = await this.host().catch((error) => {
      // The lines wait in memory, and their producer tries again.
      if (isWithoutRoom(error.cause ?? error)) throw new ConnectionError(error.message)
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
      for (const unlock of this.#unlocks) unlock()
      if (this.#descriptor !== null) closeSync(this.#descriptor)
    }
  }

  async #tryToHost(): Promise<Engine | null> {
    this.#hasHostLock ||= await this.tryToLock('.writers')
    if (!this.#hasHostLock) return null
    const policy = { timeoutMs: RELEASE_MS, mayRetry: (error: unknown) => error instanceof DirectoryInUseError }
    const engine = await retrying(policy, () => Engine.open(this.#options))
    engine.once('error', this.#onFailure)
    if (isLinux) rmSync(this.#socketPath, { force: true })
    this.#server = createServer((guest) => {
      try {
        pipeline(guest, engine.openConnection(), guest, () => {
          this.#guests.delete(guest.destroy())
          this.#guestLeftMs = realClock.nowMs()
        })
        this.#guests.add(guest)
      } catch {
        // The guest tries again.
        guest.destroy()
      }
    })
    // On a file system without sockets this process can still write, and the others report that they cannot.
    await listenLocally(
      this.#server.on('error', () => undefined),
      this.#socketPath,
    ).catch(() => undefined)
    return engine
  }
}
