// Gives a topic the replicas that it lacks because the cluster had too few brokers when it was created. So the default
// replication factor does not depend on which brokers had started by then. Pure.

import { isListedAsInternal } from '../../../base/model/internal-topics.ts'
import type { MetadataRecord } from '../../../base/wire/generated/metadata-records.ts'
import type { BrokerImage } from '../../metadata/brokers.ts'
import type { PartitionImage, TopicImage } from '../../metadata/topics.ts'
import { usableBrokers } from '../assignment.ts'
import { minIsrFallbackRecords } from '../configs/min-isr-fallback.ts'
import { DirectoryChoice } from '../directory-choice.ts'
import { changePartition } from '../partition-change.ts'
import { circumstancesOf } from '../partition-updates.ts'
import { reassignment } from '../reassignments.ts'
import { type ControllerState, PAUSE } from '../state.ts'
import { SHORT_TOPIC } from './short-topics.ts'

/**
 * Starts the reassignments that are possible now. It runs at heartbeats, and looks at the topics only while a
 * registered broker could get a replica.
 */
export function* addMissingReplicas(state: ControllerState): Generator<readonly MetadataRecord[], void> {
  const { image, missingReplicas } = state
  if (!missingReplicas.mayBeDue) return
  missingReplicas.mayBeDue = false
  const keys = SHORT_TOPIC.keys(image)
  if (keys.length === 0) return

  yield PAUSE
  const serving = usableBrokers(state).filter(({ fenced }) => !fenced)
  const directories = new DirectoryChoice(state)
  for (const [position, key] of keys.entries()) {
    const topic = image.topics.byId(key.topicId)
    // An operator who sets a default afterwards has chosen for these topics too, except for the internal ones.
    const chosen = topic && isListedAsInternal(topic.name) ? null : state.settings.replicationFactorDefault
    const wanted = Math.min(SHORT_TOPIC.get(image, key) ?? 0, chosen ?? Infinity)
    const records: MetadataRecord[] = []
    const factor = topic === undefined ? wanted : extend(state, topic, wanted, serving, position, directories, records)
    if (factor >= wanted) records.push(SHORT_TOPIC.record(key, null))
    else if (factor < image.brokers.count) missingReplicas.mayBeDue = true
    yield records
  }
}

/** Adds the records for one topic, and returns the least replication factor that its partitions will then have. */
function extend(
  state: ControllerState,
  topic: TopicImage,
  wanted: number,
  serving: readonly BrokerImage[],
  position: number,
  directories: DirectoryChoice,
  records: MetadataRecord[],
): number {
  let before = Infinity
  let after = Infinity
  for (const [partitionId, partition] of topic.partitions.entries()) {
    const { replicas, removingReplicas, leader } = partition
    const added =
      leader < 0 || removingReplicas.length > 0
        ? []
        : chooseBrokers(state, partition, wanted - replicas.length, serving, position + partitionId)
    before = Math.min(before, replicas.length - removingReplicas.length)
    after = Math.min(after, replicas.length - removingReplicas.length + added.length)
    if (added.length === 0) continue
    const change = reassignment(partition, [...replicas, ...added])
    const circumstances = circumstancesOf(state, topic, partitionId, undefined, directories)
    records.push(changePartition(topic.topicId, partitionId, partition, change, circumstances)!)
  }
  records.push(...minIsrFallbackRecords(state, topic.name, before, after))
  return after
}

/** Prefers racks that have no replica yet. Otherwise the choice rotates with `position`. */
function chooseBrokers(
  { image }: ControllerState,
  { replicas }: PartitionImage,
  count: number,
  serving: readonly BrokerImage[],
  position: number,
): number[] {
  const chosen: number[] = []
  while (chosen.length < count) {
    const taken = [...replicas, ...chosen]
    const free = serving.filter(({ id }) => !taken.includes(id))
    if (free.length === 0) break
    const inNewRacks = free.filter(({ rack }) => !taken.some((id) => image.brokers.get(id)?.rack === rack))
    const best = inNewRacks.length > 0 ? inNewRacks : free
    chosen.push(best[position % best.length]!.id)
  }
  return chosen
}
