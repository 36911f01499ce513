// Describes the batches of one cached chunk (a few MiB of whole batches from the store) as a table of numbers, with one
// row for each batch. A shard looks up the byte range for a fetch in it, and so never has to read the chunk's file.
//
// chunk-cache.ts builds the table on the tier thread, and features/tier/shard/tier-reads.ts reads it on a shard. The
// table is one flat `Float64Array`, because that is cheap to pass between threads. This file is pure.
import {
  BATCH_HEADER_BYTES,
  batchAttributes,
  batchBaseOffset,
  batchBytes,
  batchLastOffset,
  batchProducerId,
} from '../../../../base/wire/record-batch.ts'
import { firstEndingAfter } from './binary-search.ts'

/** Both ends are exclusive. Positions count from the start of the file that the shard sends from. */
const COLUMNS = { baseOffset: 0, endOffset: 1, position: 2, endPosition: 3, attributes: 4, producerId: 5 } as const
const COLUMN_COUNT = 6

/**
 * Returns the cells of a table for a chunk of `chunkBytes`. `bytes` has one of two forms:
 * - Without `filePosition` it is the downloaded chunk, which will get a file of its own.
 * - With `filePosition` it has only the batches' headers, back to back. The chunk itself lies at that position in a
 *   file of a local store.
 *
 * Batches beyond `endOffset` are left out, because the tier may have been truncated in the middle of the chunk.
 */
export function batchTableOf(
  bytes: Uint8Array,
  chunkBytes: number,
  endOffset: number,
  filePosition?: number,
): Float64Array {
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length)
  const hasOnlyHeaders = filePosition !== undefined
  const chunkPosition = filePosition ?? 0
  const chunkEndPosition = chunkPosition + chunkBytes

  const cells: number[] = []
  let headerStart = 0
  let position = chunkPosition
  while (headerStart < bytes.length) {
    const length = batchBytes(view, headerStart)
    const endPosition = position + length
    if (length < BATCH_HEADER_BYTES || endPosition > chunkEndPosition) {
      throw new Error(`${length} is not a valid batch length`)
    }

    const batchEndOffset = batchLastOffset(view, headerStart) + 1
    if (batchEndOffset > endOffset) break

    // The order is that of `COLUMNS`.
    cells.push(
      batchBaseOffset(view, headerStart),
      batchEndOffset,
      position,
      endPosition,
      batchAttributes(view, headerStart),
      batchProducerId(view, headerStart),
    )
    position = endPosition
    headerStart += hasOnlyHeaders ? BATCH_HEADER_BYTES : length
  }
  return new Float64Array(cells)
}

/** Reads the cells that `batchTableOf` has returned. */
export class BatchTable {
  /** The number of rows. */
  readonly count: number
  readonly #cells: Float64Array

  constructor(cells: Float64Array) {
    this.#cells = cells
    this.count = cells.length / COLUMN_COUNT
  }

  /** `row` must be less than `count`. */
  get(row: number, column: keyof typeof COLUMNS): number {
    return this.#cells[row * COLUMN_COUNT + COLUMNS[column]]!
  }

  headerOf(row: number) {
    const position = this.get(row, 'position')
    return {
      position,
      length: this.get(row, 'endPosition') - position,
      baseOffset: this.get(row, 'baseOffset'),
      lastOffset: this.get(row, 'endOffset') - 1,
      attributes: this.get(row, 'attributes'),
      producerId: this.get(row, 'producerId'),
    }
  }

  /** Returns the first row that no longer fits if at most `bytesMax` are read from `firstRow` on, or `count`. */
  rowBeyond(firstRow: number, bytesMax: number): number {
    return this.rowAfter('endPosition', this.get(firstRow, 'position') + bytesMax)
  }

  /** Returns the first row that ends after this offset or position, or `count` if there is none. */
  rowAfter(column: 'endOffset' | 'endPosition', value: number): number {
    return firstEndingAfter(this.count, (row) => this.get(row, column), value)
  }
}
