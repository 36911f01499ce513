// The goal `disk`: it moves replicas off a disk that is fuller than `millrace.balance.disk.percent`, which is called
// relieving the disk. Pure. The `Planner` runs it after the repairs, and before the goals that even out.
//
// The limit has three margins below it. With the default of 80 % they give this ladder:
//
//   80 %  A relief begins.
//   75 %  A relief or a move for racks may fill its target this far.
//   70 %  A relief ends.
//   65 %  A move for traffic or counts may fill its target this far.
//
// With one threshold for everything, a disk that hovers at the limit would lose a replica in every round, and evening
// out would move replicas straight back onto a relieved disk. The steps of five points were chosen, not measured. Wider
// ones would make reliefs rarer but larger, and would leave more of each disk unused.
//
// Invariant: only a repair or the removal of a broker fills a disk up to the limit. So a replica that has left one full
// disk never has to leave its new disk at once.
import type { Durations } from './durations.ts'
import { type Broker, type Disk, UNFIT, usedPercentOf } from './layout.ts'
import type { Plan, TrackedPartition } from './plan.ts'
import type { Steps } from './steps.ts'

/** Each margin is a share of the disk, and is subtracted from the limit. */
export const TARGET_MARGIN = 0.05
export const RELIEVED_MARGIN = 0.1
export const LOAD_MOVE_MARGIN = 0.15

/**
 * A replica stays if it takes less than this share of its disk, which is 10 MB of a terabyte. Otherwise a disk that is
 * full of foreign files would cost its broker every replica, for no gain. The share was chosen, not measured.
 */
export const REPLICA_SHARE_MIN = 1e-5

export function* relieveDisks(plan: Plan, durations: Durations): Steps {
  // Fenced brokers are included, because a broker with a full disk has itself fenced, and goes on reporting.
  for (const broker of plan.brokers) {
    for (const disk of broker.disks) {
      if (!needsRelief(disk, plan.settings.diskShare, durations)) continue

      const moveCountBefore = plan.moves.length
      yield* relieveDisk(plan, broker, disk)
      if (plan.moves.length > moveCountBefore) durations.observe(reliefConditionOf(disk))
    }
  }
}

/** A relief can take several rounds. While it still finds moves, it goes on below the limit. */
export function needsRelief(disk: Disk, diskShare: number, durations: Durations): boolean {
  const toleratedShare = durations.heldLastRound(reliefConditionOf(disk)) ? diskShare - RELIEVED_MARGIN : diskShare
  return (disk.usedBytes - disk.leavingBytes) / disk.totalBytes > toleratedShare
}

function reliefConditionOf({ id }: Disk): string {
  return `filling ${id}`
}

function* relieveDisk(plan: Plan, source: Broker, disk: Disk): Steps {
  const { diskShare } = plan.settings
  const reason = `a disk of broker ${source.id} is ${usedPercentOf(disk)} % full`
  // Each planned move adds to `leavingBytes`, so this falls as the relief goes on.
  const bytesAbove = (share: number) => disk.usedBytes - disk.leavingBytes - share * disk.totalBytes

  const moveIfNeeded = (partition: TrackedPartition) => {
    const isRelieved = bytesAbove(diskShare - RELIEVED_MARGIN) <= 0
    if (partition.isMoving || isRelieved) return

    const target = plan.rackSafeTargetFor(partition, source, (broker) => rankByDiskUse(plan, broker, partition))
    if (target !== null) plan.reassign(partition, partition.replacing(source, target), 'disk', reason)
  }

  let holdsReplicas = false
  const largestFirst = yield* plan.heaviestFirst((partition) => {
    const isOnDisk = partition.replicas.includes(source) && partition.diskOn(source) === disk
    holdsReplicas ||= isOnDisk
    const canMove = isOnDisk && !partition.isExcluded && partition.state.leader >= 0
    // `heaviestFirst` leaves out weights below 1, so this division drops the replicas below `REPLICA_SHARE_MIN`.
    return canMove ? partition.sizeBytes / (REPLICA_SHARE_MIN * disk.totalBytes) : 0
  })

  // Large replicas go first, so that few have to move. But one that would take the disk below the lowest step of the
  // ladder is a needlessly large copy, and evening out could then fill the disk again.
  yield* plan.forEachPartition((partition) => {
    const isTooLarge = partition.sizeBytes > bytesAbove(diskShare - LOAD_MOVE_MARGIN)
    if (!isTooLarge) moveIfNeeded(partition)
  }, largestFirst)

  // If the others did not suffice, the replicas that were too large move after all, the smallest first.
  yield* plan.forEachPartition(moveIfNeeded, largestFirst.toReversed())

  // A single broker has nowhere to move replicas to, so its full disk is no obstacle of the balancer.
  if (holdsReplicas && bytesAbove(diskShare) > 0 && plan.brokers.length > 1) {
    plan.addObstacle(`${reason}, and too little of it can move to other brokers`)
  }
}

/** Prefers the emptiest disk. A broker whose disks are unknown is unfit, because it may be just as full. */
function rankByDiskUse({ settings }: Plan, broker: Broker, { sizeBytes }: TrackedPartition): number {
  const disk = broker.diskFor(sizeBytes)
  if (disk === undefined || !broker.hasRoom(sizeBytes, settings.diskShare - TARGET_MARGIN)) return UNFIT
  return (disk.usedBytes + disk.arrivingBytes) / disk.totalBytes
}
