// Carries out what the balancer has planned. Pure.
//
// Invariants: A move applies only to the partition epoch that it was planned for, so it never replaces an operator's reassignment.
//             No move elects uncleanly.
import { avoidanceOf, hiddenRecord, noteNameOf, SLOW_BROKER } from '../metadata/balance-state.ts'
import type { MetadataRecord } from '../wire/generated/metadata-records.ts'
import type { CommandOf, PlannedMove, ResultOf } from './commands.ts'
import { DirectoryChoice } from './directory-choice.ts'
import { changePartition, type RequestedChange } from './partition-change.ts'
import { circumstancesOf, isActiveBroker, updatePartitions } from './partition-updates.ts'
import { reassignment } from './reassignments.ts'
import { type ControllerState, type Outcome, PAUSE } from './state.ts'

type Changes = Generator<readonly MetadataRecord[], void>

export function applyMoves(
  state: ControllerState,
  { moves, endedNotes, hints }: CommandOf<'apply-moves'>,
): Outcome<ResultOf<'apply-moves'>> {
  const directories = new DirectoryChoice(state)
  const result: boolean[] = []
  Object.assign(state.hints, hints)
  function* changes(): Changes {
    yield endedNotes.map((name) => hiddenRecord(name, null))
    for (const move of moves) {
      const records = recordsOf(state, move, directories)
      result.push(records.length > 0)
      yield records
    }
  }
  return { records: changes(), result }
}

function recordsOf(state: ControllerState, move: PlannedMove, directories: DirectoryChoice): MetadataRecord[] {
  const { topicId, partition, replicas, directory, note } = move
  const topic = state.image.topics.byId(topicId)
  const before = topic?.partitions[partition]
  if (topic === undefined || before?.partitionEpoch !== move.partitionEpoch || before.leader < 0) return []
  const added = replicas.find((id) => !before.replicas.includes(id))
  if (added !== undefined && (!isActiveBroker(state, added) || avoidanceOf(state.image, added) !== null)) return []
  const changes: Record<PlannedMove['kind'], RequestedChange> = {
    leader: { replicas, election: 'preferred' },
    replica: {
      ...reassignment(before, replicas),
      ...(directory !== null && { placed: { brokerId: added!, directory } }),
    },
    cancel: { replicas, adding: [], removing: [] },
  }
  const record = changePartition(
    topicId,
    partition,
    before,
    changes[move.kind],
    circumstancesOf(state, topic, before, undefined, directories),
  )
  if (record === null) return []
  return note === null ? [record] : [record, hiddenRecord(noteNameOf(topicId, partition), note)]
}

/** The broker's leaderships move here. Each leader takes it out of its ISRs, because only a leader is sure of its `min.insync.replicas`. */
export function markSlow(state: ControllerState, { brokerId }: CommandOf<'mark-slow'>): Outcome<null> {
  const broker = state.image.brokers.get(brokerId)
  function* changes(): Changes {
    yield [hiddenRecord(SLOW_BROKER, broker === undefined ? null : `${brokerId}:${broker.epoch}`)]
    if (broker === undefined) return
    yield PAUSE
    yield* updatePartitions(state, {}, ({ leader }) => leader === brokerId)
  }
  return { records: changes(), result: null }
}
