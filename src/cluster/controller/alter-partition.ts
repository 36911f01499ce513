// Decides AlterPartition, by which a leader changes its ISR (KIP-497), or hands over to a member of it. Pure.
//
// NOT_CONTROLLER means that the leader knows a later epoch than this controller, which is therefore no longer active.
// Only INELIGIBLE_REPLICA proves to the leader that an earlier attempt at the same change was not applied either.

import { ErrorCode } from '../../base/model/error-codes.ts'
import { NO_EPOCH } from '../../base/model/ids.ts'
import { RECOVERED, RECOVERING } from '../../base/model/protocol-values.ts'
import type {
  RequestPartition,
  ResponsePartition,
  ResponseTopic,
} from '../../base/wire/generated/56-alter-partition.ts'
import type { PartitionChangeRecord } from '../../base/wire/generated/metadata-records.ts'
import { verdictsOf } from '../metadata/health/verdicts.ts'
import type { PartitionImage, TopicImage } from '../metadata/topics.ts'
import { validateBrokerEpoch } from './broker-epoch.ts'
import type { CommandOf, ResultOf } from './commands.ts'
import { changePartition } from './partition-change.ts'
import { circumstancesOf, onlineElection } from './partition-updates.ts'
import type { ControllerState, Outcome } from './state.ts'

export function alterPartition(
  state: ControllerState,
  { brokerId, brokerEpoch, topics }: CommandOf<'alter-partition'>,
): Outcome<ResultOf<'alter-partition'>> {
  const error = validateBrokerEpoch(state, brokerId, brokerEpoch)
  if (error !== null) return { records: [], result: { error } }
  const responses: ResponseTopic[] = []
  function* changes(): Generator<readonly PartitionChangeRecord[], void> {
    for (const { topicId, partitions } of topics) {
      const records: PartitionChangeRecord[] = []
      const topic = state.image.topics.byId(topicId)
      const alterOne = (request: RequestPartition) =>
        topic === undefined
          ? rejected(request, ErrorCode.UnknownTopicId)
          : alter(state, brokerId, topic, request, records)
      responses.push({ topicId, partitions: partitions.map(alterOne) })
      yield records
    }
  }
  return { records: changes(), result: { error: null, topics: responses } }
}

function alter(
  state: ControllerState,
  brokerId: number,
  topic: TopicImage,
  request: RequestPartition,
  records: PartitionChangeRecord[],
): ResponsePartition {
  const before = topic.partitions[request.partitionIndex]
  if (before === undefined) return rejected(request, ErrorCode.UnknownTopicOrPartition)
  const error = errorOf(state, brokerId, before, request)
  if (error !== null) return rejected(request, error)
  const { successor } = request
  const record = changePartition(
    topic.topicId,
    request.partitionIndex,
    before,
    {
      isr: request.newIsrWithEpochs.map((member) => member.brokerId),
      leaderRecoveryState: request.leaderRecoveryState,
      election: onlineElection(state, topic),
      ...(successor !== undefined && { successor }),
    },
    circumstancesOf(state, topic, request.partitionIndex),
  )
  if (successor !== undefined && record?.leader !== successor) return rejected(request, ErrorCode.IneligibleReplica)
  if (record !== null) records.push(record)
  const isElected = record !== null && record.leader >= 0
  // The change is a handover, or has completed a reassignment that moves the leadership to another broker.
  if (record !== null && record.leader > -2 && record.leader !== brokerId) {
    return rejected(request, ErrorCode.NewLeaderElected)
  }
  return {
    partitionIndex: request.partitionIndex,
    errorCode: ErrorCode.None,
    leaderId: before.leader,
    leaderEpoch: before.leaderEpoch + (isElected ? 1 : 0),
    isr: [...(record?.isr ?? before.isr)],
    leaderRecoveryState: request.leaderRecoveryState,
    partitionEpoch: before.partitionEpoch + (record === null ? 0 : 1),
  }
}

/** The epochs are checked first, since a stale leader may request anything. */
function errorOf(
  state: ControllerState,
  brokerId: number,
  before: PartitionImage,
  { leaderEpoch, partitionEpoch, newIsrWithEpochs, leaderRecoveryState, successor }: RequestPartition,
): ErrorCode | null {
  if (leaderEpoch > before.leaderEpoch || partitionEpoch > before.partitionEpoch) return ErrorCode.NotController
  if (leaderEpoch < before.leaderEpoch) return ErrorCode.FencedLeaderEpoch
  if (brokerId !== before.leader) return ErrorCode.InvalidRequest
  if (partitionEpoch < before.partitionEpoch) return ErrorCode.InvalidUpdateVersion
  const isr = newIsrWithEpochs.map((member) => member.brokerId)
  if (new Set(isr).size !== isr.length || !isr.every((id) => before.replicas.includes(id))) {
    return ErrorCode.InvalidRequest
  }
  if (!isr.includes(successor ?? brokerId)) return ErrorCode.InvalidRequest
  if (leaderRecoveryState !== RECOVERED && leaderRecoveryState !== RECOVERING) return ErrorCode.InvalidRequest
  // A leader that recovers from an unclean election is alone in the ISR until it has recovered (KIP-704).
  if (leaderRecoveryState === RECOVERING && (isr.length > 1 || before.leaderRecoveryState === RECOVERED)) {
    return ErrorCode.InvalidRequest
  }
  const isEligible = newIsrWithEpochs.every((member) => {
    const broker = state.image.brokers.get(member.brokerId)
    if (broker === undefined || broker.fenced || broker.inControlledShutdown) return false
    if (!before.isr.includes(broker.id) && verdictsOf(state.image).isFull(before, broker.id)) return false
    // The leader sends no broker epoch for a replica if it does not know the real one.
    return member.brokerEpoch === NO_EPOCH || member.brokerEpoch === broker.epoch
  })
  return isEligible ? null : ErrorCode.IneligibleReplica
}

function rejected({ partitionIndex }: RequestPartition, errorCode: ErrorCode): ResponsePartition {
  return {
    partitionIndex,
    errorCode,
    leaderId: 0,
    leaderEpoch: 0,
    isr: [],
    leaderRecoveryState: 0,
    partitionEpoch: 0,
  }
}
