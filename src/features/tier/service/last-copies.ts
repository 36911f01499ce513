// Finds out whether the files of a replica that has moved away may be the last copy of some records. That is so if the
// tier has lost records that they cover, because the other replicas may have evicted those.
//
// Thread: any that can call the tier. Like an eviction, it takes nobody's word for what the store has.
import type { OffsetRange } from '../../../base/model/damage.ts'
import { runsWithin } from '../../../storage/log/tier-state.ts'
import type { CallTier, Place } from './contract.ts'
import type { Run } from './format/manifest.ts'

/** One call checks this many runs, so that its time limit need not grow with the log. It was chosen, not measured. */
const RUNS_PER_CHECK_MAX = 8

/**
 * Resolves to a run in the range that has lost records, or to undefined. `mayComplete` says whether the files may have
 * what a repair has given up.
 */
export async function findLostRun(
  call: CallTier,
  place: Place,
  { from, to }: OffsetRange,
  mayComplete = (run: Run) => run.isPartial === true,
): Promise<Run | undefined> {
  const manifest = await call('read', place)
  const runs = runsWithin(manifest?.runs ?? [], from, to)
  if (runs.length === 0) return undefined

  const markedNames = await call('marked')
  const known = runs.find((run) => mayComplete(run) || markedNames.includes(run.name))
  if (known !== undefined) return known

  for (let i = 0; i < runs.length; i += RUNS_PER_CHECK_MAX) {
    const damageByName = await call('check', place, runs.slice(i, i + RUNS_PER_CHECK_MAX))
    if (damageByName.size > 0) return runs.find(({ name }) => damageByName.has(name))
  }
  return undefined
}

export function lastCopyWarning({ baseOffset, endOffset }: Run): string {
  return (
    `this replica has moved away, but its files are kept as a stray: the tier has lost records at offsets ${baseOffset} to ` +
    `${endOffset - 1}, and they may be the last copy. To get them back, stop this node, assign the replica to it again, and start it`
  )
}
