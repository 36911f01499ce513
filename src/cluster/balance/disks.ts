// Moves replicas off the disks that are filling. Pure.
//
// Invariant: no move but a repair fills a disk up to the limit, so what has left one never has to move on at once.
import type { Durations } from './durations.ts'
import { type Broker, type Disk, percentOf, type Steps, UNFIT } from './layout.ts'
import type { Plan } from './plan.ts'

/**
 * These shares of a disk count down from `millrace.balance.disk.percent`: for a relief's target, for its end, and for
 * all evening out.
 */
export const TARGET_MARGIN = 0.05
export const RELIEVED_MARGIN = 0.1
export const LOAD_MOVE_MARGIN = 0.15
/** Smaller replicas stay, so that other files on the disk do not empty its broker. */
const REPLICA_SHARE_MIN = 1e-5

export function* relieveDisks(plan: Plan, durations: Durations): Steps {
  const { diskShare } = plan.settings
  for (const broker of plan.brokers) {
    // A broker with a full disk has itself fenced, and still reports.
    for (const disk of broker.disks) {
      const condition = `filling ${disk.id}`
      const share = (disk.usedBytes - disk.leavingBytes) / disk.totalBytes
      if (share <= diskShare - (durations.held(condition) < 0 ? 0 : RELIEVED_MARGIN)) continue
      const plannedCount = plan.moves.length
      yield* relieve(plan, broker, disk)
      if (plan.moves.length > plannedCount) durations.holds(condition)
    }
  }
}

function* relieve(plan: Plan, from: Broker, disk: Disk): Steps {
  const { diskShare } = plan.settings
  const { usedBytes, totalBytes } = disk
  const reason = `a disk of broker ${from.id} is ${percentOf(disk)} % full`
  const bytesAbove = (share: number) => usedBytes - disk.leavingBytes - share * totalBytes
  const largestFirst = yield* plan.heaviestFirst((each) =>
    each.replicas.includes(from) && each.diskOn(from) === disk && !each.isExcluded && each.state.leader >= 0
      ? each.sizeBytes / (REPLICA_SHARE_MIN * totalBytes)
      : 0,
  )
  // A replica that is far larger than the excess moves only if the others do not suffice.
  for (const isFitting of [true, false]) {
    yield* plan.each(
      (partition) => {
        const { sizeBytes, isMoving } = partition
        if (
          isMoving ||
          bytesAbove(diskShare - RELIEVED_MARGIN) <= 0 ||
          (isFitting && sizeBytes > bytesAbove(diskShare - LOAD_MOVE_MARGIN))
        )
          return
        const to = plan.equalTargetFor(partition, from, (each) => {
          const target = each.diskFor(sizeBytes)
          return target !== undefined && each.hasRoom(sizeBytes, diskShare - TARGET_MARGIN)
            ? (target.usedBytes + target.arrivingBytes) / target.totalBytes
            : UNFIT
        })
        if (to !== null) plan.reassign(partition, partition.replacing(from, to), 'disk', reason)
      },
      isFitting ? largestFirst : largestFirst.toReversed(),
    )
  }
  if (bytesAbove(diskShare) > 0 && plan.brokers.length > 1)
    plan.block(`${reason}, and too little of it can move to other brokers`)
}
