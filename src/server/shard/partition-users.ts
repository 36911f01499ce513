// Stops and resumes the parts of a shard that use a partition, when that is relocated to another log directory. Unlike
// a move that only balances the shards, a relocation must not wait for a group or a queue to fall idle. So their state
// is dropped here, and loaded again on the new shard.
//
// Owner: the shard.
import { TRANSACTIONS_TOPIC } from '../../base/model/ids.ts'
import type { MovingPartition } from './moving-partition.ts'
import type { PartitionUsers } from './relocation/shard-relocation.ts'
import type { ShardParts } from './shard-parts.ts'

const MARKERS_WAIT_MS_MAX = 200
const POLL_MS = 2

export function partitionUsers(shard: ShardParts, moving: MovingPartition): PartitionUsers {
  const { core, coordination, replication, shareGroups, features } = shard

  /**
   * The next coordinator has the same epoch, so nothing would fence a late marker of this one. That marker could end a
   * later transaction of its producer.
   */
  async function whenMarkersEnd(): Promise<boolean> {
    const { transactions } = coordination
    for (let waitedMs = 0; transactions.hasOrphanedMarkers && waitedMs < MARKERS_WAIT_MS_MAX; waitedMs += POLL_MS)
      await core.clock.sleep(POLL_MS)
    return !transactions.hasOrphanedMarkers
  }

  return {
    async hold(route) {
      if (features.pins(route)) return false
      const isHeld = moving.hold(route)
      replication?.followers?.onMoving(route)
      coordination.coordinators.partitionChanged(route.topic.image, route.partition)
      return isHeld
    },

    async whenIdle(route) {
      await features.whenIdle(route.log!)
      if (route.topic.image.name === TRANSACTIONS_TOPIC && !(await whenMarkersEnd())) return false
      return replication?.followers?.isChanging !== true
    },

    onLeaving: (route) => shareGroups.built?.shares.partitions.onLeaving(route),

    resume(route, hasArrived) {
      if (hasArrived) features.onArrived(route.log!)
      if (moving.route === null) return
      moving.arrive()
      replication?.followers?.onMoved(route)
      coordination.coordinators.partitionChanged(route.topic.image, route.partition)
    },
  }
}
