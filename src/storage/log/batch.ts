// The batch of a partition's log, as other folders use it. The class is generic in its log, because the log's own files
// import it.
import { AppendedBatch } from './appended-batch.ts'
import type { PartitionLog } from './partition-log.ts'

export type Batch = AppendedBatch<PartitionLog>
export const Batch = AppendedBatch<PartitionLog>

/**
 * The sequence of a batch that recovery kept in memory. The log's checkpoint row has it; this run's journal does not.
 */
export const KEPT = -1
