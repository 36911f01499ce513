// Moves a partition between two shards of its log directory while both serve clients. This file has the steps that the
// shards take together. Each shard's own part is in server/shard/moving-partition.ts and
// storage/shard-storage/log-moves.ts.
//
// Thread: control. One partition moves at a time, and no metadata is applied meanwhile.

import type { Uuid } from '../../../base/model/uuid.ts'
import type { MovedLog } from '../../../storage/shard-storage/log-moves.ts'

/** The steps of a move on one shard. `Shard` and `ShardHandle` both implement them. */
export interface MovingShard {
  /** Resolves to false if the partition has to stay where it is. */
  holdPartition(topicId: Uuid, partition: number): Promise<boolean>
  /** Resolves to false if the partition has to stay. `take` passes the log to the new owner. */
  givePartition(to: number, take: (log: MovedLog) => Promise<void>): Promise<boolean>
  takePartition(log: MovedLog): Promise<void>
  /** `shard` owns the partition from now on, whether or not it has moved. */
  partitionMoved(shard: number): void
}

/** Resolves to false if the partition has stayed. Rejects only if a disk has failed. */
export async function movePartition(
  shards: readonly MovingShard[],
  topicId: Uuid,
  partition: number,
  from: number,
  to: number,
): Promise<boolean> {
  const held = await Promise.all(shards.map((shard) => shard.holdPartition(topicId, partition)))
  const hasMoved =
    held.every((isHeld) => isHeld) && (await shards[from]!.givePartition(to, (log) => shards[to]!.takePartition(log)))
  for (const shard of shards) shard.partitionMoved(hasMoved ? to : from)
  return hasMoved
}
