// `millrace.needed-run` names the run whose checkpoints and journals a log directory needs. Without it, a directory that
// has lost those files would look like one that has every record in its segments.
//
// Thread: control writes the file once every shard has its first checkpoint, and removes it when a clean shutdown has
// drained everything.
import type { Crc32c } from '../lib/crc32c.ts'
import type { Disk } from '../lib/env.ts'
import { readSmallFile, replaceSmallFile } from '../lib/files.ts'
import { join } from '../lib/paths.ts'
import type { Checkpoint } from './checkpoint.ts'
import { CorruptJournalError } from './corrupt-journal-error.ts'
import { hasManifest, manifestPath } from './manifest.ts'

const FILE = 'millrace.needed-run'

export function storeNeededRun(disk: Disk, directory: string, runEpoch: number): Promise<void> {
  return replaceSmallFile(disk, join(directory, FILE), `${runEpoch}\n`)
}

export function hasNeededRun(disk: Disk, directory: string): Promise<boolean> {
  return disk.exists(join(directory, FILE))
}

/** The caller fsyncs the directory. */
export function removeNeededRun(disk: Disk, directory: string): Promise<void> {
  return disk.remove(join(directory, FILE))
}

/** Throws a CorruptJournalError unless `checkpoints` are those of the needed run, with its manifests, or later ones. */
export async function requireNeededRun(
  disk: Disk,
  directory: string,
  checkpoints: readonly Checkpoint[],
  checksum: Crc32c,
): Promise<void> {
  const neededEpoch = await readNeededRun(disk, directory)
  const foundEpoch = checkpoints[0]?.runEpoch ?? 0
  if (foundEpoch < neededEpoch) {
    throw new CorruptJournalError(
      `${directory}: the files millrace-shard-* of the last run are missing or damaged, and may have had acknowledged records`,
    )
  }
  if (foundEpoch !== neededEpoch) return
  for (const { shard } of checkpoints) {
    const place = { disk, directory, shard, checksum }
    if (await hasManifest(place)) continue
    throw new CorruptJournalError(`${manifestPath(place)} is missing or short, so the journal may be incomplete too`)
  }
}

/** Resolves to 0 if the directory needs no run. */
async function readNeededRun(disk: Disk, directory: string): Promise<number> {
  const path = join(directory, FILE)
  const text = (await readSmallFile(disk, path))?.trim()
  if (text === undefined) return 0
  if (/^\d{1,10}$/.test(text)) return Number(text)
  throw new CorruptJournalError(
    `${path} is damaged, so it is unknown which journals are needed. If no millrace-shard-* file is lost, remove it`,
  )
}
