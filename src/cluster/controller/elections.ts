// Holds the leader elections that no broker's failure causes: for ElectLeaders (KIP-460), for
// `auto.leader.rebalance.enable`, and for leaderless partitions whose topics allow an unclean election. Pure.

import { ErrorCode } from '../../base/model/error-codes.ts'
import { NO_BROKER } from '../../base/model/ids.ts'
import type { PartitionChangeRecord } from '../../base/wire/generated/metadata-records.ts'
import { holdsLease } from '../metadata/leader-leases.ts'
import type { PartitionImage, TopicImage } from '../metadata/topics.ts'
import type { ApiError, CommandOf, ResultOf } from './commands.ts'
import { changePartition, type Election } from './partition-change.ts'
import { alike, circumstancesOf, isLeaderless, onlineElection } from './partition-updates.ts'
import type { ControllerState, Outcome } from './state.ts'
import { quotable } from './topic-names.ts'

/** At most this many partitions change in one step. The others follow in the next. */
const ELECTIONS_MAX = 1000

export function electLeaders(
  state: ControllerState,
  { election, partitions }: CommandOf<'elect-leaders'>,
): Outcome<ResultOf<'elect-leaders'>> {
  const result: ResultOf<'elect-leaders'>[number][] = []
  const all = () =>
    Array.from(state.image.topics.all(), ({ name, partitions }) => ({
      topic: name,
      partitions: [...partitions.keys()],
    }))
  function* changes(): Generator<readonly PartitionChangeRecord[], void> {
    for (const { topic, partitions: ids } of partitions ?? all()) {
      const records: PartitionChangeRecord[] = []
      const results = electIn(state, topic, ids, election, records)
      // A request for all partitions reports only those that needed an election.
      result.push({ topic, partitions: partitions === null ? results.filter(isNeeded) : results })
      yield records
    }
  }
  return { records: changes(), result }
}

const notNeeded: ApiError = {
  code: ErrorCode.ElectionNotNeeded,
  message: 'Leader election not needed for topic partition.',
}

function isNeeded({ error }: { readonly error: ApiError | null }): boolean {
  return error !== notNeeded
}

function electIn(
  state: ControllerState,
  name: string,
  ids: readonly number[],
  election: Election,
  records: PartitionChangeRecord[],
): { readonly partition: number; readonly error: ApiError | null }[] {
  const missing = (message: string): ApiError => ({ code: ErrorCode.UnknownTopicOrPartition, message })
  const topic = state.image.topics.byName(name)
  if (topic === undefined) {
    return ids.map((partition) => ({ partition, error: missing(`No such topic as ${quotable(name)}`) }))
  }
  const elect = alike((_, partitionId) => elected(state, topic, partitionId, election))
  return ids.map((id) => {
    const partition = topic.partitions[id]
    if (partition === undefined) return { partition: id, error: missing(`No such partition as ${name}-${id}`) }
    const result = electOne(state, partition, election, () => elect(partition, id))
    if ('type' in result) records.push(result)
    return { partition: id, error: 'type' in result ? null : result }
  })
}

function electOne(
  state: ControllerState,
  partition: PartitionImage,
  election: Election,
  elect: () => PartitionChangeRecord | null,
): PartitionChangeRecord | ApiError {
  const { leader, replicas, directories } = partition
  const isLed = state.image.brokers.serves(leader, directories[replicas.indexOf(leader)])
  if (isLed && (election === 'unclean' || leader === replicas[0])) return notNeeded
  const record = elect()
  // On a lone node the partition keeps its leader, whose log directory may come back with the next start.
  const isLone = (state.settings.cluster ?? null) === null
  if (record === null || (isLone && record.leader === NO_BROKER)) {
    return election === 'preferred'
      ? { code: ErrorCode.PreferredLeaderNotAvailable, message: 'The preferred leader was not available.' }
      : { code: ErrorCode.EligibleLeadersNotAvailable, message: 'Eligible topic partition leaders are not available.' }
  }
  return record
}

/** Elects the preferred leaders, where they are in the ISR. */
export function balanceLeaders(state: ControllerState): PartitionChangeRecord[] {
  const { image, hints } = state
  const isLeftToBalancer = (leader: number) => hints.returnsLeaders && holdsLease(image, leader)
  const unreached = new Set(state.sessions.brokenLinks(image).map(({ to }) => to))
  const isUnready = (id: number) => hints.recovering.includes(id) || unreached.has(id)
  return electWhere(
    state,
    'preferred',
    ({ leader, replicas }) => leader !== replicas[0] && !isUnready(replicas[0]!) && !isLeftToBalancer(leader),
  )
}

export function electUncleanLeaders(state: ControllerState): PartitionChangeRecord[] {
  return electWhere(state, 'unclean', isLeaderless)
}

/** A full step may have left partitions for the next one. */
export function isFull(records: readonly PartitionChangeRecord[]): boolean {
  return records.length === ELECTIONS_MAX
}

function electWhere(
  state: ControllerState,
  election: Election,
  concerns: (partition: PartitionImage) => boolean,
): PartitionChangeRecord[] {
  const records: PartitionChangeRecord[] = []
  for (const topic of state.image.topics.all()) {
    if (election === 'unclean' && onlineElection(state, topic) !== 'unclean') continue
    const elect = alike((_, partitionId) => elected(state, topic, partitionId, election))
    for (const [partitionId, partition] of topic.partitions.entries()) {
      const record = concerns(partition) ? elect(partition, partitionId) : null
      if (record !== null) records.push(record)
      if (isFull(records)) return records
    }
  }
  return records
}

function elected(
  state: ControllerState,
  topic: TopicImage,
  partitionId: number,
  election: Election,
): PartitionChangeRecord | null {
  const circumstances = circumstancesOf(state, topic, partitionId)
  return changePartition(topic.topicId, partitionId, topic.partitions[partitionId]!, { election }, circumstances)
}
