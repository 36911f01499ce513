// Says how much memory a table may take, by the limit of this thread's heap.
//
// `bytesMax` limits what puts add. A reader goes on beyond it, because others may have written more, until the process
// would be in danger. A table that loads anew has two readers.
import { MIB } from '../../../base/lib/units.ts'

const USUAL_BYTES_MAX = 256 * MIB
/** V8's limit includes the young generation, which holds no rows. It takes up to this much. */
const YOUNG_BYTES_MAX = 192 * MIB
/** Rows may take `bytesMax`, and ids twice that: see `TableReader.takesIds`. */
const READER_TIMES = 3

export function defaultBytesMax(): number {
  return Math.min(USUAL_BYTES_MAX, Math.floor(heapBytes() / (2 * READER_TIMES + 1)))
}

export function readerBytesMax(bytesMax: number): number {
  return Math.max(READER_TIMES * bytesMax, Math.floor((heapBytes() * READER_TIMES) / (2 * READER_TIMES + 1)))
}

function heapBytes(): number {
  const limit = process.getBuiltinModule('node:v8').getHeapStatistics().heap_size_limit
  return Math.max(limit - YOUNG_BYTES_MAX, limit / 2)
}
