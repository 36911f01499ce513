// Counts the starts of a data directory. Journal writes and checkpoints carry the number, so that an earlier run's
// leftovers in a reused file are never taken for this run's.
import type { Disk } from '../../base/lib/env.ts'
import { readSpareFile, replaceSmallFile } from '../../base/lib/files.ts'
import { join } from '../../base/lib/paths.ts'

const FILE = 'millrace.run'

/**
 * Resolves to the epoch of the run that begins now, once it is durable. It is above `lastCheckpointed` even if the file
 * was lost, is damaged or is an older copy, because recovery would prefer that run's checkpoints to this one's.
 */
export async function nextRunEpoch(disk: Disk, directory: string, lastCheckpointed: number): Promise<number> {
  const next = Math.max(await readRunEpoch(disk, directory), lastCheckpointed) + 1
  await replaceSmallFile(disk, join(directory, FILE), `${next}\n`)
  return next
}

/** Resolves to the epoch of the last run, or to 0 if the file is missing or damaged. */
async function readRunEpoch(disk: Disk, directory: string): Promise<number> {
  const text = (await readSpareFile(disk, join(directory, FILE)))?.trim() ?? ''
  return /^\d{1,9}$/.test(text) ? Number(text) : 0
}
