// Kafka's `log-start-offset-checkpoint`: the offsets at which partitions begin since records were deleted. It is for Kafka and its tools.
// A shard's journal and checkpoint have the starts first, and this file has them at checkpoints and clean stops. A start goes back only
// when a log begins anew.
//
// Owned by the control thread.
import type { Disk } from '../../lib/env.ts'
import { type OffsetChange, OffsetCheckpoint, type PartitionOffset } from './offset-checkpoint.ts'

const FILE = 'log-start-offset-checkpoint'

export class LogStartCheckpoint {
  readonly #checkpoint: OffsetCheckpoint

  static async open(
    disk: Disk,
    directory: string,
    topicIdOf: (topic: string) => string | undefined,
  ): Promise<LogStartCheckpoint> {
    return new LogStartCheckpoint(await OffsetCheckpoint.open(disk, `${directory}/${FILE}`, topicIdOf))
  }

  private constructor(checkpoint: OffsetCheckpoint) {
    this.#checkpoint = checkpoint
  }

  get starts(): PartitionOffset[] {
    return this.#checkpoint.offsets
  }

  /** Durable when it resolves. Rejects for good once a write has failed. */
  store(changes: readonly OffsetChange[]): Promise<void> {
    return this.#checkpoint.store(changes)
  }
}
