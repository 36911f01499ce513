// Finds and downloads the chunks of one partition.

import { LIMITS } from '../../../base/config/limits.ts'
import type { DiskFile } from '../../../base/lib/env.ts'
import { freeIfAlone } from '../../../base/lib/free-now.ts'
import { batchLastOffset, batchMaxTimestamp } from '../../../base/wire/record-batch.ts'
import { batchesIn } from '../../../client/records.ts'
import { findRecord, type TimedOffset } from '../../../storage/log/read/record-search.ts'
import { Damaged } from '../format/documents.ts'
import { indexAfter, type Run } from '../format/manifest.ts'
import type { Chunk, RunIndex } from '../format/run-index.ts'
import { OBJECT_BYTES_MAX } from '../stores/store.ts'
import type { ManifestObject } from './manifest-object.ts'
import type { Transfers } from './run-writer.ts'

/** The indexes in memory have at most this many chunks, transactions and producers together. */
const INDEX_ROWS_MAX = 500_000

interface Stored {
  readonly run: Pick<Run, 'name'>
  readonly chunk: Chunk
}

export interface Located extends Stored {
  readonly run: Run
  readonly index: RunIndex
  readonly endOffset: number
}

/** A node's indexes, by key. */
export class Indexes {
  readonly #kept = new Map<string, Promise<RunIndex>>()
  #rows = 0

  of(object: ManifestObject, { name }: Run): Promise<RunIndex> {
    const key = object.folder + name
    if (this.#rows > INDEX_ROWS_MAX) {
      this.#kept.clear()
      this.#rows = 0
    }
    if (!this.#kept.has(key)) {
      const index = object.document<RunIndex>(name, 'index')
      this.#kept.set(key, index)
      index.then(
        ({ chunks, aborted, producers }) => (this.#rows += 4 + chunks.length + aborted.length + producers.length),
        () => this.#kept.delete(key),
      )
    }
    return this.#kept.get(key)!
  }
}

export class RunReader {
  readonly #object: ManifestObject
  readonly #indexes: Indexes
  readonly #transfers: Transfers

  constructor(object: ManifestObject, indexes: Indexes, transfers: Transfers) {
    this.#object = object
    this.#indexes = indexes
    this.#transfers = transfers
  }

  indexOf(run: Run): Promise<RunIndex> {
    return this.#indexes.of(this.#object, run)
  }

  /** Yields the chunks that end after the offset. In a gap, those are of later runs. */
  async *chunks(runs: readonly Run[], offset: number): AsyncGenerator<Located, void> {
    for (let i = indexAfter(runs.length, (at) => runs[at]!.endOffset, offset); i < runs.length; i++) {
      const run = runs[i]!
      const index = await this.indexOf(runs[i]!)
      for (const chunk of index.chunks) {
        if (chunk.endOffset > offset) yield { run, index, chunk, endOffset: Math.min(chunk.endOffset, run.endOffset) }
        if (chunk.endOffset >= run.endOffset) break
      }
    }
  }

  openLocal({ run, chunk }: Located): Promise<DiskFile | null> | undefined {
    return this.#object.store.openLocal?.(this.#object.keyOf(run.name, `${chunk.object}.log`))
  }

  async download(located: Stored): Promise<Buffer> {
    const { bytes } = await this.verified(located, async (key) => {
      const bytes = (await this.#object.store.get(key, located.chunk))?.bytes
      if (bytes === undefined) throw new Damaged(key, 'is missing')
      return { bytes, length: bytes.length, crc: this.#transfers.crc32c(bytes, 0, bytes.length, 0) }
    })
    return bytes
  }

  /** Rejects unless `read` finds exactly the bytes that were uploaded. */
  async verified<Found extends Pick<Chunk, 'length' | 'crc'>>(
    { run, chunk }: Stored,
    read: (key: string) => Promise<Found>,
  ): Promise<Found> {
    const key = this.#object.keyOf(run.name, `${chunk.object}.log`)
    if (!(chunk.length <= OBJECT_BYTES_MAX))
      throw new Error(`${key} has a chunk of more than ${OBJECT_BYTES_MAX} bytes`)
    await this.#transfers.pace('downloaded', chunk.length)
    const found = await read(key)
    if (found.length !== chunk.length || found.crc !== chunk.crc)
      throw new Damaged(key, `is corrupt from position ${chunk.position} on`)
    return found
  }

  /** Yields the batches that end after the offset. Each is valid until the next. */
  async *batches(runs: readonly Run[], offset: number, isWanted = (_: Chunk) => true) {
    for await (const located of this.chunks(runs, offset)) {
      if (!isWanted(located.chunk)) continue
      const bytes = await this.download(located)
      for (const { batch, view } of batchesIn(bytes)) {
        const lastOffset = batchLastOffset(view, 0)
        if (lastOffset >= offset && lastOffset < located.endOffset) yield { batch, view, index: located.index }
      }
      freeIfAlone(bytes)
    }
  }

  async findTime(runs: readonly Run[], from: number, timestamp: number): Promise<TimedOffset | null> {
    const isLate = ({ largestTimestamp }: Run | Chunk) => largestTimestamp >= timestamp
    for await (const { batch, view } of this.batches(runs.filter(isLate), from, isLate)) {
      const search = { batch, timestamp, from, decompressedBytesMax: LIMITS.decompressedBatchBytesMax }
      const found = batchMaxTimestamp(view, 0) >= timestamp ? findRecord(search) : null
      if (found !== null) return found
    }
    return null
  }

  /**
   * The record with a run's largest timestamp may be deleted or compacted, so the search halves the range of times
   * until it hits one.
   */
  async findLargest(runs: readonly Run[], from: number): Promise<TimedOffset | null> {
    let best: TimedOffset | null = null
    let high = runs.reduce((largest, run) => Math.max(largest, run.largestTimestamp), -1)
    for (let tried = high, low = -1; high > low; tried = Math.ceil(low / 2 + high / 2)) {
      const found = await this.findTime(runs, from, Math.min(tried, Number.MAX_SAFE_INTEGER))
      if (found === null) high = Math.min(tried, Number.MAX_SAFE_INTEGER) - 1
      else {
        best = found
        low = Math.max(tried, found.timestamp)
      }
    }
    return best
  }
}
