// Reads and writes the notes with which the balancer marks its reassignments. Pure.
//
// A note is a hidden config, so the next controller can tell the balancer's moves from an operator's, and knows when
// each may end. Its text is `<target replicas> <goal> <reason> [<copies> in sync at <wall-clock time>]`. An earlier
// release wrote no brackets, and reads them as a part of the reason.
import type { Uuid } from '../../base/model/uuid.ts'
import type { ImageView } from './image.ts'
import type { PartitionImage } from './topics.ts'
import { INTEGER, TypedState, WORD } from './typed-state.ts'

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

export interface NotedPartition {
  readonly topicId: Uuid
  readonly partition: number
}

const NOTE = /^(\S+) (\S+) (.*?)(?: \[(\d+) in sync at (\d+)\])?$/s

export const MOVE_NOTE = new TypedState<NotedPartition, MoveNote>({
  name: 'millrace.balance.move.<topicId>.<partition>',
  key: { topicId: WORD, partition: INTEGER },
  value: {
    pattern: '\\S+ \\S+ .*',
    parse: parseNote,
    format: ({ replicas, goal, reason, inSyncCount, beganWallMs }) =>
      `${replicas} ${goal} ${reason} [${inSyncCount} in sync at ${beganWallMs}]`,
  },
})

/** Returns null for an operator's reassignment, which has no note, or one with other target replicas. */
export function moveNoteOf(
  image: ImageView,
  topicId: Uuid,
  partition: number,
  state: Pick<PartitionImage, 'replicas' | 'removingReplicas'>,
): MoveNote | null {
  const note = MOVE_NOTE.get(image, { topicId, partition })
  if (note === null) return null
  const target = state.replicas.filter((id) => !state.removingReplicas.includes(id))
  return note.replicas.join() === target.join() ? note : null
}

function parseNote(text: string): MoveNote {
  const [, target = '', goalText, reason = '', inSyncText, beganText] = NOTE.exec(text)!
  const replicas = target.split(',').map(Number)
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
