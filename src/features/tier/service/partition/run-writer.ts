// Uploads a sequence of batches as one run, which is a range of a partition's batches that is stored as a unit. It
// packs the batches into `.log` objects, divides each object into chunks that can be read on their own, and ends with
// the `.index` object that lists the chunks. Uploads, compaction and repairs all write their runs with it.
//
// Owner: the task that created it, on the tier thread or in a command. That task awaits each call before the next.
//
// Invariants:
// - No batch is split between chunks, and no chunk between objects. So one range request returns whole batches.
// - The index is uploaded last, so a run that has one was uploaded completely. A repair relies on that.
// - The manifest is not touched. Readers see the run only after the caller has added it there.

import type { Crc32c } from '../../../../base/lib/crc32c.ts'
import { freeNow } from '../../../../base/lib/free-now.ts'
import { fingerprintOf } from '../../../../base/wire/batch-fingerprint.ts'
import { batchLastOffset, batchMaxTimestamp } from '../../../../base/wire/record-batch.ts'
import { encodeDocument } from '../format/documents.ts'
import type { Run } from '../format/manifest.ts'
import type { Chunk, RunIndex } from '../format/run-index.ts'
import type { PartitionFolder } from './partition-folder.ts'

// Both sizes were chosen, not measured. Only a single batch that is larger exceeds them.

/** Larger chunks need fewer requests, but a consumer waits longer for its first record, and the cache holds fewer. */
export const CHUNK_BYTES = 4 << 20
/** Larger objects need fewer requests, but each is sent in one PUT, and is in memory until that has ended. */
const OBJECT_BYTES = 16 << 20

/** Readers and writers of runs use these to move bytes to and from the store. */
export interface Transfers {
  readonly crc32c: Crc32c
  /** Resolves when the rate limit allows this many bytes to be transferred, and counts them for the metrics. */
  pace(direction: 'uploaded' | 'downloaded', bytes: number): Promise<void>
}

/** This `pace` neither waits nor counts. Checks and repairs use it. */
export const UNPACED: Transfers['pace'] = async () => undefined

type GrowingChunk = { -readonly [Key in keyof Chunk]: Chunk[Key] }

export class RunWriter {
  readonly #folder: PartitionFolder
  readonly #name: string
  readonly #transfers: Transfers
  /** The chunks of all objects so far. Batches are added to the last one. */
  readonly #chunks: GrowingChunk[] = []
  /** The buffer holds the current object in its first `#bufferedBytes` bytes, and is reused for the next. */
  #buffer: Buffer
  #bufferedBytes = 0
  #objectNumber = 0
  #lastFingerprint: number | null = null

  /**
   * `expectedBytes` keeps a small run from allocating the buffer for a whole object. If it is too low, the run is still
   * correct, but has more and smaller objects.
   */
  constructor(folder: PartitionFolder, name: string, transfers: Transfers, expectedBytes: number) {
    this.#folder = folder
    this.#name = name
    this.#transfers = transfers
    this.#buffer = Buffer.allocUnsafeSlow(Math.min(expectedBytes, OBJECT_BYTES))
  }

  /** The offset after the last batch that was added, or 0 before the first. */
  get endOffset(): number {
    return this.#chunks.at(-1)?.endOffset ?? 0
  }

  /** Copies the batch, so the caller may reuse its memory once this has resolved. */
  async add(batch: Uint8Array): Promise<void> {
    const isChunkFull = this.#bufferedBytes > 0 && this.#chunks.at(-1)!.length + batch.length > CHUNK_BYTES
    // An object ends when no whole chunk fits in any more. Filling it to the brim would add a last chunk of a few
    // batches, which would cost every reader a request.
    const isObjectFull = isChunkFull && this.#bufferedBytes + CHUNK_BYTES > OBJECT_BYTES
    const isBufferFull = this.#bufferedBytes + batch.length > this.#buffer.length
    if (isObjectFull || isBufferFull) await this.#uploadBufferedObject()

    if (batch.length > this.#buffer.length) this.#buffer = Buffer.allocUnsafeSlow(batch.length)
    if (this.#bufferedBytes === 0 || isChunkFull) this.#beginChunk()

    this.#buffer.set(batch, this.#bufferedBytes)
    this.#bufferedBytes += batch.length

    const chunk = this.#chunks.at(-1)!
    const view = new DataView(batch.buffer, batch.byteOffset, batch.length)
    chunk.length += batch.length
    chunk.endOffset = batchLastOffset(view, 0) + 1
    chunk.largestTimestamp = Math.max(chunk.largestTimestamp, batchMaxTimestamp(view, 0))
    this.#lastFingerprint = fingerprintOf(view, chunk.endOffset - 1)
  }

  /**
   * Uploads the last object and the index, and resolves to the run's entry for the manifest. The caller gives the run's
   * offsets, because after compaction they may reach beyond its batches. The writer cannot be used afterwards.
   */
  async finish(
    { baseOffset, endOffset, writtenMs }: Pick<Run, 'baseOffset' | 'endOffset' | 'writtenMs'>,
    transactionsAndProducers: Omit<RunIndex, 'chunks'>,
  ): Promise<Run> {
    await this.#uploadBufferedObject()
    freeNow(this.#buffer)

    const chunks = this.#chunks
    const index: RunIndex = { chunks, ...transactionsAndProducers, endOffset, writtenMs }
    await this.#put('index', encodeDocument(index))

    const endsWithLastBatch = this.endOffset === endOffset
    return {
      name: this.#name,
      baseOffset,
      endOffset,
      bytes: chunks.reduce((sum, chunk) => sum + chunk.length, 0),
      largestTimestamp: Math.max(-1, ...chunks.map((chunk) => chunk.largestTimestamp)),
      writtenMs,
      lastFingerprint: endsWithLastBatch ? this.#lastFingerprint : null,
    }
  }

  #beginChunk(): void {
    this.#chunks.push({
      object: this.#objectNumber,
      position: this.#bufferedBytes,
      length: 0,
      endOffset: 0,
      largestTimestamp: -1,
      crc: 0,
    })
  }

  async #uploadBufferedObject(): Promise<void> {
    if (this.#bufferedBytes === 0) return

    const objectNumber = this.#objectNumber
    for (const chunk of this.#chunks) {
      if (chunk.object !== objectNumber) continue
      chunk.crc = this.#transfers.crc32c(this.#buffer, chunk.position, chunk.length, 0)
    }

    this.#objectNumber++
    await this.#put(`${objectNumber}.log`, this.#buffer.subarray(0, this.#bufferedBytes))
    this.#bufferedBytes = 0
  }

  async #put(extension: string, bytes: Uint8Array): Promise<void> {
    await this.#transfers.pace('uploaded', bytes.length)
    await this.#folder.store.put(this.#folder.keyOf(this.#name, extension), bytes)
  }
}
