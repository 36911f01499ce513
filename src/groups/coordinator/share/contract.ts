// The effects and options of the share coordinator's machine, beyond those in ../contract.ts.
import type { Uuid } from '../../../base/model/uuid.ts'
import type { CoordinatorEffects } from '../contract.ts'
import type { CoordinatorMemory } from '../memory.ts'
import type { SharePartitionKey } from './state-apis.ts'

export interface ShareStateEffects extends CoordinatorEffects {
  /** Deletes the log before `offset`, which is committed. No event follows. */
  prune(offset: number): void
}

export interface ShareStateSettings {
  /** share.coordinator.snapshot.update.records.per.snapshot */
  readonly updatesPerSnapshot: number
  /** share.coordinator.cold.partition.snapshot.interval.ms */
  readonly snapshotIntervalMs: number
  /** share.coordinator.state.topic.prune.interval.ms */
  readonly pruneIntervalMs: number
  /** The max.message.bytes of __share_group_state. */
  readonly batchBytesMax: number
}

export interface ShareStateOptions {
  readonly settings: ShareStateSettings
  readonly memory: CoordinatorMemory
  /** Returns 0 for an unknown topic. */
  readonly partitionCountOf: (topicId: Uuid) => number
  /** Returns the present leader epoch of a partition that exists. */
  readonly leaderEpochOf: (topicId: Uuid, partition: number) => number
  /** Returns the end of the machine's log. No record that is still to be appended gets a lower offset. */
  readonly logEndOffset: () => number
}

export interface ShareProgress {
  recordsPerSecond(wallMs: number): number
  /** Returns the number of unsettled offsets before this one. */
  openCountBefore(offset: number): number
}

export interface StartedPartition {
  readonly key: SharePartitionKey
  readonly startOffset: number
  /** The number of settled records after the start offset, or -1 if their leader has not stored it. */
  readonly settledCount: number
  readonly progress: ShareProgress
}
