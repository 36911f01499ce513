// Counts the starts of a data directory. Journal writes and checkpoints carry the number, so that an earlier run's
// leftovers in a reused file are never taken for this run's.
import type { Disk } from '../../base/lib/env.ts'
import { changeRunState, readRunState } from './run-state.ts'

/**
 * Resolves to the epoch of the run that begins now, once it is durable. It is above `lastCheckpointed` even if the
 * count was lost or is an older copy, because recovery would prefer that run's checkpoints to this one's.
 */
export async function nextRunEpoch(disk: Disk, directory: string, lastCheckpointed: number): Promise<number> {
  const runEpoch = Math.max((await readRunState(disk, directory)).runEpoch, lastCheckpointed) + 1
  await changeRunState(disk, directory, () => ({ runEpoch }))
  return runEpoch
}
