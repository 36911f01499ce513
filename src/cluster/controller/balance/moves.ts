// Carries out what the balancer has planned. Pure.
//
// Invariants: A move applies only to the partition epoch that it was planned for, so it never replaces an operator's
//             reassignment.
//             No move elects uncleanly, or takes a leadership from a broker that holds a lease.

import type { MetadataRecord } from '../../../base/wire/generated/metadata-records.ts'
import { isPaused, storedPause } from '../../metadata/balance-pause.ts'
import { avoidanceOf, SLOW_BROKER } from '../../metadata/balance-state.ts'
import { holdsLease } from '../../metadata/leader-leases.ts'
import { MOVE_NOTE } from '../../metadata/move-notes.ts'
import type { PartitionImage } from '../../metadata/topics.ts'
import type { CommandOf, PlannedMove, ResultOf } from '../commands.ts'
import { DirectoryChoice } from '../directory-choice.ts'
import { changePartition, type RequestedChange } from '../partition-change.ts'
import { circumstancesOf, isActiveBroker, updatePartitions } from '../partition-updates.ts'
import { afterChosenFactor, reassignment } from '../reassignments.ts'
import { type ControllerState, type Outcome, PAUSE } from '../state.ts'

type Changes = Generator<readonly MetadataRecord[], void>

export function applyMoves(
  state: ControllerState,
  { moves, endedNotes, hints }: CommandOf<'apply-moves'>,
): Outcome<ResultOf<'apply-moves'>> {
  const directories = new DirectoryChoice(state)
  const result: boolean[] = []
  Object.assign(state.hints, hints)
  function* changes(): Changes {
    yield endedNotes.map((key) => MOVE_NOTE.record(key, null))
    for (const move of moves) {
      const records = recordsOf(state, move, directories)
      result.push(records.length > 0)
      yield records
    }
  }
  return { records: changes(), result }
}

function recordsOf(state: ControllerState, move: PlannedMove, directories: DirectoryChoice): MetadataRecord[] {
  const { image } = state
  const { topicId, partition, replicas, goal, note } = move
  const topic = image.topics.byId(topicId)
  const before = topic?.partitions[partition]
  if (topic === undefined || before?.partitionEpoch !== move.partitionEpoch || before.leader < 0) return []

  // An operator may have spoken while the round was being planned.
  const added = replicas.find((id) => !before.replicas.includes(id))
  if (added !== undefined && (!isActiveBroker(state, added) || avoidanceOf(image, added) !== null)) return []
  if (isPaused(storedPause(image), goal)) return []
  if (goal === 'leaving' && !before.replicas.some((id) => avoidanceOf(image, id) === 'leaving')) return []

  const circumstances = {
    ...circumstancesOf(state, topic, partition, undefined, directories),
    // The image does not have the move's note yet.
    ...(note !== null && { inSyncToComplete: () => note.inSyncCount }),
  }
  const record = changePartition(topicId, partition, before, changeFor(move, before, added), circumstances)
  const movesLeader = record !== null && record.leader >= 0 && record.leader !== before.leader
  if (movesLeader && holdsLease(image, before.leader)) return []

  return [
    ...(record === null ? [] : [record]),
    // Only the removal of a node brings a new replication factor with it.
    ...(record !== null && goal === 'leaving' ? afterChosenFactor(state, topic, [record]) : []),
    ...(note === null ? [] : [MOVE_NOTE.record({ topicId, partition }, note)]),
  ]
}

function changeFor(move: PlannedMove, before: PartitionImage, added: number | undefined): RequestedChange {
  const { replicas, directory } = move
  switch (move.kind) {
    case 'leader':
      return { replicas, election: 'preferred' }
    case 'cancel':
      return { replicas, adding: [], removing: [], isr: before.isr.filter((id) => replicas.includes(id)) }
    case 'replica':
      if (added === undefined || directory === null) return reassignment(before, replicas)
      return { ...reassignment(before, replicas), placed: { brokerId: added, directory } }
  }
}

/**
 * The broker's leaderships move here, or by the planner once it has given its lease back. Each leader takes it out of
 * its ISRs, because only a leader is sure of its `min.insync.replicas`.
 */
export function markSlow(state: ControllerState, { brokerId }: CommandOf<'mark-slow'>): Outcome<null> {
  const broker = state.image.brokers.get(brokerId)
  function* changes(): Changes {
    yield [SLOW_BROKER.record({}, broker === undefined ? null : [brokerId, broker.epoch])]
    if (broker === undefined) return
    if (holdsLease(state.image, brokerId)) state.hints.recalled = [...state.hints.recalled, brokerId]
    yield PAUSE
    yield* updatePartitions(state, {}, ({ leader }) => leader === brokerId)
  }
  return { records: changes(), result: null }
}
