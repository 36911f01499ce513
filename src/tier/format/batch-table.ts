// The headers of a cached chunk's batches, as rows of numbers, so that a shard finds a batch without reading the file. Pure.
import { batchesIn } from '../../client/records.ts'
import { batchAttributes, batchBaseOffset, batchLastOffset, batchProducerId } from '../../wire/record-batch.ts'
import { indexAfter } from './manifest.ts'

const COLUMNS = { baseOffset: 0, endOffset: 1, position: 2, endPosition: 3, attributes: 4, producerId: 5 } as const
const WIDTH = 6

export function batchTableOf(chunk: Uint8Array, endOffset: number, firstPosition = 0): Float64Array {
  const cells: number[] = []
  for (const { batch, view } of batchesIn(chunk)) {
    const [position, end] = [firstPosition + batch.byteOffset - chunk.byteOffset, batchLastOffset(view, 0) + 1]
    if (end <= endOffset)
      cells.push(
        batchBaseOffset(view, 0),
        end,
        position,
        position + batch.length,
        batchAttributes(view, 0),
        batchProducerId(view, 0),
      )
  }
  return Float64Array.from(cells)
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

  /** Returns the first row that ends after this offset or position, or `count`. */
  rowAfter(column: 'endOffset' | 'endPosition', value: number): number {
    return indexAfter(this.count, (row) => this.get(row, column), value)
  }
}
