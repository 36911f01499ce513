// The read side of the engine. A shard responds to a fetch with a table of slices, in arenas and in segment files. The
// bytes are copied out, and the holds are released at once.
//
// Owner: the calling thread.

import { read as readDescriptor } from 'node:fs'
import { promisify } from 'node:util'
import type { Crc32c } from '../../base/lib/crc32c.ts'
import { fromWords } from '../../base/lib/int64.ts'
import { realClock } from '../../base/lib/real-env.ts'
import { forEachAborted, releaseSlices, SLICE_MEMORY, SLICE_ROW_WORDS } from '../../base/memory/slices.ts'
import { ErrorCode } from '../../base/model/error-codes.ts'
import { NO_EPOCH } from '../../base/model/ids.ts'
import { LATEST, verifyMark } from '../../base/model/offset-marks.ts'
import type { IsolationLevel } from '../../client/consumer/positions.ts'
import type { AbortedTransaction } from '../../client/fetched-batches.ts'
import { type EngineError, LogReadError, readError } from '../../client/log/errors.ts'
import { batchesOf } from '../../client/log/log-batch.ts'
import type { AppendTarget } from '../../client/producer/batch.ts'
import { plausiblePartOf } from '../../client/suspect-batches.ts'
import type { OffsetResult } from '../../server/api/owner-calls.ts'
import { FetchMessage, FetchResponseMessage } from '../../server/shard/cross-shard/messages/fetch.ts'
import { OFFSET_FOR, OwnerCallMessage, OwnerResultMessage } from '../../server/shard/cross-shard/messages/owner-call.ts'
import { HIGH_WATERMARK, TXN_COMMITTED } from '../../storage/log/read/commit-limit.ts'
import type { PartitionRoute } from '../../storage/shard-storage/routes.ts'
import type { PartitionReads } from '../node-api/partition-reads.ts'
import type { CallerChannels } from './caller-channels.ts'

/** A fetch is retried after this backoff if the shard had no memory for the response. */
const MEMORY_RETRY_MS = 5

/** A read waits this long for a repair. A disk needs 18 MB/s to read and write a segment of 1 GiB in that time. */
const REPAIR_MS_MAX = 120_000
export const REPAIR_POLL_MS = 50
const LOST = 'CORRUPT_MESSAGE'

/** A partition to read from. */
interface ReadTarget {
  readonly route: PartitionRoute
  readonly name: string
  /** See storage/log/read/commit-limit.ts. */
  readonly isolation: number
}

interface Fetched {
  /**
   * Whole batches, the first of which holds the offset. It is empty at the log's end, or if the shard had no memory for
   * a response.
   */
  readonly bytes: Buffer
  readonly aborted: readonly AbortedTransaction[]
  readonly highWatermark: number
  /** The reader's isolation lets it read up to here. */
  readonly limit: number
}

export class Reads {
  readonly #caller: CallerChannels
  readonly #crc32c: Crc32c
  readonly #inFlight = new Set<Promise<unknown>>()
  #failure: EngineError | null = null

  constructor(caller: CallerChannels, crc32c: Crc32c) {
    this.#crc32c = crc32c
    this.#caller = caller
  }

  of(route: PartitionRoute, appended: AppendTarget, level: IsolationLevel): PartitionReads {
    const target = {
      route,
      name: appended.name,
      isolation: level === 'read_committed' ? TXN_COMMITTED : HIGH_WATERMARK,
    }
    // A reader that has reached the end waits before it fetches again. The end of a transaction raises the high
    // watermark too.
    let seen = { limit: Number.NaN, highWatermark: Number.NaN }
    return {
      offsetAt: (timestamp) =>
        timestamp === LATEST ? this.#endOf(target, appended.acknowledgedOffset) : this.#offsetFor(target, timestamp),
      fetch: async (offset, bytesMax, signal) => {
        if (offset >= seen.limit) await this.#grown(target, seen.highWatermark, signal)
        if (signal?.aborted) return { batches: [], nextOffset: offset }
        const { highWatermark, limit, ...found } = await this.#read(target, offset, bytesMax).catch((error) =>
          this.#readAtDamage(error, target, offset, signal),
        )
        seen = { highWatermark, limit }
        return found
      },
      close() {},
    }
  }

  /**
   * The end includes acknowledged records that are not yet below the high watermark, for which a read then waits. But
   * with read_committed it comes before an open transaction.
   */
  async #endOf(target: ReadTarget, acknowledgedOffset: number): Promise<number> {
    const [highWatermark, limit] = await Promise.all([
      this.#offsetFor({ ...target, isolation: HIGH_WATERMARK }, LATEST),
      target.isolation === TXN_COMMITTED ? this.#offsetFor(target, LATEST) : Number.POSITIVE_INFINITY,
    ])
    return limit < highWatermark ? limit : Math.max(acknowledgedOffset, highWatermark)
  }

  async #read(target: ReadTarget, offset: number, bytesMax: number) {
    const { bytes, aborted, highWatermark, limit } = await this.#track(() => this.#fetch(target, offset, bytesMax))
    if (bytes.length === 0 && offset < limit) await realClock.sleep(MEMORY_RETRY_MS)
    const length = await this.#plausibleLength(target, bytes, offset)
    return { highWatermark, limit, ...batchesOf(bytes.subarray(0, length), offset, this.#crc32c, target.name, aborted) }
  }

  /** Has the shard check a batch whose base offset is in doubt. Rejects if the first batch is damaged. */
  async #plausibleLength(target: ReadTarget, bytes: Uint8Array, offset: number): Promise<number> {
    const { length, suspectOffset } = plausiblePartOf(bytes, offset, false)
    if (suspectOffset === null) return length
    const readableOffset = await this.#offsetFor(target, verifyMark(suspectOffset)).catch(() => null)
    if (length > 0) return length
    if (readableOffset !== offset) throw new LogReadError(`${target.name}: the batch at offset ${offset} is corrupt`)
    return plausiblePartOf(bytes, offset, true).length
  }

  /**
   * Reads the intact batches before the damage one by one. At the damage it has the shard check its files, and waits
   * for their repair. It rejects if the records are lost, or if the shard finds them intact.
   */
  async #readAtDamage(first: Error, target: ReadTarget, offset: number, signal: AbortSignal | undefined) {
    const untilMs = realClock.nowMs() + REPAIR_MS_MAX
    for (let error = first, attempts = 0; ; attempts++) {
      if (!(error instanceof LogReadError) || error.cause === LOST || signal?.aborted || realClock.nowMs() > untilMs)
        throw error
      if (attempts > 0) {
        const readable = await this.#offsetFor(target, verifyMark(offset)).catch(() => null)
        if (readable === offset) return this.#read(target, offset, 1)
        await realClock.sleep(REPAIR_POLL_MS)
      }
      try {
        return await this.#read(target, offset, 1)
      } catch (next) {
        error = next as Error
      }
    }
  }

  /**
   * Resolves when records may be read beyond `highWatermark`, when the partition is gone, or when the signal aborts.
   */
  async #grown({ route }: ReadTarget, highWatermark: number, signal: AbortSignal | undefined): Promise<void> {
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

  async #fetch({ route, name, isolation }: ReadTarget, offset: number, bytesMax: number): Promise<Fetched> {
    const request = new FetchMessage()
    request.handle = route.handle
    request.fetchOffset = offset
    request.bytesMax = bytesMax
    request.isolation = isolation
    request.currentLeaderEpoch = request.lastFetchedEpoch = NO_EPOCH
    const response = await this.#caller.request(route.shard, request, new FetchResponseMessage())
    if (response.error === ErrorCode.CorruptMessage) {
      throw new LogReadError(`${name}: the disk has lost the records at offset ${offset}. See engine.acceptLoss`, {
        cause: LOST,
      })
    }
    if (response.error !== ErrorCode.None) throw readError(response.error, name, offset)
    const { highWatermark, tableOffset, rows, byteLength } = response
    // The bytes get memory of their own, since the caller may keep them.
    const bytes = Buffer.allocUnsafeSlow(byteLength)
    const aborted: AbortedTransaction[] = []
    const limit = isolation === TXN_COMMITTED ? response.lastStableOffset : highWatermark
    const fetched = { bytes, aborted, highWatermark, limit }
    if (rows === 0) return fetched
    const { arenas, holds } = this.#caller
    if (response.hasAborted) {
      forEachAborted(arenas[route.shard]!, tableOffset, rows, (producerId, firstOffset) => {
        aborted.push({ producerId, firstOffset })
      })
    }
    try {
      await this.#copy(bytes, route.shard, tableOffset, rows)
    } catch (cause) {
      throw new LogReadError(`${name}: a read of its segment failed`, { cause })
    } finally {
      releaseSlices(arenas, holds, route.shard, tableOffset, rows)
    }
    return fetched
  }

  async #copy(into: Buffer, shard: number, tableOffset: number, rows: number): Promise<void> {
    const { arenas } = this.#caller
    const words = arenas[shard]!.words
    let position = 0
    for (let i = 0, row = tableOffset >> 2; i < rows; i++, row += SLICE_ROW_WORDS) {
      if (words[row] === SLICE_MEMORY) {
        const offset = words[row + 2]!
        const length = words[row + 3]!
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

  async #offsetFor({ route, name, isolation }: ReadTarget, timestamp: number): Promise<number> {
    const request = new OwnerCallMessage()
    request.handle = route.handle
    request.method = OFFSET_FOR.method
    request.example = OFFSET_FOR.argument
    request.argument = { timestamp, currentLeaderEpoch: NO_EPOCH, isolation, timeoutMs: 0 }
    const { result } = await this.#track(() =>
      this.#caller.request(route.shard, request, new OwnerResultMessage<OffsetResult>(OFFSET_FOR.result)),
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
  for (let done = 0; done < into.length;) {
    const { bytesRead } = await readSome(descriptor, into, done, into.length - done, position + done)
    if (bytesRead === 0) throw new Error(`the segment ends before ${position + into.length}`)
    done += bytesRead
  }
}
