// The read side of the engine: what a shard answers to a fetch is a table of where the bytes lie, in arenas and in segment
// files; they are copied out, and the holds given back at once.
//
// Owner: the calling thread.
import { read as readDescriptor } from 'node:fs'
import { promisify } from 'node:util'
import { fromWords } from '../lib/int64.ts'
import { releaseSlices, SLICE_MEMORY, SLICE_ROW_WORDS } from '../memory/slices.ts'
import { ErrorCode } from '../model/error-codes.ts'
import { FetchAnswer, FetchMessage } from '../shard/cross-shard/messages/fetch.ts'
import { ListOffsetsAnswer, ListOffsetsMessage } from '../shard/cross-shard/messages/list-offsets.ts'
import type { PartitionRoute } from '../storage/routes.ts'
import type { CallingPeer } from './calling-peer.ts'
import { type EngineError, LogReadError, readError } from './errors.ts'

const NO_EPOCH = -1
/** Marks that LIST_OFFSETS takes for a timestamp. */
const LATEST = -1
const EARLIEST = -2

/** A partition as reads know it. */
export interface ReadTarget {
  readonly route: PartitionRoute
  readonly name: string
}

export interface Fetched {
  /** Whole batches, the first of which holds the offset; none at the end, or when the shard had no memory to answer. */
  readonly bytes: Buffer
  /** Where what may be read ends. */
  readonly highWatermark: number
}

export class Reads {
  readonly #peer: CallingPeer
  readonly #underWay = new Set<Promise<unknown>>()
  #failure: EngineError | null = null

  constructor(peer: CallingPeer) {
    this.#peer = peer
  }

  /** About `bytesMax` bytes from the batch that holds `offset` on; a single batch may be longer. */
  fetch(target: ReadTarget, offset: number, bytesMax: number): Promise<Fetched> {
    return this.#track(() => this.#fetch(target, offset, bytesMax))
  }

  startOffset(target: ReadTarget): Promise<number> {
    return this.#offsetFor(target, EARLIEST)
  }

  endOffset(target: ReadTarget): Promise<number> {
    return this.#offsetFor(target, LATEST)
  }

  /** Of the first record with this timestamp or a later one; -1 if there is none. */
  offsetAt(target: ReadTarget, timestampMs: number): Promise<number> {
    return this.#offsetFor(target, timestampMs)
  }

  /** Resolves when records may be read beyond `highWatermark`, or the partition is gone, or the signal says to stop. */
  async grown({ route }: ReadTarget, highWatermark: number, signal: AbortSignal | undefined): Promise<void> {
    if (signal?.aborted) return
    if (this.#failure !== null) throw this.#failure
    const { changed, cancel } = this.#peer.watch(route.shard, route.handle, highWatermark)
    signal?.addEventListener('abort', cancel)
    try {
      await changed
    } finally {
      signal?.removeEventListener('abort', cancel)
    }
  }

  /** Reads no more: resolves when what was asked for before is read. */
  async settle(reason: EngineError): Promise<void> {
    this.#failure ??= reason
    await Promise.allSettled(this.#underWay)
  }

  async #fetch({ route, name }: ReadTarget, offset: number, bytesMax: number): Promise<Fetched> {
    const request = new FetchMessage()
    request.handle = route.handle
    request.fetchOffset = offset
    request.bytesMax = bytesMax
    request.currentLeaderEpoch = request.lastFetchedEpoch = NO_EPOCH
    request.takesZstd = true
    const answer = await this.#peer.request(route.shard, request, new FetchAnswer())
    if (answer.error !== ErrorCode.None) throw readError(answer.error, name, offset)
    const { highWatermark, tableOffset, rows, byteLength } = answer
    // Its own memory: what is read may be kept.
    const bytes = Buffer.allocUnsafeSlow(byteLength)
    if (rows === 0) return { bytes, highWatermark }
    const { arenas, holds } = this.#peer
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
    const { arenas } = this.#peer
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
    const request = new ListOffsetsMessage()
    request.handle = route.handle
    request.timestamp = timestamp
    request.currentLeaderEpoch = NO_EPOCH
    const answer = await this.#track(() => this.#peer.request(route.shard, request, new ListOffsetsAnswer()))
    if (answer.error !== ErrorCode.None) throw readError(answer.error, name, timestamp)
    return answer.offset
  }

  #track<Result>(begin: () => Promise<Result>): Promise<Result> {
    if (this.#failure !== null) return Promise.reject(this.#failure)
    const work = begin()
    this.#underWay.add(work)
    const forget = () => this.#underWay.delete(work)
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
