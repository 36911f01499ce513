// Updates every partition that a broker's coming or going concerns. Pure.
import { RESOURCE_BROKER } from '../metadata/configs.ts'
import type { PartitionImage, TopicImage } from '../metadata/topics.ts'
import { NO_BROKER } from '../model/ids.ts'
import { sameChange } from '../wire/alike-records.ts'
import type { PartitionChangeRecord } from '../wire/generated/metadata-records.ts'
import { DirectoryChoice } from './directory-choice.ts'
import { IN_SYNC_MIN, isElrEnabled } from './eligible-replicas.ts'
import { type Circumstances, changePartition, type Election, type Wish } from './partition-change.ts'
import { type ControllerState, PART_RECORDS, PAUSE } from './state.ts'

/** A walk pauses after so many partitions. */
const LOOKED_AT_A_TURN = 10_000

/** The records that make it so are on their way: the image does not show it yet. */
export interface BrokerMove {
  /** It leaves every ISR, and leads no more. */
  readonly leaving?: number
  /** It may lead again. */
  readonly returning?: number
  /** Of these topics the one that leaves may lack records that it acknowledged: it is not eligible to lead them either. */
  lacksRecords?(topic: TopicImage): boolean
}

export function isLeaderless({ leader }: PartitionImage): boolean {
  return leader === NO_BROKER
}

type Choice = (partition: PartitionImage, topic: TopicImage, partitionId: number) => boolean

/** `concerns` chooses the partitions. In parts: each partition is right by itself. */
export function* updatePartitions(
  state: ControllerState,
  move: BrokerMove,
  concerns: Choice,
): Generator<readonly PartitionChangeRecord[], void> {
  const { leaving, returning } = move
  const isActive = (id: number) => id !== leaving && (id === returning || isActiveBroker(state, id))
  let part: PartitionChangeRecord[] = []
  let lookedAt = 0
  for (const topic of state.image.topics.all()) {
    const isUnclean = leaving !== undefined && move.lacksRecords?.(topic) === true
    const update = alike((partition) => {
      const wish: Wish = {
        isr: partition.isr.filter((id) => id !== leaving),
        election: onlineElection(state, topic),
        ...(isUnclean && { uncleanBroker: leaving }),
      }
      return changePartition(topic.topicId, 0, partition, wish, circumstancesOf(state, topic, partition, isActive))
    })
    const { partitions } = topic
    for (let partitionId = 0; partitionId < partitions.length; partitionId++) {
      if (++lookedAt % LOOKED_AT_A_TURN === 0) yield PAUSE
      const partition = partitions[partitionId]!
      const record = concerns(partition, topic, partitionId) ? update(partition, partitionId) : null
      if (record !== null) part.push(record)
      if (part.length < PART_RECORDS) continue
      yield part
      part = []
    }
  }
  yield part
}

/** A topic's partitions that are in one state change alike: `change` is asked once for all of them. */
export function alike(
  change: (partition: PartitionImage) => PartitionChangeRecord | null,
): (partition: PartitionImage, partitionId: number) => PartitionChangeRecord | null {
  const changes = new Map<PartitionImage, PartitionChangeRecord | null>()
  return (partition, partitionId) => {
    let record = changes.get(partition)
    if (record === undefined) {
      record = change(partition)
      changes.set(partition, record)
    }
    return record === null ? null : sameChange(record, partitionId)
  }
}

/** Whether the broker may lead, and join an ISR. */
export function isActiveBroker({ image }: ControllerState, brokerId: number): boolean {
  const broker = image.brokers.get(brokerId)
  return broker !== undefined && !broker.fenced && !broker.inControlledShutdown
}

export function circumstancesOf(
  state: ControllerState,
  topic: TopicImage,
  partition: PartitionImage,
  isActive = (brokerId: number) => isActiveBroker(state, brokerId),
  directories = new DirectoryChoice(state),
): Circumstances {
  const { brokers } = state.image
  return {
    isElrEnabled: isElrEnabled(state),
    inSyncMin: inSyncMinOf(state, topic),
    canLead: (id) => isActive(id) && brokers.hasDirectory(id, partition.directories[partition.replicas.indexOf(id)]),
    directoryFor: (id) => directories.next(id),
  }
}

/** How a partition of this topic gets a leader when the last one is gone. */
export function onlineElection(state: ControllerState, topic: TopicImage): Election {
  const isUnclean = effectiveConfig(state, topic, 'unclean.leader.election.enable')
  const isDefault = state.settings.cluster?.isUncleanElectionDefault ?? false
  return (isUnclean === undefined ? isDefault : isUnclean.trim().toLowerCase() === 'true') ? 'unclean' : 'online'
}

/** No partition can ask for more replicas in sync than the topic has. */
function inSyncMinOf(state: ControllerState, topic: TopicImage): number {
  const config = effectiveConfig(state, topic, IN_SYNC_MIN)
  const inSyncMin = config === undefined ? (state.settings.cluster?.inSyncMinDefault ?? 1) : Number(config)
  return Math.min(inSyncMin, topic.partitions[0]!.replicas.length)
}

/** As the metadata has it, of the topic, of this controller's node, or of all nodes. */
function effectiveConfig({ image, settings }: ControllerState, topic: TopicImage, name: string): string | undefined {
  const { configs } = image
  return (
    configs.ofTopic(topic.name)?.get(name) ??
    configs.of(RESOURCE_BROKER, `${settings.cluster?.nodeId}`)?.get(name) ??
    configs.of(RESOURCE_BROKER, '')?.get(name)
  )
}
