// A node's cache of chunks. Each is a file without a name, so a start finds it empty, and shards send from its file
// descriptor. A chunk of a store on a local disk is checked, and then sent from the store's own file.
//
// Owner: the tier's thread. A file is closed only while its holder has no hold, and only this class takes a hold on
// such a one.
// Invariants: the files, with those that responses still hold, stay within the limit, unless a single chunk exceeds it.
//             Readers get room in the order of their arrival. Reading ahead takes at most half of it, and none that a
//             reader waits for.

import type { DiskFile, Env } from '../../base/lib/env.ts'
import { freeIfAlone } from '../../base/lib/free-now.ts'
import { Limited } from '../../base/lib/limited.ts'
import { isWithoutRoom } from '../../base/lib/patient-disk.ts'
import { CACHE_FILES_MAX, type DescriptorHolds } from '../../base/memory/descriptor-holds.ts'
import { type LoadedChunk, UNREAD_MS_MAX } from './contract.ts'
import { batchTableOf } from './format/batch-table.ts'

/** Shards release their holds without a notification. */
const ROOM_RETRY_MS = 2
const LOADS_AT_ONCE = 32
/** A check takes one of the four threads of libuv's pool, which the shards' file calls need too. */
const CHECKS_AT_ONCE = 2
const SHRUNK_MS = 60_000

export interface Wanted {
  readonly key: string
  readonly length: number
  readonly endOffset: number
  readonly position: number
  openLocal(): Promise<DiskFile | null> | undefined
  /** Both reject if the chunk is corrupt. */
  scan(file: DiskFile): Promise<{ headers: Buffer }>
  download(): Promise<Buffer>
}

interface Entry {
  readonly length: number
  readonly holder: number
  readonly loaded: Promise<{ file: DiskFile; batches: Float64Array }>
  /** A chunk that was read ahead stays until then, or until a reader has had it. */
  keptUntilMs: number
}

export class ChunkCache {
  bytes = 0
  readonly #env: Env
  readonly #directory: string
  readonly #freeBytesMin: number
  readonly #path: string
  readonly #holds: DescriptorHolds
  readonly #bytesMax: number
  /** The least recently used comes first. */
  readonly #entries = new Map<string, Entry>()
  readonly #freeHolders: number[]
  readonly #admissions = new Limited(1)
  readonly #creations = new Limited(1)
  readonly #loads = new Limited(LOADS_AT_ONCE)
  readonly #checks = new Limited(CHECKS_AT_ONCE)
  #hasLocalFiles = false
  #isShort = false
  #shrunk = { bytes: 0, untilMs: 0 }

  constructor(env: Env, directory: string, holds: DescriptorHolds, bytesMax: number, freeBytesMin: number) {
    this.#directory = directory
    this.#freeBytesMin = freeBytesMin
    this.#env = env
    this.#path = `${directory}/millrace.tier-chunk`
    this.#holds = holds
    this.#bytesMax = bytesMax
    this.#freeHolders = Array.from({ length: CACHE_FILES_MAX }, (_, i) => holds.firstOfCache + i)
  }

  /** Readers of one chunk share its download. */
  async take(wanted: Wanted): Promise<Omit<LoadedChunk, 'aborted'>> {
    const { holder, loaded } = this.#entries.has(wanted.key)
      ? this.#hold(wanted)
      : await this.#admissions.run(() => this.#admit(wanted))
    try {
      const { file, batches } = await loaded
      return { descriptor: file.descriptor, holder, batches }
    } catch (error) {
      this.#holds.release(holder)
      throw error
    }
  }

  async copy(holder: number, position: number, length: number): Promise<Uint8Array> {
    const { file } = await [...this.#entries.values()].find((each) => each.holder === holder)!.loaded
    const bytes = new Uint8Array(length)
    await file.read(bytes, position)
    return bytes
  }

  /** Returns false if there is no spare room. */
  readAhead(wanted: Wanted): boolean {
    if (this.#entries.has(wanted.key)) return true
    const busy = [...this.#entries.values()].filter((entry) => !this.#isIdle(entry))
    const busyBytes = busy.reduce((sum, { length }) => sum + length, wanted.length)
    if (
      this.#isShort ||
      busyBytes > this.#limit / 2 ||
      busy.length > CACHE_FILES_MAX / 2 ||
      !this.#makeRoom(wanted.length)
    )
      return false
    this.#add(wanted).keptUntilMs = this.#env.clock.nowMs() + UNREAD_MS_MAX
    return true
  }

  /** An open file would keep the space of a removed object. */
  closeLocalFiles(): void {
    if (!this.#hasLocalFiles) return
    for (const [key, entry] of this.#entries) if (this.#isIdle(entry)) this.#remove(key, entry)
  }

  /** The disk is short of space. */
  shrink(): void {
    this.#shrunk = { bytes: Math.min(this.bytes, this.#limit) / 2, untilMs: this.#env.clock.nowMs() + SHRUNK_MS }
    this.#makeRoom(0)
  }

  get #limit(): number {
    return this.#env.clock.nowMs() < this.#shrunk.untilMs ? this.#shrunk.bytes : this.#bytesMax
  }

  async #admit(wanted: Wanted): Promise<Entry> {
    this.#isShort = true
    while (!this.#entries.has(wanted.key) && !this.#makeRoom(wanted.length)) await this.#env.clock.sleep(ROOM_RETRY_MS)
    this.#isShort = false
    return this.#hold(wanted)
  }

  #hold(wanted: Wanted): Entry {
    const entry = this.#entries.get(wanted.key) ?? this.#add(wanted)
    this.#entries.delete(wanted.key)
    this.#entries.set(wanted.key, entry)
    this.#holds.hold(entry.holder)
    entry.keptUntilMs = 0
    return entry
  }

  #add(wanted: Wanted): Entry {
    const { key, length } = wanted
    const entry = {
      length,
      holder: this.#freeHolders.pop()!,
      loaded: this.#loads.run(() => this.#load(wanted)),
      keptUntilMs: 0,
    }
    this.#entries.set(key, entry)
    this.bytes += length
    this.#holds.hold(entry.holder)
    entry.loaded
      .catch((error) => {
        this.#remove(key, entry)
        if (isWithoutRoom(error)) this.shrink()
      })
      .then(() => this.#holds.release(entry.holder))
    return entry
  }

  async #load(wanted: Wanted): Entry['loaded'] {
    const file = await wanted.openLocal()
    return file ? this.#checks.run(() => this.#check(wanted, file)) : this.#download(wanted)
  }

  async #check({ scan, position, length, endOffset }: Wanted, file: DiskFile): Entry['loaded'] {
    this.#hasLocalFiles = true
    try {
      return { file, batches: batchTableOf((await scan(file)).headers, length, endOffset, position) }
    } catch (error) {
      await file.close()
      throw error
    }
  }

  async #download({ download, endOffset }: Wanted): Entry['loaded'] {
    const bytes = await download()
    const batches = batchTableOf(bytes, bytes.length, endOffset)
    const file = await this.#creations.run(() => this.#create())
    try {
      await file.write(bytes, 0)
      return { file, batches }
    } catch (error) {
      await file.close()
      throw error
    } finally {
      freeIfAlone(bytes)
    }
  }

  async #create(): Promise<DiskFile> {
    // Shards look at the free space only while they append.
    if ((await this.#env.disk.freeBytes(this.#directory)) < this.#freeBytesMin) this.shrink()
    const file = await this.#env.disk.open(this.#path, 'write')
    await this.#env.disk.remove(this.#path).catch((error) => file.close().then(() => Promise.reject(error)))
    return file
  }

  #makeRoom(length: number): boolean {
    const hasRoom = () => this.bytes === 0 || (this.bytes + length <= this.#limit && this.#freeHolders.length > 0)
    for (const [key, entry] of this.#entries) {
      if (hasRoom()) break
      if (this.#isIdle(entry)) this.#remove(key, entry)
    }
    return hasRoom()
  }

  #isIdle({ holder, keptUntilMs }: Entry): boolean {
    return !this.#holds.isHeld(holder) && (keptUntilMs === 0 || keptUntilMs < this.#env.clock.nowMs())
  }

  #remove(key: string, { length, holder, loaded }: Entry): void {
    this.#entries.delete(key)
    this.bytes -= length
    this.#freeHolders.push(holder)
    loaded.then(({ file }) => file.close()).catch(() => undefined)
  }
}
