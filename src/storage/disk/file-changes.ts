// Lets one change at a time remove, cut or replace the files of a log's segments, in the order in which they were asked for. A reader
// that goes through all segments of a log takes its turn too, so that it misses none.
//
// Owner: the shard.
import { Turns } from '../../lib/turns.ts'
import type { PartitionLog } from '../../log/partition-log.ts'

export class FileChanges extends Turns<PartitionLog> {}
