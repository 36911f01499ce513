// Slow work that a shard leaves to another thread. It needs only bytes, and none of the shard's state.

import type { KeepKeysJob } from '../../storage/cleaner/keep-keys.ts'
import type { RecordSearch, TimedOffset } from '../../storage/log/read/record-search.ts'
import type { Recompressed, RecompressionJob } from './produce/recompress.ts'
import type { RepartitionJob } from './produce/repartition.ts'

export interface Background {
  /** See `recompressAll`. */
  recompress(job: RecompressionJob): Promise<Recompressed[]>
  /** See storage/log/read/record-search.ts:findRecord. */
  findRecord(search: RecordSearch): Promise<TimedOffset | null>
  /** See storage/cleaner/keep-keys.ts. */
  keepKeys(job: KeepKeysJob): Promise<Uint8Array[]>
  /** See produce/repartition.ts. */
  repartition(job: RepartitionJob): Promise<Map<number, Uint8Array[]>>
}
