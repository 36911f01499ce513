// The entry file of a background thread: see background.ts.

import { loadNative } from '../../base/native/load.ts'
import { type ChildBatchesJob, childBatches } from '../../features/growth/shard/moves/child-batches.ts'
import { findRecord } from '../../storage/log/read/record-search.ts'
import { type Recompressed, type RecompressionJob, recompressAll } from './produce/recompress.ts'

const { crc32c } = loadNative()

export { findRecord }

export function recompress(job: RecompressionJob): Recompressed[] {
  return recompressAll(job, crc32c)
}

export function filterForChild(job: ChildBatchesJob): Uint8Array {
  return childBatches(job, crc32c)
}
