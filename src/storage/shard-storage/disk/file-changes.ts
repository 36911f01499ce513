// Serializes the changes that remove, truncate or replace a log's segment files, in the order of the calls. A reader
// that goes through all segments of a log takes its turn too, so that it misses none.
//
// Owner: the shard.
import { Turns } from '../../../base/lib/turns.ts'
import type { PartitionLog } from '../../log/partition-log.ts'

export class FileChanges extends Turns<PartitionLog> {}
