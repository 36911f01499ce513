// Reads and writes the notes with which the balancer marks its reassignments. Pure.
//
// A note is a hidden config, so the next controller can tell the balancer's moves from an operator's, and knows when
// each may end. Its text is `<target replicas> <goal> <reason> [<copies> in sync at <wall-clock time>]`. An earlier
// release wrote no brackets, and reads them as a part of the reason.
import type { Uuid } from '../../base/model/uuid.ts'
import type { MetadataRecord } from '../../base/wire/generated/metadata-records.ts'
import { hiddenConfigs } from './balance-state.ts'
import { hiddenRecord } from './configs.ts'
import type { ImageView } from './image.ts'
import type { PartitionImage } from './topics.ts'

export const MOVE_PREFIX = 'millrace.balance.move.'

export type Goal = 'lost' | 'leaving' | 'avoided' | 'racks' | 'disk' | 'traffic' | 'counts' | 'returned' | 'cancelled'

/** The moves of these goals only even out a healthy cluster. */
export const UNHURRIED_GOALS: ReadonlySet<Goal | null> = new Set<Goal>(['traffic', 'counts', 'racks'])

export interface MoveNote {
  readonly replicas: readonly number[]
  readonly goal: Goal
  readonly reason: string
  /** The move ends only when this many of `replicas` are in the ISR. */
  readonly inSyncCount: number
  /** The wall-clock time at which the move began, or null if that was not noted. */
  readonly beganWallMs: number | null
}

const NOTE = /^(\S+) (\S+) (.*?)(?: \[(\d+) in sync at (\d+)\])?$/

export function noteNameOf(topicId: Uuid, partition: number): string {
  return `${MOVE_PREFIX}${topicId}.${partition}`
}

export function noteRecord(topicId: Uuid, partition: number, note: MoveNote): MetadataRecord {
  const { replicas, goal, reason, inSyncCount, beganWallMs } = note
  const text = `${replicas} ${goal} ${reason} [${inSyncCount} in sync at ${beganWallMs}]`
  return hiddenRecord(noteNameOf(topicId, partition), text)
}

/** Returns null for an operator's reassignment, which has no note, or one with other target replicas. */
export function moveNoteOf(
  image: ImageView,
  topicId: Uuid,
  partition: number,
  state: Pick<PartitionImage, 'replicas' | 'removingReplicas'>,
): MoveNote | null {
  const match = NOTE.exec(hiddenConfigs(image).get(noteNameOf(topicId, partition)) ?? '')
  if (match === null) return null

  const [, target, goalText, reason = '', inSyncText, beganText] = match
  const replicas = state.replicas.filter((id) => !state.removingReplicas.includes(id))
  if (target !== replicas.join()) return null

  const goal = goalText as Goal
  // A move that evens out begins only with all replicas in sync, so its count is known even without the brackets.
  const impliedCount = UNHURRIED_GOALS.has(goal) ? replicas.length : 0
  return {
    replicas,
    goal,
    reason,
    inSyncCount: inSyncText === undefined ? impliedCount : Number(inSyncText),
    beganWallMs: beganText === undefined ? null : Number(beganText),
  }
}
