// `millrace.needed-run` names the run whose checkpoints and journals a log directory needs. Without it, a directory
// that has lost those files would look like one that has every record in its segments.
//
// Thread: control writes the file once every shard has its first checkpoint, and removes it when a clean shutdown has
// drained everything.
import { checkedJson, parseCheckedJson } from '../../base/lib/checked-json.ts'
import type { Disk } from '../../base/lib/env.ts'
import { isPresent, readSpareFile, replaceSmallFile } from '../../base/lib/files.ts'
import { join } from '../../base/lib/paths.ts'
import type { Checkpoint } from './checkpoint.ts'
import { CorruptJournalError } from './corrupt-journal-error.ts'

const FILE = 'millrace.needed-run'

export function storeNeededRun(disk: Disk, directory: string, runEpoch: number): Promise<void> {
  return replaceSmallFile(disk, join(directory, FILE), checkedJson({ runEpoch }))
}

export function hasNeededRun(disk: Disk, directory: string): Promise<boolean> {
  return isPresent(disk, join(directory, FILE))
}

/** The caller fsyncs the directory. */
export function removeNeededRun(disk: Disk, directory: string): Promise<void> {
  return disk.remove(join(directory, FILE))
}

/** Throws a CorruptJournalError unless `checkpoints` are those of the needed run, or later ones. */
export async function requireNeededRun(
  disk: Disk,
  directory: string,
  checkpoints: readonly Checkpoint[],
): Promise<void> {
  if ((checkpoints[0]?.runEpoch ?? 0) >= (await readNeededRun(disk, directory))) return
  throw new CorruptJournalError(
    `${directory}: the files millrace-shard-* of the last run are missing or damaged, and may have had acknowledged records`,
  )
}

/** Resolves to 0 if the directory needs no run. A damaged file still says that it needs one, the first or a later. */
export async function readNeededRun(disk: Disk, directory: string): Promise<number> {
  const text = await readSpareFile(disk, join(directory, FILE))
  if (text === null) return 0
  const runEpoch = parseCheckedJson<{ runEpoch: number }>(text)?.runEpoch
  return Number.isSafeInteger(runEpoch) ? runEpoch! : 1
}
