// Reads the runs of one partition from the store. A run is a stored range of batches, and its index divides it into
// chunks of a few MiB. This class finds the chunks for an offset, downloads them, and searches them by timestamp.
//
// Fetches and ListOffsets use it through evicted-reads.ts. Compaction, checks and repairs use it too. The caller passes
// in the runs, so this class never reads the manifest. It does not cache chunks either: chunk-cache.ts does that.
//
// Owner: the tier thread, or a `millrace tier` command.
//
// Invariants:
// - No byte is returned before the chunk's length and CRC have been compared with the index.
// - A run's objects may have batches beyond its `endOffset`, if the tier was truncated. `chunks` reports where the
//   valid batches end, and `batches` leaves the others out.

import { LIMITS } from '../../../../base/config/limits.ts'
import type { DiskFile } from '../../../../base/lib/env.ts'
import { freeIfAlone } from '../../../../base/lib/free-now.ts'
import { batchLastOffset, batchMaxTimestamp } from '../../../../base/wire/record-batch.ts'
import { batchesIn } from '../../../../client/records.ts'
import { findRecord, type TimedOffset } from '../../../../storage/log/read/record-search.ts'
import { firstEndingAfter } from '../format/binary-search.ts'
import { Damaged } from '../format/documents.ts'
import type { Run } from '../format/manifest.ts'
import type { Chunk, RunIndex } from '../format/run-index.ts'
import { OBJECT_BYTES_MAX } from '../stores/store.ts'
import type { IndexCache } from './index-cache.ts'
import type { PartitionFolder } from './partition-folder.ts'
import type { Transfers } from './run-writer.ts'

/** This is all that a download needs to know. */
interface ChunkAddress {
  readonly run: Pick<Run, 'name'>
  readonly chunk: Chunk
}

/** A chunk of a run that the manifest lists. */
export interface LocatedChunk extends ChunkAddress {
  readonly run: Run
  readonly index: RunIndex
  /** The offset at which the valid batches end. It lies before `chunk.endOffset` if the run was truncated there. */
  readonly endOffset: number
}

export class RunReader {
  readonly #folder: PartitionFolder
  readonly #indexes: IndexCache
  readonly #transfers: Transfers

  constructor(folder: PartitionFolder, indexes: IndexCache, transfers: Transfers) {
    this.#folder = folder
    this.#indexes = indexes
    this.#transfers = transfers
  }

  indexOf(run: Run): Promise<RunIndex> {
    return this.#indexes.get(this.#folder, run)
  }

  /**
   * Yields the chunks that end after `offset`, in order and across runs. If compaction has removed the rest of the run
   * with that offset, the first chunk is one of a later run. Each index is loaded only when its run is reached.
   */
  async *chunks(runs: readonly Run[], offset: number): AsyncGenerator<LocatedChunk, void> {
    const firstRunNumber = firstEndingAfter(runs.length, (runNumber) => runs[runNumber]!.endOffset, offset)

    for (let runNumber = firstRunNumber; runNumber < runs.length; runNumber++) {
      const run = runs[runNumber]!
      const index = await this.indexOf(run)
      for (const chunk of index.chunks) {
        if (chunk.endOffset > offset) yield { run, index, chunk, endOffset: Math.min(chunk.endOffset, run.endOffset) }
        if (chunk.endOffset >= run.endOffset) break
      }
    }
  }

  /**
   * Opens the object with the chunk if it is a local file. The caller must check the chunk with `readVerified`. The
   * result is undefined for a kind of store that never has local files.
   */
  openLocal(address: ChunkAddress): Promise<DiskFile | null> | undefined {
    return this.#folder.store.openLocal?.(this.#keyOf(address))
  }

  /** Resolves to the chunk's bytes, which the caller owns. Rejects with a `Damaged` if they are missing or corrupt. */
  async download(address: ChunkAddress): Promise<Buffer> {
    const downloaded = await this.readVerified(address, async (key) => {
      const stored = await this.#folder.store.get(key, address.chunk)
      if (stored === null) throw new Damaged(key, 'is missing')

      const { bytes } = stored
      return { bytes, length: bytes.length, crc: this.#transfers.crc32c(bytes, 0, bytes.length, 0) }
    })
    return downloaded.bytes
  }

  /**
   * Waits for the download rate limit, and then calls `read`, which reports the length and CRC of what it has found.
   * Rejects with a `Damaged` unless those are the ones that were uploaded.
   */
  async readVerified<Result extends Pick<Chunk, 'length' | 'crc'>>(
    address: ChunkAddress,
    read: (key: string) => Promise<Result>,
  ): Promise<Result> {
    const { chunk } = address
    const key = this.#keyOf(address)

    // The length comes from the store. This form of the comparison also refuses one that is missing.
    const hasAcceptableLength = chunk.length <= OBJECT_BYTES_MAX
    if (!hasAcceptableLength) throw new Error(`${key} has a chunk of more than ${OBJECT_BYTES_MAX} bytes`)

    await this.#transfers.pace('downloaded', chunk.length)
    const result = await read(key)
    if (result.length !== chunk.length || result.crc !== chunk.crc) {
      throw new Damaged(key, `is corrupt from position ${chunk.position} on`)
    }
    return result
  }

  /**
   * Yields the batches that end after `offset`, each with the index of its run. Chunks that `isWanted` refuses are not
   * downloaded. A batch is valid only until the next is asked for, because a chunk's memory is freed right after it.
   */
  async *batches(runs: readonly Run[], offset: number, isWanted = (_chunk: Chunk) => true) {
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

  /**
   * Resolves to the first record from `startOffset` on whose timestamp is at least `timestamp`, or to null. Runs and
   * chunks know their largest timestamp, so those that are too old are skipped without a download.
   */
  async findTime(runs: readonly Run[], startOffset: number, timestamp: number): Promise<TimedOffset | null> {
    const reachesTimestamp = ({ largestTimestamp }: Run | Chunk) => largestTimestamp >= timestamp
    const candidateRuns = runs.filter(reachesTimestamp)

    for await (const { batch, view } of this.batches(candidateRuns, startOffset, reachesTimestamp)) {
      if (batchMaxTimestamp(view, 0) < timestamp) continue

      const record = findRecord({
        batch,
        timestamp,
        from: startOffset,
        decompressedBytesMax: LIMITS.decompressedBatchBytesMax,
      })
      if (record !== null) return record
    }
    return null
  }

  /**
   * Resolves to the record with the largest timestamp from `startOffset` on, or to null.
   *
   * The manifest has each run's largest timestamp, so the first search normally finds the record. But that record may
   * lie before the log start by now, or be compacted away. Reading every batch would then download the whole tier, so a
   * binary search over the timestamps follows instead.
   */
  async findLargest(runs: readonly Run[], startOffset: number): Promise<TimedOffset | null> {
    // No record has a timestamp above `upperBound`. `best`, once it is found, has one of at least `lowerBound`.
    let best: TimedOffset | null = null
    let lowerBound = -1
    let upperBound = runs.reduce((largest, run) => Math.max(largest, run.largestTimestamp), -1)

    let guess = upperBound
    while (upperBound > lowerBound) {
      // Producers may send any 64-bit timestamp. Beyond the safe integers, subtracting 1 would not narrow the range.
      const safeGuess = Math.min(guess, Number.MAX_SAFE_INTEGER)
      const record = await this.findTime(runs, startOffset, safeGuess)
      if (record === null) {
        upperBound = safeGuess - 1
      } else {
        best = record
        lowerBound = Math.max(guess, record.timestamp)
      }
      guess = Math.ceil(lowerBound / 2 + upperBound / 2)
    }
    return best
  }

  #keyOf({ run, chunk }: ChunkAddress): string {
    return this.#folder.keyOf(run.name, `${chunk.object}.log`)
  }
}
