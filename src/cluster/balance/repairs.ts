// The two goals that take replicas off brokers that are gone or going. Pure. The `Planner` runs them before any other
// goal that copies replicas.
//
//   - `lost` rebuilds a replica whose broker or log directory has been offline for `millrace.balance.lost.ms`. Such a
//     move is called a repair.
//   - `leaving` empties a broker that an operator is removing from the cluster.
//
// Both choose their targets by rack, replica count and disk space, and not by traffic. So they need no history of the
// load, and the goal for traffic corrects the result later if it has to.
import { BALANCE_EXCLUDE, LEAVING_FACTOR } from '../../base/config/balance-definitions.ts'
import { avoidanceOf } from '../metadata/balance-state.ts'
import type { Goal } from '../metadata/move-notes.ts'
import { storedTopicDefault } from '../metadata/topic-defaults.ts'
import { conditions, type Durations } from './durations.ts'
import type { Broker, Disk } from './layout.ts'
import { type Plan, rankByReplicaCount, type TrackedPartition } from './plan.ts'
import type { Steps } from './steps.ts'

/**
 * If no disk has room within `millrace.balance.disk.percent`, these goals may fill one to this share, because a missing
 * replica is worse than a crowded disk. The share was chosen, not measured. The rest is room for the logs to grow.
 */
const REPAIR_SHARE_MAX = 0.95

/** `heaviestFirst` drops weights below 1. This one is divided by the size of an ISR, and stays above that. */
const EMPTY_ISR_WEIGHT = 2 ** 16

/**
 * Returns for how long the replica on `broker` has been offline, because the broker does not serve or its log directory
 * has failed. Returns -1 if it is online. The call also keeps that duration running for the next round.
 */
export function observeOfflineMs(
  { image }: Plan,
  durations: Durations,
  partition: TrackedPartition,
  broker: Broker,
): number {
  if (!broker.isServing) return durations.observe(conditions.brokerDown(broker.id))

  const directory = partition.directoryOn(broker.id)
  if (image.brokers.hasDirectory(broker.id, directory)) return -1
  return durations.observe(`down ${broker.id} ${directory}`)
}

/**
 * Returns whether more than a third of the brokers are fenced, and if so adds an obstacle. So many brokers are more
 * likely cut off than dead, and copies of all their replicas would overwhelm the others. The fraction was chosen, not
 * measured. It lets a cluster that spans three equal racks rebuild the loss of one.
 */
export function detectWideOutage(plan: Plan): boolean {
  const { image } = plan

  // A broker that is down counts only while it is registered and has replicas.
  const members = plan.brokers.filter(
    ({ id, isServing, replicaCount }) => isServing || (replicaCount > 0 && image.brokers.get(id) !== undefined),
  )
  // The absence of a drained or leaving broker is explained, and so is that of one that is fenced for its full disk.
  const fenced = members.filter(
    ({ id, isServing, disks }) => !isServing && avoidanceOf(image, id) === null && !disks.some(isDiskFull),
  )
  // One broker of two is fenced in every restart.
  if (fenced.length <= 1 || fenced.length * 3 <= members.length) return false

  plan.addObstacle(
    `${fenced.length} of ${members.length} brokers are fenced, so no replica is rebuilt: start them, or use millrace cluster remove`,
  )
  return true
}

/** Returns whether the disk is too full even for a repair. */
export function isDiskFull({ usedBytes, totalBytes }: Disk): boolean {
  return usedBytes > REPAIR_SHARE_MAX * totalBytes
}

/** Plans the repairs. The partitions with the smallest ISR come first, because they are closest to losing data. */
export function* rebuildLost(plan: Plan, durations: Durations): Steps {
  const { image, settings } = plan

  // A drained broker is down for maintenance and expected back. A leaving one is handled by `emptyLeaving`.
  const neverLost = new Set(
    plan.brokers.filter(({ id }) => {
      const avoidance = avoidanceOf(image, id)
      return avoidance !== null && avoidance !== 'slow'
    }),
  )

  const smallestIsrFirst = yield* plan.heaviestFirst(({ state }) => {
    const lacksReplica = state.isr.length < state.replicas.length || state.leader < 0
    return lacksReplica ? EMPTY_ISR_WEIGHT / (state.isr.length + 1) : 0
  })

  // A broker that is down has the same wait for all its replicas, so only the first of them has to announce it.
  const notYetLost = new Set<Broker>()

  yield* plan.forEachPartition((partition) => {
    for (const broker of partition.replicas) {
      if (neverLost.has(broker) || notYetLost.has(broker)) continue
      // The duration is observed for a moving partition too, so that it keeps running.
      const offlineMs = observeOfflineMs(plan, durations, partition, broker)
      if (offlineMs < 0 || partition.isMoving) continue

      const subject = broker.isServing ? `a log directory of broker ${broker.id}` : `broker ${broker.id}`
      if (offlineMs < settings.lostMs) {
        plan.planAgainIn(settings.lostMs - offlineMs)
        const remainingSeconds = Math.ceil((settings.lostMs - offlineMs) / 1000)
        plan.notices.add(`${subject} is offline, and counts as lost in ${remainingSeconds} s`)
        if (!broker.isServing) notYetLost.add(broker)
      } else if (partition.isExcluded) {
        plan.addObstacle(`${subject} is lost, but ${BALANCE_EXCLUDE} is set`, partition)
      } else {
        planNewReplica(plan, partition, broker, 'lost', `${subject} is lost`)
      }
    }
  }, smallestIsrFirst)
}

/** Plans a move for each replica of a leaving broker. The operator may have asked for a new replication factor too. */
export function* emptyLeaving(plan: Plan): Steps {
  const leavingBrokers = plan.brokers.filter(({ id }) => avoidanceOf(plan.image, id) === 'leaving')

  for (const broker of leavingBrokers) {
    const reason = `broker ${broker.id} is leaving`
    const requestedFactor = storedTopicDefault(plan.image.configs, broker.id, LEAVING_FACTOR)?.value

    yield* plan.forEachPartition((partition) => {
      const { replicas, isMoving, state } = partition
      const awaitsBroker = state.leader < 0 && !broker.isServing && state.replicas.includes(broker.id)
      if (awaitsBroker) plan.notices.add(offlineAdvice(broker.id))
      if (isMoving || !replicas.includes(broker)) return

      const replicationFactor = Number(requestedFactor ?? replicas.length)
      if (replicationFactor > replicas.length) {
        // A move adds only one replica, so the partition grows first, and a later round replaces the leaving replica.
        planNewReplica(plan, partition, null, 'leaving', reason)
      } else if (replicationFactor === replicas.length) {
        planNewReplica(plan, partition, broker, 'leaving', reason)
      } else {
        planFewerReplicas(plan, partition, broker, replicationFactor, reason)
      }
    })
  }
}

function offlineAdvice(id: number): string {
  return (
    `the removal of node ${id} waits for offline partitions: start a node that has their records, or give those up ` +
    `with millrace cluster remove ${id} --accept-loss`
  )
}

/**
 * Plans a replica that replaces the one on `source`, or an additional one if that is null. Failing that, it says why.
 */
function planNewReplica(
  plan: Plan,
  partition: TrackedPartition,
  source: Broker | null,
  goal: Goal,
  reason: string,
): void {
  if (partition.state.leader < 0) {
    plan.addObstacle(`${reason}, but there is no leader to copy from`, partition)
    return
  }

  const targetWithin = (usedShareMax: number) =>
    plan.targetFor(partition, source, rankByReplicaCount(usedShareMax, partition))
  const target = targetWithin(Math.min(plan.settings.diskShare, REPAIR_SHARE_MAX)) ?? targetWithin(REPAIR_SHARE_MAX)
  if (target === null) {
    const lacksOnlyRoom = targetWithin(Number.POSITIVE_INFINITY) !== null
    const shortage = lacksOnlyRoom ? 'has room for' : 'can take'
    plan.addObstacle(`${reason}, but no other broker ${shortage} a replica`, partition)
    return
  }

  const replicas = source === null ? [...partition.replicas, target] : partition.replacing(source, target)
  plan.reassign(partition, replicas, goal, reason)
}

/** Nothing is copied here, so the replicas that are kept must be in sync already. */
function planFewerReplicas(
  plan: Plan,
  partition: TrackedPartition,
  source: Broker,
  count: number,
  reason: string,
): void {
  const kept = partition.keeping(count, source)
  const lagging = kept.filter(({ id, isServing }) => !isServing || !partition.state.isr.includes(id))
  if (lagging.length === 0) {
    plan.reassign(partition, kept, 'leaving', reason)
  } else if (lagging.some(({ id }) => avoidanceOf(plan.image, id) === 'leaving')) {
    // Two dead brokers would wait for each other. So one is replaced, and the other lowers the replication factor.
    planNewReplica(plan, partition, source, 'leaving', reason)
  } else {
    plan.addObstacle(`${reason}, but the replicas that stay are not in sync`, partition)
  }
}
