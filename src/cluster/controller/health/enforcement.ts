// Takes from a broker what a verdict says that others do better: leaderships, and places in ISRs. Pure.
//
// Invariants: No leadership moves from a broker with a lease, except a coordinator's, which waits for its followers.
//             An ISR never loses its last healthy member, and a coordinator's never falls below its minimum.
import { isInternalTopic } from '../../../base/model/internal-topics.ts'
import type { PartitionChangeRecord } from '../../../base/wire/generated/metadata-records.ts'
import { verdictsOf } from '../../metadata/health/verdicts.ts'
import { holdsLease } from '../../metadata/leader-leases.ts'
import type { PartitionImage, TopicImage } from '../../metadata/topics.ts'
import { changePartition } from '../partition-change.ts'
import { changeEach, circumstancesOf } from '../partition-updates.ts'
import type { ControllerState } from '../state.ts'

/** Any other change of a partition heeds the verdicts too, so a pass is repeated only for what that has left. */
const PASS_INTERVAL_MS = 10_000

/** It runs at each heartbeat of the broker, once the image has its verdict and its lease. */
export function* enforce(
  state: ControllerState,
  brokerId: number,
  nowMs: number,
): Generator<readonly PartitionChangeRecord[], void> {
  const { image } = state
  const verdicts = verdictsOf(image)
  const concernsAll = verdicts.isImpaired(brokerId)
  const linkCount = verdicts.brokenLinkCountOf(brokerId)
  if (!concernsAll && linkCount === 0) return void state.passes.delete(brokerId)

  const last = state.passes.get(brokerId)
  const grounds = JSON.stringify([verdicts.byNode.get(brokerId), linkCount, image.topics.partitionCount])
  if (last?.grounds === grounds && !last.needsLease && nowMs - last.atMs < PASS_INTERVAL_MS) return
  const pass = { atMs: nowMs, grounds, needsLease: false }
  state.passes.set(brokerId, pass)

  const topics = [...image.topics.all()].filter(({ name }) => concernsAll || isInternalTopic(name))
  const change = (topic: TopicImage, partition: PartitionImage, partitionId: number) => {
    const circumstances = circumstancesOf(state, topic, partitionId)
    const others = partition.isr.filter((id) => id !== brokerId)
    const able = others.filter(circumstances.canLead)
    const isInternal = isInternalTopic(topic.name)
    // A full replica copies no records, so producers would wait for it. Those of a coordinator use its reserve.
    const leaves =
      verdicts.isFull(partition, brokerId) &&
      able.some((id) => !verdicts.isFull(partition, id)) &&
      (!isInternal || others.length >= circumstances.inSyncMin)
    if (partition.leader !== brokerId || isInternal || !holdsLease(image, brokerId))
      return changePartition(topic.topicId, partitionId, partition, leaves ? { isr: others } : {}, circumstances)

    const handicap = verdicts.handicapOf(topic.name, partition, brokerId)
    pass.needsLease ||= able.some((id) => circumstances.handicapOf(id) < handicap)
    return null
  }
  yield* changeEach(topics, ({ isr }) => isr.includes(brokerId), change)
}
