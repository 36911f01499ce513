// Moves a partition from one shard of its log directory to another, while both serve clients: the steps that the shards go through
// together. What each of them does is in shard/moving-partition.ts and storage/log-moves.ts.
//
// Thread: control. One partition moves at a time, and no metadata is applied meanwhile.

import type { Uuid } from '../../model/uuid.ts'
import type { MovedLog } from '../../storage/log-moves.ts'

/** A shard as the moves see it: `Shard` itself, or its handle. */
export interface MovingShard {
  /** Resolves to false if the partition has to stay where it is. */
  holdPartition(topicId: Uuid, partition: number): Promise<boolean>
  /** The same; `take` has another shard take the log. */
  givePartition(to: number, take: (log: MovedLog) => Promise<void>): Promise<boolean>
  takePartition(log: MovedLog): Promise<void>
  /** The partition is with that shard, whether or not it has moved. */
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
