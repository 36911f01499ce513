// Assigns replicas to new partitions, for CreateTopics and CreatePartitions. It validates a manual assignment, and
// otherwise places the replicas. Pure.

import { ErrorCode } from '../../base/model/error-codes.ts'
import { NO_BROKER } from '../../base/model/ids.ts'
import type { Uuid } from '../../base/model/uuid.ts'
import type { PartitionRecord } from '../../base/wire/generated/metadata-records.ts'
import { avoidanceOf } from '../metadata/balance-state.ts'
import type { BrokerImage } from '../metadata/brokers.ts'
import { verdictsOf } from '../metadata/health/verdicts.ts'
import type { MetadataImage } from '../metadata/image.ts'
import type { ApiError } from './commands.ts'
import type { DirectoryChoice } from './directory-choice.ts'
import { isActiveBroker, isAvoided } from './partition-updates.ts'
import { placePartitions } from './placement.ts'
import type { ControllerState } from './state.ts'

/** The replicas of each new partition, or the error. */
export type Assignment = readonly (readonly number[])[] | ApiError

export function isApiError(value: Assignment | ApiError | object): value is ApiError {
  return 'code' in value
}

/** Returns the brokers that may get a new replica. A broker that is down is among them. */
export function usableBrokers({ image }: ControllerState): BrokerImage[] {
  return openBrokers(image).filter(({ id }) => avoidanceOf(image, id) !== 'leaving')
}

function openBrokers({ brokers }: MetadataImage): BrokerImage[] {
  const isStopping = ({ fenced, inControlledShutdown }: BrokerImage) => inControlledShutdown && !fenced
  return [...brokers.all()].filter((each) => !isStopping(each) && isOpen(each))
}

export function automaticAssignment(
  state: ControllerState,
  start: number,
  count: number,
  replicationFactor: number,
): Assignment {
  const { image, hints } = state
  const usable = usableBrokers(state)
  const isServed = usable.some((each) => !each.fenced)
  if (!isServed || usable.length < replicationFactor) {
    const why = isServed
      ? `The target replication factor of ${replicationFactor} cannot be reached because only ${usable.length} broker(s) are registered.`
      : 'All brokers are currently fenced.'
    const leaving = openBrokers(image).flatMap((each) => (usable.includes(each) ? [] : each.id))
    const besides =
      leaving.length === 0 ? '' : ` Brokers that are leaving the cluster do not count: ${leaving.join(', ')}.`
    return {
      code: ErrorCode.InvalidReplicationFactor,
      message: `Unable to replicate the partition ${replicationFactor} time(s): ${why}${besides}`,
    }
  }

  const fit = usable.filter(({ id }) => !isAvoided(state, id) && !hints.full.includes(id) && hasRoom(state, id))
  const racksOf = (brokers: readonly BrokerImage[]) =>
    Math.min(replicationFactor, new Set(brokers.map(({ rack }) => rack)).size)
  const areEnough = fit.filter(({ fenced }) => !fenced).length >= replicationFactor && racksOf(fit) === racksOf(usable)
  return placePartitions(areEnough ? fit : usable, start, count, replicationFactor)
}

/** A broker is open if at least one of its log directories is not cordoned. */
function isOpen({ logDirs, cordonedLogDirs }: BrokerImage): boolean {
  return logDirs.length === 0 || logDirs.some((directory) => !cordonedLogDirs?.includes(directory))
}

/** Validates the replicas of `partition`. `replicationFactor` is that of the partitions before it, if there are any. */
export function validateManualAssignment(
  state: ControllerState,
  partition: number,
  replicas: readonly number[],
  replicationFactor: number | undefined,
): ApiError | null {
  const error = validateReplicas(state, replicas, replicationFactor)
  if (error !== null || replicas.some((id) => isActiveBroker(state, id))) return error
  return {
    code: ErrorCode.InvalidReplicaAssignment,
    message:
      `All brokers specified in the manual partition assignment for partition ${partition} are fenced or in ` +
      'controlled shutdown.',
  }
}

/** Validates a replica list, for any partition. A cordoned or leaving broker may keep a replica that is `current`. */
export function validateReplicas(
  state: ControllerState,
  replicas: readonly number[],
  replicationFactor?: number,
  current: readonly number[] = [],
): ApiError | null {
  const invalid = (message: string): ApiError => ({ code: ErrorCode.InvalidReplicaAssignment, message })
  const given = 'The manual partition assignment includes'
  if (replicas.length === 0) return invalid(`${given} an empty replica list.`)
  const seen = new Set<number>()
  for (const id of replicas) {
    const broker = state.image.brokers.get(id)
    if (broker === undefined) return invalid(`${given} broker ${id}, but no such broker is registered.`)
    if (!isOpen(broker) && !current.includes(id))
      return invalid(`${given} broker ${id}, but all its log directories are cordoned.`)
    if (avoidanceOf(state.image, id) === 'leaving' && !current.includes(id))
      return invalid(`${given} broker ${id}, but it is leaving the cluster. To keep it: millrace cluster undrain ${id}`)

    if (seen.has(id)) return invalid(`${given} the broker ${id} more than once.`)
    seen.add(id)
  }
  if (replicationFactor === undefined || replicas.length === replicationFactor) return null
  return invalid(
    `${given} a partition with ${replicas.length} replica(s), but this is not consistent with previous partitions, ` +
      `which have ${replicationFactor} replica(s).`,
  )
}

/** The ISR of a new partition has all its active replicas, and the first of them leads. */
export function newPartition(
  state: ControllerState,
  topicId: Uuid,
  partitionId: number,
  replicas: readonly number[],
  directories: DirectoryChoice,
): PartitionRecord {
  const isr = replicas.filter((id) => isActiveBroker(state, id))
  const isSound = (id: number) => hasRoom(state, id) && !verdictsOf(state.image).hasWrongClock(id)
  return {
    type: 'PartitionRecord',
    partitionId,
    topicId,
    replicas: [...replicas],
    isr,
    removingReplicas: [],
    addingReplicas: [],
    leader: isr.find((id) => !isAvoided(state, id) && isSound(id)) ?? isr.find(isSound) ?? isr[0] ?? NO_BROKER,
    leaderRecoveryState: 0,
    leaderEpoch: 0,
    partitionEpoch: 0,
    directories: replicas.map((id) => directories.next(id)),
    eligibleLeaderReplicas: null,
    lastKnownElr: null,
  }
}

function hasRoom({ image }: ControllerState, brokerId: number): boolean {
  const { length } = verdictsOf(image).fullDirectoriesOf(brokerId)
  return length === 0 || length < image.brokers.get(brokerId)!.logDirs.length
}
