// A node's cache of chunks, which are the few MiB of batches that are downloaded from the store at once. Shards send
// fetch responses straight from the files of this cache. evicted-reads.ts says which chunks are wanted.
//
// Each downloaded chunk gets a file that is unlinked at once, so neither a restart nor a crash leaves anything behind.
// If the store is a directory on a local disk, nothing is copied: the chunk is checked, and is sent from the store's
// own file. It counts towards the limit all the same.
//
// Owner: the tier thread. Each file has a slot in `DescriptorHolds`, called its holder, where all threads count their
// references to it. Such a reference is a hold.
//
// Invariants:
// - A file is closed only while it has no hold, so a response never sends from a descriptor that has been reused. Only
//   this class takes a hold on a file that has none, so no shard can take one between that check and the close.
// - All chunks together stay within the limit, including those that responses still hold. The exception is a single
//   chunk that is larger than the limit, which could otherwise never be read.
// - Readers get room in the order of their arrival. Reading ahead fills at most half of the cache, and stops while a
//   reader waits for room, so a guess about the future never displaces a chunk that is needed now.

import pLimit from 'p-limit'
import type { DiskFile, Env } from '../../../base/lib/env.ts'
import { freeIfAlone } from '../../../base/lib/free-now.ts'
import { isWithoutRoom } from '../../../base/lib/patient-disk.ts'
import { CACHE_FILES_MAX, type DescriptorHolds } from '../../../base/memory/descriptor-holds.ts'
import { type LoadedChunk, UNREAD_MS_MAX } from './contract.ts'
import { batchTableOf } from './format/batch-table.ts'

// The four values below were chosen, not measured.

/** Shards release their holds without a notification, so a reader that waits for room has to poll. */
const ROOM_POLL_MS = 2
/** More concurrent loads hide more of the store's latency, but each download has its chunk in memory. */
const LOADS_AT_ONCE = 32
/** The check of a local chunk takes one of libuv's four threads. The other two are left for the shards' file calls. */
const LOCAL_CHECKS_AT_ONCE = 2
/** After a shortage of disk space the limit stays lowered for this long, so that the cache does not grow right back. */
const SHRUNK_MS = 60_000

/** Identifies a chunk, and tells the cache how to get it on a miss. */
export interface ChunkRequest {
  readonly key: string
  readonly length: number
  /** Batches that end after this offset are not served. */
  readonly endOffset: number
  /** The chunk's position within its object in the store. */
  readonly position: number
  /** Opens that object if it is a file on a local disk. */
  openLocal(): Promise<DiskFile | null> | undefined
  /** Reads the chunk in that file, and resolves to its batches' headers. Rejects if the chunk is corrupt. */
  scan(file: DiskFile): Promise<{ headers: Buffer }>
  /** Resolves to the chunk's bytes. Rejects if the chunk is missing or corrupt. */
  download(): Promise<Buffer>
}

interface ChunkFile {
  readonly file: DiskFile
  /** The table of format/batch-table.ts. */
  readonly batches: Float64Array
}

/** A chunk has its place in the cache from the moment that its load begins. */
interface CachedChunk {
  readonly length: number
  readonly holder: number
  readonly loaded: Promise<ChunkFile>
  /**
   * A chunk that was read ahead has no hold yet, so it is reserved until this time. The value is 0 once it is taken.
   */
  reservedUntilMs: number
}

export class ChunkCache {
  /** The size of all chunks, including those that are still loading. */
  bytes = 0
  readonly #env: Env
  readonly #directory: string
  /** Every file is created under this one name, and unlinked before the next is created. */
  readonly #temporaryPath: string
  readonly #holds: DescriptorHolds
  readonly #bytesMax: number
  readonly #freeBytesMin: number
  /** The map's order is that of use, with the least recently used chunk first. */
  readonly #chunks = new Map<string, CachedChunk>()
  readonly #freeHolders: number[]
  /** Readers whose chunk is not cached queue here for room. */
  readonly #admissions = pLimit(1)
  readonly #fileCreations = pLimit(1)
  readonly #loads = pLimit(LOADS_AT_ONCE)
  readonly #localChecks = pLimit(LOCAL_CHECKS_AT_ONCE)
  #usesLocalFiles = false
  #isReaderWaiting = false
  /** This limit replaces `#bytesMax` until the given time. */
  #loweredLimit = { bytes: 0, untilMs: 0 }

  /** The cache shrinks if the disk with `directory` has less than `freeBytesMin` left. */
  constructor(env: Env, directory: string, holds: DescriptorHolds, bytesMax: number, freeBytesMin: number) {
    this.#env = env
    this.#directory = directory
    this.#temporaryPath = `${directory}/millrace.tier-chunk`
    this.#holds = holds
    this.#bytesMax = bytesMax
    this.#freeBytesMin = freeBytesMin
    this.#freeHolders = Array.from({ length: CACHE_FILES_MAX }, (_, index) => holds.firstOfCache + index)
  }

  /**
   * Resolves to the loaded chunk, with one hold on it that the receiver must release. On a miss it waits for room, and
   * loads the chunk. Concurrent readers of one chunk share that load.
   */
  async take(request: ChunkRequest): Promise<Omit<LoadedChunk, 'aborted'>> {
    const { holder, loaded } = this.#chunks.has(request.key)
      ? this.#holdForReader(request)
      : await this.#admissions(() => this.#holdWhenThereIsRoom(request))

    try {
      const { file, batches } = await loaded
      return { descriptor: file.descriptor, holder, batches }
    } catch (error) {
      this.#holds.release(holder)
      throw error
    }
  }

  /** Reads from a chunk's file. The caller must have a hold on `holder`, which keeps the chunk in the cache. */
  async copy(holder: number, position: number, length: number): Promise<Uint8Array> {
    const heldChunk = [...this.#chunks.values()].find((chunk) => chunk.holder === holder)!
    const { file } = await heldChunk.loaded

    const bytes = new Uint8Array(length)
    await file.read(bytes, position)
    return bytes
  }

  /**
   * Begins to load a chunk that a reader will probably want soon. It never waits. Returns true if the chunk is now
   * cached or loading, and false if there is no room to spare.
   */
  readAhead(request: ChunkRequest): boolean {
    if (this.#chunks.has(request.key)) return true
    if (this.#isReaderWaiting) return false

    const busyChunks = [...this.#chunks.values()].filter((chunk) => !this.#isIdle(chunk))
    const busyBytes = busyChunks.reduce((sum, chunk) => sum + chunk.length, 0)
    const exceedsHalf = busyBytes + request.length > this.#limitBytes / 2 || busyChunks.length > CACHE_FILES_MAX / 2
    if (exceedsHalf || !this.#makeRoom(request.length)) return false

    const chunk = this.#beginLoad(request)
    chunk.reservedUntilMs = this.#env.clock.nowMs() + UNREAD_MS_MAX
    return true
  }

  /**
   * Drops all idle chunks if they are files of a local store. The thread calls this periodically, because an open file
   * would keep its disk space after retention has removed the object.
   */
  closeLocalFiles(): void {
    if (!this.#usesLocalFiles) return
    for (const [key, chunk] of this.#chunks) {
      if (this.#isIdle(chunk)) this.#remove(key, chunk)
    }
  }

  /** Lowers the limit to half of the cache's current size for a while, because the disk is short of space. */
  shrink(): void {
    const bytes = Math.min(this.bytes, this.#limitBytes) / 2
    this.#loweredLimit = { bytes, untilMs: this.#env.clock.nowMs() + SHRUNK_MS }
    this.#makeRoom(0)
  }

  get #limitBytes(): number {
    const isLowered = this.#env.clock.nowMs() < this.#loweredLimit.untilMs
    return isLowered ? this.#loweredLimit.bytes : this.#bytesMax
  }

  async #holdWhenThereIsRoom(request: ChunkRequest): Promise<CachedChunk> {
    // A reader further ahead in the queue may have brought the same chunk in, which then needs no more room.
    this.#isReaderWaiting = true
    while (!this.#chunks.has(request.key) && !this.#makeRoom(request.length)) await this.#env.clock.sleep(ROOM_POLL_MS)
    this.#isReaderWaiting = false

    return this.#holdForReader(request)
  }

  /** The chunk must be cached, or there must be room for it. */
  #holdForReader(request: ChunkRequest): CachedChunk {
    const chunk = this.#chunks.get(request.key) ?? this.#beginLoad(request)

    // Inserting the key anew moves it to the end of the map, which makes it the most recently used.
    this.#chunks.delete(request.key)
    this.#chunks.set(request.key, chunk)

    this.#holds.hold(chunk.holder)
    chunk.reservedUntilMs = 0
    return chunk
  }

  /** `#makeRoom` must just have succeeded, which also leaves a holder free. */
  #beginLoad(request: ChunkRequest): CachedChunk {
    const { key, length } = request
    const chunk: CachedChunk = {
      length,
      holder: this.#freeHolders.pop()!,
      loaded: this.#loads(() => this.#load(request)),
      reservedUntilMs: 0,
    }
    this.#chunks.set(key, chunk)
    this.bytes += length

    // The load has a hold of its own, so the chunk is not dropped before it has arrived. A failed load is forgotten, so
    // that the next reader tries again.
    this.#holds.hold(chunk.holder)
    chunk.loaded
      .catch((error) => {
        this.#remove(key, chunk)
        if (isWithoutRoom(error)) this.shrink()
      })
      .then(() => this.#holds.release(chunk.holder))
    return chunk
  }

  async #load(request: ChunkRequest): Promise<ChunkFile> {
    const localFile = await request.openLocal()
    if (!localFile) return this.#download(request)
    return this.#localChecks(() => this.#checkLocal(request, localFile))
  }

  async #checkLocal(request: ChunkRequest, file: DiskFile): Promise<ChunkFile> {
    this.#usesLocalFiles = true
    try {
      const { headers } = await request.scan(file)
      return { file, batches: batchTableOf(headers, request.length, request.endOffset, request.position) }
    } catch (error) {
      await file.close()
      throw error
    }
  }

  async #download(request: ChunkRequest): Promise<ChunkFile> {
    const bytes = await request.download()
    const batches = batchTableOf(bytes, bytes.length, request.endOffset)

    const file = await this.#fileCreations(() => this.#createUnlinkedFile())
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

  async #createUnlinkedFile(): Promise<DiskFile> {
    const { disk } = this.#env

    // Shards watch the free space only while they append, so on a node that is only read the cache has to look itself.
    const freeBytes = await disk.freeBytes(this.#directory)
    if (freeBytes < this.#freeBytesMin) this.shrink()

    const file = await disk.open(this.#temporaryPath, 'write')
    try {
      await disk.remove(this.#temporaryPath)
    } catch (error) {
      await file.close()
      throw error
    }
    return file
  }

  /** Drops idle chunks, the least recently used first, until one of `length` fits. Returns whether it does. */
  #makeRoom(length: number): boolean {
    for (const [key, chunk] of this.#chunks) {
      if (this.#hasRoomFor(length)) break
      if (this.#isIdle(chunk)) this.#remove(key, chunk)
    }
    return this.#hasRoomFor(length)
  }

  #hasRoomFor(length: number): boolean {
    // An empty cache takes a chunk of any size.
    if (this.bytes === 0) return true
    return this.bytes + length <= this.#limitBytes && this.#freeHolders.length > 0
  }

  /** An idle chunk has neither a hold nor a reservation, so it may be dropped. */
  #isIdle({ holder, reservedUntilMs }: CachedChunk): boolean {
    if (this.#holds.isHeld(holder)) return false
    return reservedUntilMs === 0 || reservedUntilMs < this.#env.clock.nowMs()
  }

  #remove(key: string, { length, holder, loaded }: CachedChunk): void {
    this.#chunks.delete(key)
    this.bytes -= length
    this.#freeHolders.push(holder)

    // A failed load has no file to close, and its readers have had the error.
    loaded.then(({ file }) => file.close()).catch(() => undefined)
  }
}
