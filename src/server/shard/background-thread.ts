// The entry file of a background thread: see background.ts.

import { workerData } from 'node:worker_threads'
import { kernelThreadId } from '../../base/lib/thread-time.ts'
import { loadNative } from '../../base/native/load.ts'
import type { KeepKeysJob } from '../../storage/cleaner/keep-keys.ts'
import { withKeysOf } from '../../storage/cleaner/keep-keys.ts'
import { findRecord } from '../../storage/log/read/record-search.ts'
import { type Recompressed, type RecompressionJob, recompressAll } from './produce/recompress.ts'
import type { RepartitionJob } from './produce/repartition.ts'
import { repartitioned } from './produce/repartition.ts'

const { crc32c, unpinThread } = loadNative()
unpinThread()
Atomics.store(workerData as Int32Array, 0, kernelThreadId() ?? 0)

export { findRecord }

export function recompress(job: RecompressionJob): Recompressed[] {
  return recompressAll(job, crc32c)
}

export function keepKeys(job: KeepKeysJob): Uint8Array[] {
  return withKeysOf(job, crc32c)
}

export function repartition(job: RepartitionJob): Map<number, Uint8Array[]> {
  return repartitioned(job, crc32c)
}
