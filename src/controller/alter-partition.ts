// AlterPartition: a leader says who is in sync now. Pure.
//
// The answer NOT_CONTROLLER means that the leader knows more than this controller, which must have lost its office. Only
// INELIGIBLE_REPLICA proves to the leader that an earlier try of the same change was not carried out either.
import type { PartitionImage, TopicImage } from '../metadata/topics.ts'
import { ErrorCode } from '../model/error-codes.ts'
import type { AnsweredPartition, AnsweredTopic, AskedPartition } from '../wire/generated/56-alter-partition.ts'
import type { PartitionChangeRecord } from '../wire/generated/metadata-records.ts'
import { brokerEpochRefusal } from './broker-epoch.ts'
import type { CommandOf, ResultOf } from './commands.ts'
import { changePartition, RECOVERED, RECOVERING } from './partition-change.ts'
import { circumstancesOf, onlineElection } from './partition-updates.ts'
import type { ControllerState, Outcome } from './state.ts'

/** In a BrokerState: the leader does not know it. */
const ANY_EPOCH = -1

export function alterPartition(
  state: ControllerState,
  { brokerId, brokerEpoch, topics }: CommandOf<'alter-partition'>,
): Outcome<ResultOf<'alter-partition'>> {
  const refusal = brokerEpochRefusal(state, brokerId, brokerEpoch)
  if (refusal !== null) return { records: [], answer: { refusal } }
  const answered: AnsweredTopic[] = []
  function* changes(): Generator<readonly PartitionChangeRecord[], void> {
    for (const { topicId, partitions } of topics) {
      const records: PartitionChangeRecord[] = []
      const topic = state.image.topics.byId(topicId)
      const alterOne = (asked: AskedPartition) =>
        topic === undefined ? refused(asked, ErrorCode.UnknownTopicId) : alter(state, brokerId, topic, asked, records)
      answered.push({ topicId, partitions: partitions.map(alterOne) })
      yield records
    }
  }
  return { records: changes(), answer: { refusal: null, topics: answered } }
}

function alter(
  state: ControllerState,
  brokerId: number,
  topic: TopicImage,
  asked: AskedPartition,
  records: PartitionChangeRecord[],
): AnsweredPartition {
  const before = topic.partitions[asked.partitionIndex]
  if (before === undefined) return refused(asked, ErrorCode.UnknownTopicOrPartition)
  const error = errorOf(state, brokerId, before, asked)
  if (error !== null) return refused(asked, error)
  const record = changePartition(
    topic.topicId,
    asked.partitionIndex,
    before,
    {
      isr: asked.newIsrWithEpochs.map((member) => member.brokerId),
      leaderRecoveryState: asked.leaderRecoveryState,
      election: onlineElection(state, topic),
    },
    circumstancesOf(state, topic, before),
  )
  if (record !== null) records.push(record)
  const isElected = record !== null && record.leader >= 0
  // The change ended a reassignment that takes the leadership away.
  if (record !== null && record.leader > -2 && record.leader !== brokerId) {
    return refused(asked, ErrorCode.NewLeaderElected)
  }
  return {
    partitionIndex: asked.partitionIndex,
    errorCode: ErrorCode.None,
    leaderId: before.leader,
    leaderEpoch: before.leaderEpoch + (isElected ? 1 : 0),
    isr: [...(record?.isr ?? before.isr)],
    leaderRecoveryState: asked.leaderRecoveryState,
    partitionEpoch: before.partitionEpoch + (record === null ? 0 : 1),
  }
}

/** Epochs first: a leader of the past may ask for anything. */
function errorOf(
  state: ControllerState,
  brokerId: number,
  before: PartitionImage,
  { leaderEpoch, partitionEpoch, newIsrWithEpochs, leaderRecoveryState }: AskedPartition,
): ErrorCode | null {
  if (leaderEpoch > before.leaderEpoch || partitionEpoch > before.partitionEpoch) return ErrorCode.NotController
  if (leaderEpoch < before.leaderEpoch) return ErrorCode.FencedLeaderEpoch
  if (brokerId !== before.leader) return ErrorCode.InvalidRequest
  if (partitionEpoch < before.partitionEpoch) return ErrorCode.InvalidUpdateVersion
  const isr = newIsrWithEpochs.map((member) => member.brokerId)
  if (new Set(isr).size !== isr.length || !isr.every((id) => before.replicas.includes(id))) {
    return ErrorCode.InvalidRequest
  }
  if (!isr.includes(brokerId)) return ErrorCode.InvalidRequest
  if (leaderRecoveryState !== RECOVERED && leaderRecoveryState !== RECOVERING) return ErrorCode.InvalidRequest
  // A leader that recovers from an unclean election has nobody beside it until it has.
  if (leaderRecoveryState === RECOVERING && (isr.length > 1 || before.leaderRecoveryState === RECOVERED)) {
    return ErrorCode.InvalidRequest
  }
  const isEligible = newIsrWithEpochs.every((member) => {
    const broker = state.image.brokers.get(member.brokerId)
    if (broker === undefined || broker.fenced || broker.inControlledShutdown) return false
    return member.brokerEpoch === ANY_EPOCH || member.brokerEpoch === broker.epoch
  })
  return isEligible ? null : ErrorCode.IneligibleReplica
}

function refused({ partitionIndex }: AskedPartition, errorCode: ErrorCode): AnsweredPartition {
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
