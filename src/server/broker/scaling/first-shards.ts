// Decides which shards a node starts with.
//
// Thread: control.

import type { Disk } from '../../../base/lib/env.ts'
import type { TopicsImage } from '../../../cluster/metadata/topics.ts'
import { shardsOnDisk } from '../../../storage/journal/checkpoint.ts'
import { firstShards, type ShardSet, shardsIn } from '../../../storage/shard-storage/placement.ts'
import { PARTITION_FILL } from '../../shard/changes/fill.ts'
import { type DataDirectories, partitionsByDirectory } from '../directories/data-directories.ts'
import type { ShardRoom } from './shard-room.ts'
import { hasSpreadNote } from './spread-note.ts'

/** A shard that starts with this many partitions is not full yet. */
const PARTITIONS_MAX = 0.5 / PARTITION_FILL

export interface FirstShardsOptions {
  readonly disk: Disk
  readonly directories: DataDirectories
  readonly topics: TopicsImage
  readonly room: ShardRoom
  readonly shardsMax: number
  readonly startsAll: boolean
  /** No shard ends in this run. */
  readonly isFixed: boolean
}

/** A node that was busy starts with the shards of its last run, and any other with one for each log directory. */
export async function chooseFirstShards(options: FirstShardsOptions): Promise<ShardSet> {
  const { disk, directories, topics, room, shardsMax, startsAll, isFixed } = options
  const { length } = directories.all
  const counts = directories.all.map(() => 1)
  const possible = counts.map((_, number) => shardsIn(firstShards(shardsMax).running, number, length))
  if (shardsMax > length) {
    const wasBusy = await hasSpreadNote(disk, directories.firstPath)
    const partitions = topics.partitionCount > PARTITIONS_MAX ? partitionsByDirectory(topics, directories, []) : []
    await directories.each(async ({ path }, number) => {
      const journals = (await shardsOnDisk(disk, path)).length
      const needed = Math.max(1, wasBusy ? journals : 1, Math.ceil((partitions[number]?.length ?? 0) / PARTITIONS_MAX))
      const count = Math.min(possible[number]!.length, startsAll ? shardsMax : needed)
      const elsewhere = counts.reduce((sum, each) => sum + each, -1)
      counts[number] = await room.fit({ path, count, journals, elsewhere })
    })
  }
  const running = possible.flatMap((shards, number) => shards.slice(0, counts[number])).sort((a, b) => a - b)
  return { running, staying: running, lasting: isFixed ? running : running.slice(0, length) }
}
