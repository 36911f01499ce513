// Names the run whose checkpoints and journals a log directory needs. Without that, a directory that has lost those
// files would look like one that has every record in its segments.
//
// Thread: control stores the run once every shard has its first checkpoint, and removes it when a clean shutdown has
// drained everything.
import type { Disk } from '../../base/lib/env.ts'
import { CorruptJournalError } from './corrupt-journal-error.ts'
import { markNeededRun } from './earlier-markers.ts'
import { changeRunState, readRunState } from './run-state.ts'

export async function storeNeededRun(disk: Disk, directory: string, runEpoch: number): Promise<void> {
  await markNeededRun(disk, directory, runEpoch)
  await changeRunState(disk, directory, () => ({ neededRun: runEpoch }))
}

export function removeNeededRun(disk: Disk, directory: string): Promise<void> {
  return storeNeededRun(disk, directory, 0)
}

/** Throws a CorruptJournalError unless the checkpoints of that run are those of the needed one, or later ones. */
export async function requireNeededRun(disk: Disk, directory: string, runEpoch: number): Promise<void> {
  if (runEpoch >= (await readNeededRun(disk, directory))) return
  throw new CorruptJournalError(
    `${directory}: the files millrace-shard-* of the last run are missing or damaged, and may have had acknowledged records`,
  )
}

/** Resolves to 0 if the directory needs no run. */
export async function readNeededRun(disk: Disk, directory: string): Promise<number> {
  return (await readRunState(disk, directory)).neededRun
}
