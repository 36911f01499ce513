// The steps that a shard takes when partitions move, and when shards begin and end. The control thread calls them: see
// server/broker/scaling/README.md. The *giver* is the shard that has a partition, and the *taker* is the one that gets
// it.
//
// No step rejects, unless the broker cannot go on. Each ends even if the shard's log directory fails.

import type { Uuid } from '../../../base/model/uuid.ts'
import type { ImageCopy } from '../../../cluster/metadata/image.ts'
import type { MachineCopy } from '../../../groups/coordinator/contract.ts'
import type { MovedLog } from '../../../storage/log/moved-log.ts'
import type { MovedFiles } from '../../../storage/shard-storage/log-moves.ts'
import type { Obstacle } from '../../../storage/shard-storage/obstacles.ts'
import type { ShardSet } from '../../../storage/shard-storage/placement.ts'
import type { RoutesCopy } from '../../../storage/shard-storage/routes.ts'
import type { MovedQueue } from '../share/moved-queue.ts'

export interface OwnedPartition {
  readonly topicId: Uuid
  readonly partition: number
}

export interface WeighedPartition extends OwnedPartition {
  /** The weights of one list have the same unit. */
  readonly weight: number
  /** Its share of what one move should carry. */
  readonly bulk: number
  readonly isInternal: boolean
  /** No spread may move it, because of its coordinator. */
  readonly isFixed: boolean
}

export interface PartitionMove extends OwnedPartition {
  readonly from: number
  readonly to: number
}

export interface FrozenPartition {
  readonly move: PartitionMove
  /** It is null if the partition has no log. */
  readonly log: MovedLog | null
  readonly queues: readonly MovedQueue[]
  readonly coordinator: MachineCopy | null
}

export interface MovingShard {
  /** Samples the appends and reads of each partition, and resolves to the busiest ones. */
  weighByUse(countMax: number): Promise<readonly WeighedPartition[]>
  /** Resolves to every partition of the shard, with its part of the shard's fill. */
  weighByFill(): Promise<readonly WeighedPartition[]>
  /** Resolves to the moves of the partitions whose files a start has found in another log directory. */
  displacedMoves(): Promise<readonly PartitionMove[]>
  /** A giver or taker does beforehand what does not depend on the ends of the logs. */
  prepareMoves(moves: readonly PartitionMove[], checkpointMsMax: number): Promise<Obstacle | null>

  // A move, in this order. No metadata is applied meanwhile. A list of results has one for each move.
  /** Every shard stops its appends, and waits for those in flight. `endMoves` follows in any case. */
  holdPartitions(moves: readonly PartitionMove[], files: MovedFiles, waitMsMax: number): Promise<(Obstacle | null)[]>
  /** A giver drains the logs, and describes the partitions. */
  freezePartitions(moves: readonly PartitionMove[]): Promise<(FrozenPartition | Obstacle)[]>
  /** A taker opens the logs, and makes their rows durable. */
  takePartitions(frozen: readonly FrozenPartition[]): Promise<Obstacle | null>
  /** Givers and takers end or begin to serve their partitions. Until all have, no shard may send anything to those. */
  switchPartitions(taken: readonly PartitionMove[]): Promise<void>
  /** Every shard routes those partitions to their takers, and resumes its appends. A giver then removes its rows. */
  endMoves(taken: readonly PartitionMove[]): Promise<void>
  /** A taker lets the files of its new logs change again. */
  thawPartitions(): Promise<void>
}

export interface ChangingShard extends MovingShard {
  /** Any shard resolves to what a new one begins with. No metadata may follow before the new one has it. */
  copyTables(): Promise<{ readonly image: ImageCopy; readonly routes: RoutesCopy }>
  /** Every shard takes this step between the same two metadata records. */
  setShards(shards: ShardSet): Promise<void>
  /** The first shard of a log directory records its number of shards. Resolves to false if the directory has failed. */
  countShards(count: number): Promise<boolean>

  // A path that a partition has left is forgotten, in this order: see `Placement`.
  ageVacated(): Promise<void>
  finishRemovals(): Promise<void>
  forgetAged(): Promise<void>

  // Shards end, in this order.
  /** Resolves to whether the shard has no partition and no connection, and nothing to remove. */
  isEmpty(): Promise<boolean>
  /** Every shard drains the batches that lie in the arenas of those shards, and those drop their fetch sessions. */
  drainBatchesOf(shards: readonly number[]): Promise<void>
  /** Resolves to whether this shard has a message on its way to one of those, or waits for one from it. */
  isWaitingFor(shards: readonly number[]): Promise<boolean>
  /** Resolves to whether the shard is empty and waits for no other, and no other holds its memory or its files. */
  isUnused(): Promise<boolean>
}
