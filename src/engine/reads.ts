// The read side of the engine. A shard responds to a fetch with a table of slices, in arenas and in segment files. The
// bytes are copied out, and the holds are released at once.
//
// Owner: the calling thread.
import { read as readDescriptor } from 'node:fs'
import { promisify } from 'node:util'
import { fromWords } from '../lib/int64.ts'
import { HIGH_WATERMARK } from '../log/read/commit-limit.ts'
import { releaseSlices, SLICE_MEMORY, SLICE_ROW_WORDS } from '../memory/slices.ts'
import { ErrorCode } from '../model/error-codes.ts'
import { EARLIEST, LATEST } from '../model/offset-marks.ts'
import { FetchMessage, FetchResponseMessage } from '../shard/cross-shard/messages/fetch.ts'
import { OwnerCallMessage, OwnerResultMessage } from '../shard/cross-shard/messages/owner-call.ts'
import type { PartitionRoute } from '../storage/routes.ts'
import type { CallerChannels } from './caller-channels.ts'
import { type EngineError, LogReadError, readError } from './errors.ts'

const NO_EPOCH = -1

/** A partition to read from. */
export interface ReadTarget {
  readonly route: PartitionRoute
  readonly name: string
}

export interface Fetched {
  /**
   * Whole batches, the first of which holds the offset. It is empty at the log's end, or if the shard had no memory for
   * a response.
   */
  readonly bytes: Buffer
  readonly highWatermark: number
}

export class Reads {
  readonly #caller: CallerChannels
  readonly #inFlight = new Set<Promise<unknown>>()
  #failure: EngineError | null = null

  constructor(caller: CallerChannels) {
    this.#caller = caller
  }

  /** Fetches about `bytesMax` bytes from the batch that holds `offset` on. A single batch may be longer. */
  fetch(target: ReadTarget, offset: number, bytesMax: number): Promise<Fetched> {
    return this.#track(() => this.#fetch(target, offset, bytesMax))
  }

  startOffset(target: ReadTarget): Promise<number> {
    return this.#offsetFor(target, EARLIEST)
  }

  endOffset(target: ReadTarget): Promise<number> {
    return this.#offsetFor(target, LATEST)
  }

  /** Returns the offset of the first record with this timestamp or a later one, or -1. */
  offsetAt(target: ReadTarget, timestampMs: number): Promise<number> {
    return this.#offsetFor(target, timestampMs)
  }

  /**
   * Resolves when records may be read beyond `highWatermark`, when the partition is gone, or when the signal aborts.
   */
  async grown({ route }: ReadTarget, highWatermark: number, signal: AbortSignal | undefined): Promise<void> {
    if (signal?.aborted) return
    if (this.#failure !== null) throw this.#failure
    const { changed, cancel } = this.#caller.watch(route.shard, route.handle, highWatermark)
    signal?.addEventListener('abort', cancel)
    try {
      await changed
    } finally {
      signal?.removeEventListener('abort', cancel)
    }
  }

  /** Rejects new reads, and resolves when those in flight are done. */
  async settle(reason: EngineError): Promise<void> {
    this.#failure ??= reason
    await Promise.allSettled(this.#inFlight)
  }

  async #fetch({ route, name }: ReadTarget, offset: number, bytesMax: number): Promise<Fetched> {
    const request = new FetchMessage()
    request.handle = route.handle
    request.fetchOffset = offset
    request.bytesMax = bytesMax
    request.currentLeaderEpoch = request.lastFetchedEpoch = NO_EPOCH
    request.supportsZstd = true
    const response = await this.#caller.request(route.shard, request, new FetchResponseMessage())
    if (response.error !== ErrorCode.None) throw readError(response.error, name, offset)
    const { highWatermark, tableOffset, rows, byteLength } = response
    // The bytes get memory of their own, since the caller may keep them.
    const bytes = Buffer.allocUnsafeSlow(byteLength)
    if (rows === 0) return { bytes, highWatermark }
    const { arenas, holds } = this.#caller
    try {
      await this.#copy(bytes, route.shard, tableOffset, rows)
    } catch (cause) {
      throw new LogReadError(`${name}: a read of its segment failed`, { cause })
    } finally {
      releaseSlices(arenas, holds, route.shard, tableOffset, rows)
    }
    return { bytes, highWatermark }
  }

  async #copy(into: Buffer, shard: number, tableOffset: number, rows: number): Promise<void> {
    const { arenas } = this.#caller
    const words = arenas[shard]!.words
    let position = 0
    for (let i = 0, row = tableOffset >> 2; i < rows; i++, row += SLICE_ROW_WORDS) {
      if (words[row] === SLICE_MEMORY) {
        const [offset, length] = [words[row + 2]!, words[row + 3]!]
        into.set(arenas[words[row + 1]!]!.bytes.subarray(offset, offset + length), position)
        position += length
      } else {
        const length = words[row + 4]!
        const part = into.subarray(position, position + length)
        await readWhole(words[row + 1]!, part, fromWords(words[row + 2]!, words[row + 3]!))
        position += length
      }
    }
  }

  async #offsetFor({ route, name }: ReadTarget, timestamp: number): Promise<number> {
    const request = new OwnerCallMessage<'offsetFor'>()
    request.handle = route.handle
    request.method = 'offsetFor'
    request.argument = { timestamp, currentLeaderEpoch: NO_EPOCH, isolation: HIGH_WATERMARK, timeoutMs: 0 }
    const { result } = await this.#track(() =>
      this.#caller.request(route.shard, request, new OwnerResultMessage<'offsetFor'>()),
    )
    if (result.error !== ErrorCode.None) throw readError(result.error, name, timestamp)
    return result.offset
  }

  #track<Result>(begin: () => Promise<Result>): Promise<Result> {
    if (this.#failure !== null) return Promise.reject(this.#failure)
    const work = begin()
    this.#inFlight.add(work)
    const forget = () => this.#inFlight.delete(work)
    work.then(forget, forget)
    return work
  }
}

const readSome = promisify(readDescriptor)

/** The descriptor is a segment's, held for us: the shard does not close it meanwhile. */
async function readWhole(descriptor: number, into: Buffer, position: number): Promise<void> {
  for (let done = 0; done < into.length; ) {
    const { bytesRead } = await readSome(descriptor, into, done, into.length - done, position + done)
    if (bytesRead === 0) throw new Error(`the segment ends before ${position + into.length}`)
    done += bytesRead
  }
}
