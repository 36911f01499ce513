// Says how far a growth has moved the keys of a compacted topic. features/growth/shard/moves/README.md has the phases.
import { type GrowthStep, SPENT } from '../model/growth.ts'

/**
 * How far the keys of one parent of a compacted topic have moved.
 *
 * - `copying`: the new partitions get the parent's records of their keys.
 * - `committing`: they are open, and their copy waits for replicas or for transactions.
 * - `waiting`: the parent keeps those records for the groups that have not read them.
 * - `dropping`: its replicas remove them.
 * - `done`: they are gone.
 * - `kept`: they stay, because the parent has lost records during the copy.
 */
export type MoveState = 'copying' | 'committing' | 'waiting' | 'dropping' | 'done' | 'kept'

const WORDS: Readonly<Record<Exclude<MoveState, 'done'>, (parents: string) => string>> = {
  copying: (parents) => `the keys that leave ${parents} are being copied to their new partitions`,
  committing: (parents) =>
    `the keys that have left ${parents} are being committed in their new partitions, which waits for open transactions`,
  waiting: (parents) =>
    `the keys that have left ${parents} stay there too, until every group has read them, any earlier move has ended, and any tier has their copies`,
  dropping: (parents) =>
    `the keys that have left ${parents} are being removed there, which needs the log cleaner and every replica; groups that begin now wait up to a minute`,
  kept: (parents) => `the keys that have left ${parents} stay there for good, because it lost records during the copy`,
}

export function moveStatesOf({ cuts, moves = [] }: GrowthStep): MoveState[] {
  return moves.map(({ phase, isKept }, parent) => {
    if (cuts[parent] === SPENT) return 'done'
    if (phase === 'copied') return isKept ? 'kept' : 'waiting'
    if (phase === 'following' && cuts[parent]! > 0) return 'committing'
    return phase === 'dropping' ? 'dropping' : 'copying'
  })
}

export function movesInWords(topic: string, { moves = [] }: { readonly moves?: readonly MoveState[] }): string[] {
  return Object.entries(WORDS).flatMap(([state, inWords]) => {
    const parents = moves.flatMap((each, parent) => (each === state ? parent : []))
    return parents.length === 0 ? [] : inWords(`${topic}:${parents.join(',')}`)
  })
}
