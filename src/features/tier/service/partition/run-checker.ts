// Checks that the store still has the objects of a run, which is a stored range of a partition's batches. A replica
// asks for that before it deletes its local copy, the sweeper before it removes a duplicate, and `millrace tier verify`
// for every run.
//
// Owner: the tier thread, which has one instance for each partition, or a `millrace tier` command.
//
// Invariant: a check reads from the store itself, never from a cache, because a cached copy would hide a loss. The rate
// limit on downloads does not apply to it.
import type { Crc32c } from '../../../../base/lib/crc32c.ts'
import { freeIfAlone } from '../../../../base/lib/free-now.ts'
import { BATCH_HEADER_BYTES, batchBytes, batchLastOffset, isBatchIntact } from '../../../../base/wire/record-batch.ts'
import { Damaged, damageOf } from '../format/documents.ts'
import type { Run } from '../format/manifest.ts'
import type { Chunk, RunIndex } from '../format/run-index.ts'
import { IndexCache } from './index-cache.ts'
import type { ObjectGroup, PartitionFolder } from './partition-folder.ts'
import { RunReader } from './run-reader.ts'
import { UNPACED } from './run-writer.ts'

/**
 * Both kinds of check read the index. A quick one then reads only the last byte of each object, which finds one that is
 * missing or cut short. A full one downloads every chunk, and compares its CRC.
 */
export type CheckDepth = 'quick' | 'full'

export interface BatchWithView {
  readonly batch: Uint8Array
  /** The view begins at the batch's first byte. */
  readonly view: DataView
}

export class RunChecker {
  readonly #folder: PartitionFolder
  readonly #crc32c: Crc32c
  readonly #reader: RunReader
  /**
   * The chunk at which the last full check of a run has failed, by the run's name. A damaged run is checked again and
   * again. Beginning with that chunk saves downloading all the intact ones before it each time.
   */
  readonly #failedChunks = new Map<string, Chunk>()

  constructor(folder: PartitionFolder, crc32c: Crc32c) {
    this.#folder = folder
    this.#crc32c = crc32c
    this.#reader = new RunReader(folder, new IndexCache(), { crc32c, pace: UNPACED })
  }

  /** Resolves to the first damage that it finds, or to null. Rejects if the store fails, which proves no damage. */
  async check(run: Run, depth: CheckDepth): Promise<Damaged | null> {
    try {
      const index = await this.#folder.readDocument<RunIndex>(run.name, 'index')
      const chunks = chunksBefore(run.endOffset, index.chunks)
      if (depth === 'full') await this.#checkContents(run, chunks)
      else await this.#checkLengths(run, chunks)
      return null
    } catch (error) {
      return damageOf(error)
    }
  }

  /**
   * Resolves to the offset after the last batch of a run that the manifest does not list. Such a run may lack its
   * index, so this reads its last `.log` object, of which it must have one.
   *
   * If that object is corrupt, the result is Infinity, so that the sweeper never takes the run for a duplicate. If the
   * object has been removed since the listing, the run counts as empty.
   */
  async readEndOffset({ logKeys, baseOffset }: ObjectGroup): Promise<number> {
    const lastObject = await this.#folder.store.get(logKeys.at(-1)!)
    if (lastObject === null) return baseOffset

    const { batches, isWhole } = intactBatchesIn(lastObject.bytes, this.#crc32c)
    if (!isWhole) return Number.POSITIVE_INFINITY
    return batchLastOffset(batches.at(-1)!.view, 0) + 1
  }

  async #checkContents(run: Run, chunks: readonly Chunk[]): Promise<void> {
    const failedChunk = this.#failedChunks.get(run.name)
    const chunksToRead = failedChunk === undefined ? chunks : [failedChunk, ...chunks]

    for (const chunk of chunksToRead) {
      // The chunk is noted beforehand, so the note stays if the download throws.
      this.#failedChunks.set(run.name, chunk)
      freeIfAlone(await this.#reader.download({ run, chunk }))
    }
    this.#failedChunks.delete(run.name)
  }

  async #checkLengths(run: Run, chunks: readonly Chunk[]): Promise<void> {
    for (const [chunkNumber, chunk] of chunks.entries()) {
      const isLastOfObject = chunks[chunkNumber + 1]?.object !== chunk.object
      if (!isLastOfObject) continue

      const key = this.#folder.keyOf(run.name, `${chunk.object}.log`)
      const lastByte = await this.#folder.store.get(key, { position: chunk.position + chunk.length - 1, length: 1 })
      if (lastByte === null) throw new Damaged(key, 'is missing')
      if (lastByte.bytes.length === 0) throw new Damaged(key, 'is cut short')
    }
  }
}

/** Returns the chunks that begin before `endOffset`. A truncated run has later ones, which nobody reads any more. */
function chunksBefore(endOffset: number, chunks: readonly Chunk[]): Chunk[] {
  return chunks.filter((_chunk, chunkNumber) => chunkNumber === 0 || chunks[chunkNumber - 1]!.endOffset < endOffset)
}

/**
 * Returns the batches of a `.log` object up to the first that is corrupt, judging by their own CRCs. `isWhole` says
 * that they fill the object, and that there is at least one: no run is written with an empty object.
 */
export function intactBatchesIn(bytes: Uint8Array, crc32c: Crc32c): { batches: BatchWithView[]; isWhole: boolean } {
  const batches: BatchWithView[] = []
  let unread = bytes
  while (unread.length >= BATCH_HEADER_BYTES) {
    const view = new DataView(unread.buffer, unread.byteOffset, unread.length)
    const length = batchBytes(view, 0)
    if (length < BATCH_HEADER_BYTES || length > unread.length) break

    const batch = unread.subarray(0, length)
    if (!isBatchIntact(batch, crc32c)) break

    batches.push({ batch, view })
    unread = unread.subarray(length)
  }
  return { batches, isWhole: unread.length === 0 && batches.length > 0 }
}
