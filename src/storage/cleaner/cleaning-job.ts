// Everything that a cleaner thread needs for one compaction pass. The log's shard builds it and posts it to the thread.

import type { LogIdentity } from '../log/identity.ts'
import type { MovedKeys } from '../log/key-drop.ts'
import type { ProducersCopy } from '../log/producers/producer-state.ts'
import { NOTHING_HELD, type TombstoneLimits } from '../log/retention-hold.ts'
import type { Cleanable } from './cleanable.ts'
import type { SegmentLimits } from './segment-groups.ts'
import type { SegmentChange } from './segment-swap.ts'

export interface CleaningJob extends SegmentLimits {
  readonly identity: LogIdentity
  /** All segments, oldest first, because a transaction's marker may lie beyond the cleanable range. */
  readonly segments: readonly { readonly baseOffset: number; readonly bytes: number }[]
  /** The first dirty offset, where the previous pass ended. */
  readonly dirtyOffset: number
  /** The base offset of the first uncleanable segment. */
  readonly endOffset: number
  readonly producers: ProducersCopy | null
  /** The wall-clock time. */
  readonly timeMs: number
  /** It is null while no tombstone or marker may begin to expire. */
  readonly deleteRetentionMs: number | null
  /** A replica may lack tombstones and markers that it needs, so all of them stay, however old. */
  readonly keepsTombstones: boolean
  readonly hold: TombstoneLimits
  readonly indexIntervalBytes: number
  /** The pass drops these keys. It then has no dirty part. */
  readonly movedKeys?: MovedKeys
}

/** The methods of the cleaner thread that the shard calls during a pass. */
export interface CleanerApi {
  cancel(): void
}

/** The methods of the shard that the cleaner thread calls. */
export interface LogOwnerApi {
  /** Swaps the cleaned segment in. Resolves to false if the log has changed, which ends the pass. */
  swapIn(change: SegmentChange): Promise<boolean>
}

/** Captures the log's current state. The cleanable range must be drained. */
export function cleaningJob(
  { log, dirtyOffset, endOffset, drop }: Cleanable,
  timeMs: number,
  keepsTombstones: boolean,
  hold: TombstoneLimits = NOTHING_HELD,
  doubtMs = 0,
): CleaningJob {
  const { identity, segments, config, producers } = log
  const { segmentBytes, segmentIndexBytes, deleteRetentionMs, indexIntervalBytes } = config
  return {
    identity,
    segments: segments.map(({ baseOffset, drainedBytes }) => ({ baseOffset, bytes: drainedBytes })),
    dirtyOffset,
    endOffset,
    producers: producers?.copy() ?? null,
    timeMs,
    deleteRetentionMs: config.keepsTombstones ? null : deleteRetentionMs + doubtMs,
    keepsTombstones,
    hold,
    indexIntervalBytes,
    segmentBytes,
    segmentIndexBytes,
    ...(drop && { movedKeys: drop.keys }),
  }
}
