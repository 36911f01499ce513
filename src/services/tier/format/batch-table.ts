// The headers of a cached chunk's batches, as rows of numbers, so that a shard finds a batch without reading the file.
// Pure.
import {
  BATCH_HEADER_BYTES,
  batchAttributes,
  batchBaseOffset,
  batchBytes,
  batchLastOffset,
  batchProducerId,
} from '../../../base/wire/record-batch.ts'
import { indexAfter } from './manifest.ts'

const COLUMNS = { baseOffset: 0, endOffset: 1, position: 2, endPosition: 3, attributes: 4, producerId: 5 } as const
const WIDTH = 6

/**
 * `bytes` has whole batches. With `firstPosition` it has only the headers of batches that lie in a file from there on.
 */
export function batchTableOf(
  bytes: Uint8Array,
  chunkBytes: number,
  endOffset: number,
  firstPosition?: number,
): Float64Array {
  const cells: number[] = []
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length)
  for (let at = 0, position = firstPosition ?? 0; at < bytes.length; ) {
    const length = batchBytes(view, at)
    if (length < BATCH_HEADER_BYTES || position + length > (firstPosition ?? 0) + chunkBytes)
      throw new Error(`${length} is not a valid batch length`)
    const end = batchLastOffset(view, at) + 1
    if (end > endOffset) break
    cells.push(
      batchBaseOffset(view, at),
      end,
      position,
      position + length,
      batchAttributes(view, at),
      batchProducerId(view, at),
    )
    position += length
    at += firstPosition === undefined ? length : BATCH_HEADER_BYTES
  }
  return new Float64Array(cells)
}

export class BatchTable {
  readonly count: number
  readonly #cells: Float64Array

  constructor(cells: Float64Array) {
    this.#cells = cells
    this.count = cells.length / WIDTH
  }

  get(row: number, column: keyof typeof COLUMNS): number {
    return this.#cells[row * WIDTH + COLUMNS[column]]!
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

  /** Returns the first row that does not fit into `bytes`, counted from the row `first`. */
  rowBeyond(first: number, bytes: number): number {
    return this.rowAfter('endPosition', this.get(first, 'position') + bytes)
  }

  /** Returns the first row that ends after this offset or position, or `count`. */
  rowAfter(column: 'endOffset' | 'endPosition', value: number): number {
    return indexAfter(this.count, (row) => this.get(row, column), value)
  }
}
