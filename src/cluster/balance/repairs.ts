// The goals that need no measurement: replicas on lost and leaving brokers, and leaders on avoided ones. Pure.
import { BALANCE_EXCLUDE, LEAVING_FACTOR } from '../../base/config/balance-definitions.ts'
import { avoidanceOf } from '../metadata/balance-state.ts'
import type { Goal } from '../metadata/move-notes.ts'
import { storedTopicDefault } from '../metadata/topic-defaults.ts'
import type { Durations } from './durations.ts'
import type { Broker, Disk, Steps } from './layout.ts'
import { byCountWithin, type Plan, type TrackedPartition } from './plan.ts'

/** A missing copy is worth a fuller disk than any other move, if no other disk has room. */
const REPAIR_SHARE_MAX = 0.95

/** Returns for how long the replica's broker has been fenced, or its log directory offline; -1 if it is online. */
export function offlineMs(
  { image }: Plan,
  durations: Durations,
  partition: TrackedPartition,
  { id, isServing }: Broker,
): number {
  if (!isServing) return durations.holds(`down ${id}`)
  const directory = partition.directoryOn(id)
  return image.brokers.hasDirectory(id, directory) ? -1 : durations.holds(`down ${id} ${directory}`)
}

/**
 * So many fenced brokers are more likely cut off than dead, and their replicas would overwhelm the others. A broker
 * that has had itself fenced because its disk is full is neither.
 */
export function isWideOutage(plan: Plan): boolean {
  const counted = plan.brokers.filter(
    ({ id, isServing, replicaCount }) => isServing || (replicaCount > 0 && plan.image.brokers.get(id)),
  )
  const fenced = counted.filter(
    ({ id, isServing, disks }) => !isServing && avoidanceOf(plan.image, id) === null && !disks.some(isFull),
  )
  if (fenced.length * 3 <= counted.length) return false
  plan.block(
    `${fenced.length} of ${counted.length} brokers are fenced, so no replica is rebuilt: start them, or use millrace cluster remove`,
  )
  return true
}

export function isFull({ usedBytes, totalBytes }: Disk): boolean {
  return usedBytes > REPAIR_SHARE_MAX * totalBytes
}

/** The partitions with the fewest copies come first. */
export function* rebuildLost(plan: Plan, durations: Durations): Steps {
  const { image, settings } = plan
  const spared = new Set(plan.brokers.filter(({ id }) => (avoidanceOf(image, id) ?? 'slow') !== 'slow'))
  const lacking = yield* plan.heaviestFirst(({ state: { isr, replicas, leader } }) =>
    isr.length < replicas.length || leader < 0 ? 2 ** 16 / (isr.length + 1) : 0,
  )
  yield* plan.each((partition) => {
    for (const broker of partition.replicas) {
      const forMs = spared.has(broker) ? -1 : offlineMs(plan, durations, partition, broker)
      if (forMs < 0 || partition.isMoving) continue
      const what = `${broker.isServing ? 'a log directory of ' : ''}broker ${broker.id}`
      if (forMs < settings.lostMs)
        plan.notices.add(`${what} is offline, and counts as lost in ${Math.ceil((settings.lostMs - forMs) / 1000)} s`)
      else if (partition.isExcluded) plan.block(`${what} is lost, but ${BALANCE_EXCLUDE} is set`, partition)
      else replace(plan, partition, broker, 'lost', `${what} is lost`)
    }
  }, lacking)
}

export function* emptyLeaving(plan: Plan): Steps {
  for (const broker of plan.brokers.filter(({ id }) => avoidanceOf(plan.image, id) === 'leaving')) {
    const reason = `broker ${broker.id} is leaving`
    const factor = storedTopicDefault(plan.image.configs, broker.id, LEAVING_FACTOR)?.value
    yield* plan.each((partition) => {
      const { replicas, isMoving, state } = partition
      if (isMoving || !replicas.includes(broker)) return
      const count = Number(factor ?? replicas.length)
      if (count >= replicas.length)
        return replace(plan, partition, count > replicas.length ? null : broker, 'leaving', reason)
      const kept = partition.keeping(count, broker)
      if (kept.every(({ id, isServing }) => isServing && state.isr.includes(id)))
        plan.reassign(partition, kept, 'leaving', reason)
      else plan.block(`${reason}, but the replicas that stay are not in sync`, partition)
    })
  }
}

/** Without `from`, it adds a replica. */
function replace(plan: Plan, partition: TrackedPartition, from: Broker | null, goal: Goal, reason: string): void {
  const within = (share: number) => plan.targetFor(partition, from, byCountWithin(share, partition))
  const to = within(Math.min(plan.settings.diskShare, REPAIR_SHARE_MAX)) ?? within(REPAIR_SHARE_MAX)
  if (partition.state.leader < 0) plan.block(`${reason}, but there is no leader to copy from`, partition)
  else if (to !== null)
    plan.reassign(partition, from === null ? [...partition.replicas, to] : partition.replacing(from, to), goal, reason)
  else
    plan.block(
      `${reason}, but no other broker ${within(Number.POSITIVE_INFINITY) === null ? 'can take' : 'has room for'} a replica`,
      partition,
    )
}

/** The order of the replicas stays, so the `returning` brokers get back what they led. */
export function* moveAvoidedLeaders(plan: Plan, returning: ReadonlySet<Broker>): Steps {
  if (returning.size === 0 && plan.brokers.every(({ isOpen, isServing }) => isOpen === isServing)) return
  const planned = new Set(plan.moves.map(({ of }) => of))
  yield* plan.each((partition) => {
    const { standIn: leader, state, replicas, isMoving } = partition
    if (!leader?.isServing || planned.has(partition) || (leader.isOpen && leader === replicas[0])) return
    const to = state.replicas.find((id) => state.isr.includes(id) && plan.broker(id).isOpen)
    if (leader.isOpen) {
      if (to !== leader.id && to === replicas[0]!.id && returning.has(replicas[0]!) && !isMoving)
        plan.elect(partition, to, 'returned', `broker ${to} is the preferred leader`)
      return
    }
    const avoidance = avoidanceOf(plan.image, leader.id)
    if (to !== undefined) plan.elect(partition, to, 'avoided', `broker ${leader.id} is ${avoidance}`)
    else if (avoidance === 'drained')
      plan.block(`broker ${leader.id} is drained, but no other replica can lead`, partition)
  })
}
