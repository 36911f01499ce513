// The part of a log that reports read. A sleeping log provides it without waking
// (storage/shard-storage/recovery/sleeping-logs.ts).
import type { LogIdentity } from './identity.ts'
import type { LogProgress } from './log-progress.ts'
import type { Segment } from './segment/segment.ts'

export interface LogSummary
  extends Pick<LogProgress, 'logStartOffset' | 'endOffset' | 'durableOffset' | 'highWatermark' | 'isClosed'> {
  /** Null for a sleeping log, which has no other replicas. */
  readonly partition: LogProgress['partition'] | null
  readonly identity: Pick<LogIdentity, 'topic' | 'partition'>
  readonly segments: readonly Pick<Segment, 'appendedBytes'>[]
}
