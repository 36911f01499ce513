// The state in which a clean shutdown leaves the logs of a shard.
import type { PartitionOffset } from '../../../storage/shard-storage/disk/offset-checkpoint.ts'

export interface ClosedLogs {
  /**
   * The end offsets of the logs that ever had a record. Empty if `logsLeft` > 0: Apache Kafka cannot take over the
   * directory then.
   */
  readonly ends: readonly PartitionOffset[]
  /** The number of logs with records that are only in the journal, and in no segment. */
  readonly logsLeft: number
}
