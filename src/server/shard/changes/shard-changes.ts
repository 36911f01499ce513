// A shard's part in the beginning and the end of shards. changing-shard.ts describes the steps.
//
// Owner: the shard.

import { COUNTER } from '../../../base/observe/counters.ts'
import type { ImageCopy } from '../../../cluster/metadata/image.ts'
import type { PartitionLog } from '../../../storage/log/partition-log.ts'
import { directoryOfShard, type ShardSet, shardsIn } from '../../../storage/shard-storage/placement.ts'
import type { RoutesCopy } from '../../../storage/shard-storage/routes.ts'
import type { ChangingShard } from './changing-shard.ts'
import { ShardMoves } from './shard-moves.ts'

export class ShardChanges extends ShardMoves implements ChangingShard {
  async copyTables(): Promise<{ image: ImageCopy; routes: RoutesCopy }> {
    const { image, routes } = this.shard
    return { image: image.copy(), routes: routes.copy() }
  }

  async setShards(shards: ShardSet): Promise<void> {
    const { routes, logs, core } = this.shard
    const directory = directoryOfShard(core.shardIndex, routes.directoryCount)
    routes.setShards(shards)
    logs.storage.reserveFor(shardsIn(shards.running, directory, routes.directoryCount).length)
  }

  countShards(count: number): Promise<boolean> {
    return this.unlessLost(() => this.shard.logs.storage.countShards(count).then(() => true), false)
  }

  async ageVacated(): Promise<void> {
    this.shard.routes.placement.ageVacated()
  }

  finishRemovals(): Promise<void> {
    return this.unlessLost(() => this.shard.logs.manager.removals.finish(), undefined)
  }

  async forgetAged(): Promise<void> {
    this.shard.routes.placement.forgetAged()
  }

  async isEmpty(): Promise<boolean> {
    const { routes, logs, counters, core } = this.shard
    const { manager, directory } = logs
    const hasPartitions = routes.placement.partitionCountOf(core.shardIndex) > 0 || manager.logs.size > 0
    const hasConnections = counters.get(COUNTER.openConnections) > 0
    return !hasPartitions && !hasConnections && manager.removals.areFinished && !directory.isLost
  }

  drainBatchesOf(shards: readonly number[]): Promise<void> {
    const { drainer } = this.shard.logs.storage
    if (shards.includes(this.shard.core.shardIndex)) this.shard.reading.fetches.sessions.clear()
    const logs = [...drainer.dirty].filter((log) => !log.isClosed && hasBatchIn(log, shards))
    return this.unlessLost(() => drainer.drainInTurns(logs), undefined)
  }

  async isWaitingFor(shards: readonly number[]): Promise<boolean> {
    const { core, shareGroups } = this.shard
    const shareCalls = shareGroups.built?.shares.shards
    return shards.some((shard) => core.channels.isWaitingFor(shard) || shareCalls?.isWaitingFor(shard) === true)
  }

  async isUnused(): Promise<boolean> {
    const { core, logs, options } = this.shard
    const others = Array.from({ length: options.shared.shards }, (_, shard) => shard)
    if (!(await this.isEmpty()) || (await this.isWaitingFor(others)) || core.channels.hasMessages()) return false
    return core.arena.hasOnlyStandingHolds() && !logs.storage.files.areHeld()
  }
}

function hasBatchIn({ tail }: PartitionLog, arenas: readonly number[]): boolean {
  for (let i = 0; i < (tail?.count ?? 0); i++) if (arenas.includes(tail!.at(i).arena)) return true
  return false
}
