// Kafka's `log-start-offset-checkpoint`: the log start offsets of partitions from which records were deleted. It is
// written for Kafka and its tools, at checkpoints and clean shutdowns; a shard's journal and checkpoint have the
// offsets first. A start offset decreases only when a log is truncated fully.
//
// Owner: the control thread.
import type { Disk } from '../../../base/lib/env.ts'
import { type OffsetChange, OffsetCheckpoint, type PartitionOffset } from './offset-checkpoint.ts'

const FILE = 'log-start-offset-checkpoint'

export class LogStartCheckpoint {
  readonly #checkpoint: OffsetCheckpoint

  static async open(
    disk: Disk,
    directory: string,
    topicIdOf: (topic: string) => string | undefined,
    onMalformed?: (path: string) => void,
    displaced?: readonly Omit<PartitionOffset, 'offset'>[],
  ): Promise<LogStartCheckpoint> {
    return new LogStartCheckpoint(
      await OffsetCheckpoint.open(disk, `${directory}/${FILE}`, topicIdOf, onMalformed, displaced),
    )
  }

  private constructor(checkpoint: OffsetCheckpoint) {
    this.#checkpoint = checkpoint
  }

  get starts(): PartitionOffset[] {
    return this.#checkpoint.offsets
  }

  /** Resolves when the changes are durable. After a failed write every call rejects. */
  store(changes: readonly OffsetChange[]): Promise<void> {
    return this.#checkpoint.store(changes)
  }
}
