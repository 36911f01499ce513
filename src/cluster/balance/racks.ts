// The goal `racks`: it moves a replica out of a rack that it shares with another replica of its partition, if a less
// crowded rack can take it. Pure.
//
// The `Planner` runs it once the cluster is healthy, and before the goals for traffic and counts. Those goals and the
// relief of disks never crowd a rack more than it was, so they do not undo these moves.
import { TARGET_MARGIN } from './disks.ts'
import { type Plan, rankByReplicaCount } from './plan.ts'
import type { Steps } from './steps.ts'

export function* spreadOverRacks(plan: Plan): Steps {
  const usedShareMax = plan.settings.diskShare - TARGET_MARGIN

  yield* plan.forEachPartition((partition) => {
    if (!partition.mayCopy) return
    const pair = plan.rackMoveOf(partition, rankByReplicaCount(usedShareMax, partition))
    if (pair === null) return

    const [source, target] = pair
    plan.reassign(partition, partition.replacing(source, target), 'racks', 'its replicas share a rack')
  })
}
