// Decides AlterPartitionReassignments, which starts or cancels a reassignment (KIP-455). One partition's error does not
// affect the others. Pure.
//
// A reassignment has two steps. First the new replicas are added. When all of them are in the ISR, the old ones leave
// in the same step (partition-change.ts).

import { ErrorCode } from '../../base/model/error-codes.ts'
import type { MetadataRecord } from '../../base/wire/generated/metadata-records.ts'
import { moveNoteOf } from '../metadata/move-notes.ts'
import { isReassigned, type PartitionImage, type TopicImage } from '../metadata/topics.ts'
import { validateReplicas } from './assignment.ts'
import { CancelledMoves } from './balance/cancelled-moves.ts'
import { SHORT_TOPIC } from './balance/short-topics.ts'
import type { ApiError, CommandOf, ResultOf } from './commands.ts'
import { minIsrFallbackRecords } from './configs/min-isr-fallback.ts'
import { DirectoryChoice } from './directory-choice.ts'
import { clearedBy } from './eligible-replicas.ts'
import { changePartition, type RequestedChange } from './partition-change.ts'
import { circumstancesOf, onlineElection } from './partition-updates.ts'
import type { ControllerState, Outcome } from './state.ts'
import { quotable } from './topic-names.ts'

export function alterReassignments(
  state: ControllerState,
  { topics, allowReplicationFactorChange }: CommandOf<'alter-reassignments'>,
): Outcome<ResultOf<'alter-reassignments'>> {
  const directories = new DirectoryChoice(state)
  const cancelledMoves = new CancelledMoves(state.image)
  const reassign = (
    name: string,
    partitionId: number,
    replicas: readonly number[] | null,
    records: MetadataRecord[],
  ): ApiError | null => {
    const topic = state.image.topics.byName(name)
    const missing = (message: string): ApiError => ({ code: ErrorCode.UnknownTopicOrPartition, message })
    if (topic === undefined) return missing(`Unable to find a topic named ${quotable(name)}.`)
    const partition = topic.partitions[partitionId]
    if (partition === undefined) return missing(`Unable to find partition ${name}:${partitionId}.`)
    const change =
      replicas === null
        ? cancellation(state, topic, partitionId, partition)
        : (validateReplicas(state, replicas, undefined, partition.replicas) ??
          (allowReplicationFactorChange ? null : validateReplicationFactor(partition, replicas)) ??
          validateHiddenPartitions(state, topic, partition, replicas) ??
          validateDroppedCopies(partition, replicas) ??
          reassignment(partition, replicas))
    if ('code' in change) return change

    const note = replicas === null ? moveNoteOf(state.image, topic.topicId, partitionId, partition) : null
    if (note !== null) records.push(...cancelledMoves.recordsFor(note, partition))

    const circumstances = circumstancesOf(state, topic, partitionId, undefined, directories)
    const record = changePartition(topic.topicId, partitionId, partition, change, circumstances)
    if (record !== null) records.push(record)
    return null
  }
  const result: ResultOf<'alter-reassignments'>[number][] = []
  function* changes(): Generator<readonly MetadataRecord[], void> {
    for (const { name, partitions } of topics) {
      const records: MetadataRecord[] = []
      const reassignOne = ({ partition, replicas }: (typeof partitions)[number]) => {
        return { partition, error: reassign(name, partition, replicas, records) }
      }
      result.push({ name, partitions: partitions.map(reassignOne) })
      if (records.length > 0) records.push(...afterChosenFactor(state, state.image.topics.byName(name)!, records))
      yield records
    }
  }
  return { records: changes(), result }
}

/**
 * An operator who changes a topic's replication factor has chosen it, so the topic gets no missing replica afterwards.
 * Its default minimum ISR follows the new factor.
 */
export function afterChosenFactor(state: ControllerState, topic: TopicImage, records: readonly MetadataRecord[]) {
  const factors = records.flatMap((record) => {
    if (record.type !== 'PartitionChangeRecord' || record.replicas === null) return []
    const { replicas, removingReplicas } = topic.partitions[record.partitionId]!
    const from = replicas.length - removingReplicas.length
    const to = record.replicas.length - (record.removingReplicas ?? removingReplicas).length
    return from === to ? [] : { from, to }
  })
  const changed = factors.at(-1)
  if (changed === undefined) return []
  const fallback = minIsrFallbackRecords(state, topic.name, changed.from, changed.to)
  return [
    ...SHORT_TOPIC.changes(state.image, { topicId: topic.topicId }, null),
    ...fallback,
    ...clearedBy(state, fallback),
  ]
}

/**
 * A new target may replace that of a running reassignment. A partial copy must then never pass for one of the earlier
 * replicas, which an unclean election prefers and a cancellation keeps. So it is still being added, or it goes at once.
 */
export function reassignment(partition: PartitionImage, target: readonly number[]): RequestedChange {
  const { replicas, addingReplicas } = partition
  const dropped = droppedCopies(partition, target)
  const removing = replicas.filter((id) => !target.includes(id) && !dropped.includes(id)).sort((a, b) => a - b)
  const addsNew = target.some((id) => !replicas.includes(id))
  // As in Kafka, a target that adds no replica still waits for all that the previous one added and that stay.
  const isStillAdded = (id: number) => (addsNew ? isPartialCopy(partition, id) : addingReplicas.includes(id))
  const adding = target.filter((id) => !replicas.includes(id) || isStillAdded(id)).sort((a, b) => a - b)
  return { replicas: [...target, ...removing], removing, adding }
}

function isPartialCopy({ addingReplicas, isr, eligibleLeaderReplicas }: PartitionImage, id: number): boolean {
  return addingReplicas.includes(id) && !isr.includes(id) && !eligibleLeaderReplicas.includes(id)
}

function droppedCopies(partition: PartitionImage, target: readonly number[]): number[] {
  return partition.replicas.filter((id) => !target.includes(id) && isPartialCopy(partition, id))
}

/**
 * Without a leader, a partial copy may have the last records that exist. Only a return to an earlier replica drops it.
 */
function validateDroppedCopies(partition: PartitionImage, target: readonly number[]): ApiError | null {
  const { leader, replicas, addingReplicas } = partition
  const [dropped] = droppedCopies(partition, target)
  const goesBack = target.some((id) => replicas.includes(id) && !addingReplicas.includes(id))
  if (leader >= 0 || dropped === undefined || goesBack) return null
  const message = `The partition has no leader, and the target would delete the partial copy on broker ${dropped}.`
  return { code: ErrorCode.InvalidReplicaAssignment, message }
}

function cancellation(
  state: ControllerState,
  topic: TopicImage,
  partitionId: number,
  partition: PartitionImage,
): RequestedChange | ApiError {
  if (!isReassigned(partition)) {
    return { code: ErrorCode.NoReassignmentInProgress, message: 'No partition reassignment is in progress.' }
  }
  const isOld = (id: number) => !partition.addingReplicas.includes(id)
  const replicas = partition.replicas.filter(isOld)
  const isr = partition.isr.filter(isOld)
  const election = onlineElection(state, topic)
  const back = { replicas, adding: [], removing: [], election }
  if (isr.length > 0) return { ...back, isr }
  const invalid = (message: string): ApiError => ({ code: ErrorCode.InvalidReplicaAssignment, message })
  const [first] = replicas
  if (first === undefined) return invalid('Invalid replica assignment: addingReplicas contains all replicas.')

  // Nobody has asked for a move of the balancer, so going back from one never drops the only copy with all records.
  const isBalancers = moveNoteOf(state.image, topic.topicId, partitionId, partition) !== null
  const complete = partition.isr.length > 0 ? partition.isr : partition.eligibleLeaderReplicas
  if (isBalancers && (complete.length === 0 || complete.some(isOld))) return { ...back, isr }
  if (!isBalancers && election === 'unclean') return { ...back, isr: [first] }
  return invalid(
    `Unable to revert partition assignment for ${topic.name}:${partitionId} because it would require an unclean leader election.`,
  )
}

/** The caller knows nothing of hidden partitions, which would keep the old replication factor. */
function validateHiddenPartitions(
  { image }: ControllerState,
  topic: TopicImage,
  partition: PartitionImage,
  target: readonly number[],
): ApiError | null {
  const hasHidden = image.topics.partitionCountOf(topic) < topic.partitions.length
  if (!hasHidden || validateReplicationFactor(partition, target) === null) return null
  const message = `The replication factor of ${topic.name} can change when its growth has shown the new partitions.`
  return { code: ErrorCode.InvalidReplicationFactor, message }
}

/** The current replication factor does not count replicas that a reassignment in progress removes. */
function validateReplicationFactor(
  { replicas, removingReplicas }: PartitionImage,
  target: readonly number[],
): ApiError | null {
  const factor = replicas.filter((id) => !removingReplicas.includes(id)).length
  if (factor === target.length) return null
  const message = `The replication factor is changed from ${factor} to ${target.length}`
  return { code: ErrorCode.InvalidReplicationFactor, message }
}
