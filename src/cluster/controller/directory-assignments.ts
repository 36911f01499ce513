// Decides AssignReplicasToDirs, by which a broker reports the log directory of each replica (KIP-858). Pure.

import { damagedIdOf } from '../../base/model/directory-ids.ts'
import { ErrorCode } from '../../base/model/error-codes.ts'
import type { Uuid } from '../../base/model/uuid.ts'
import type { PartitionChangeRecord } from '../../base/wire/generated/metadata-records.ts'
import type { PartitionImage, TopicImage } from '../metadata/topics.ts'
import { validateBrokerEpoch } from './broker-epoch.ts'
import type { CommandOf, ResultOf } from './commands.ts'
import { changePartition, type RequestedChange } from './partition-change.ts'
import { circumstancesOf, isActiveBroker, onlineElection, updatePartitions } from './partition-updates.ts'
import type { ControllerState, Outcome } from './state.ts'

export function assignDirectories(
  state: ControllerState,
  { brokerId, brokerEpoch, directories }: CommandOf<'assign-directories'>,
): Outcome<ResultOf<'assign-directories'>> {
  const error = validateBrokerEpoch(state, brokerId, brokerEpoch)
  if (error !== null) return { records: [], result: { error } }
  const { brokers, topics } = state.image
  const records: PartitionChangeRecord[] = []
  /** The partitions in a failed directory, by topic. */
  const lost = new Map<TopicImage, Set<number>>()
  const assign = (topic: TopicImage | undefined, partitionId: number, directory: Uuid): ErrorCode => {
    if (topic === undefined) return ErrorCode.UnknownTopicId
    const partition = topic.partitions[partitionId]
    if (partition === undefined) return ErrorCode.UnknownTopicOrPartition
    if (!partition.replicas.includes(brokerId)) return ErrorCode.NotLeaderOrFollower
    // A replica that leaves a lost directory begins empty, so it is no longer eligible to lead. A repaired one is.
    const before = partition.directories[partition.replicas.indexOf(brokerId)]
    const isRepaired = before !== directory && before === damagedIdOf(directory)
    const isEmpty = !isRepaired && !brokers.hasDirectory(brokerId, before) && brokers.hasDirectory(brokerId, directory)
    // Only now does the controller know that a partial copy has more records than this replica.
    const hasPartialCopy = isEmpty && partition.addingReplicas.length > 0
    const change: RequestedChange = {
      placed: { brokerId, directory },
      ...(isEmpty && { uncleanBroker: brokerId, emptiedBroker: brokerId }),
      ...((hasPartialCopy || isRepaired) && { election: onlineElection(state, topic) }),
    }
    const circumstances = circumstancesOf(state, topic, partitionId)
    // The image still has the mark that this change removes.
    const canLead = (id: number) =>
      isRepaired && id === brokerId ? isActiveBroker(state, id) : circumstances.canLead(id)
    const isDamaged = (id: number) => !(isRepaired && id === brokerId) && circumstances.isDamaged(id)
    const record = changePartition(topic.topicId, partitionId, partition, change, {
      ...circumstances,
      canLead,
      isDamaged,
    })
    if (record !== null) records.push(record)
    if (!brokers.hasDirectory(brokerId, directory)) {
      lost.set(topic, (lost.get(topic) ?? new Set()).add(partitionId))
    }
    return ErrorCode.None
  }
  const responses = directories.map(({ id, topics: inDirectory }) => ({
    id,
    topics: inDirectory.map(({ topicId, partitions }) => ({
      topicId,
      partitions: partitions.map(({ partitionIndex }) => ({
        partitionIndex,
        errorCode: assign(topics.byId(topicId), partitionIndex, id),
      })),
    })),
  }))
  const isLost = (_: PartitionImage, topic: TopicImage, partitionId: number) =>
    lost.get(topic)?.has(partitionId) === true
  if (lost.size > 0) for (const part of updatePartitions(state, { leaving: brokerId }, isLost)) records.push(...part)
  return { records, result: { error: null, directories: responses } }
}
