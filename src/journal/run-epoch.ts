// Counts the starts of a data directory. Journal writes and checkpoints carry the number, so that an earlier run's
// leftovers in a reused file are never taken for this run's.
import type { Disk } from '../lib/env.ts'
import { readSmallFile, replaceSmallFile } from '../lib/files.ts'
import { join } from '../lib/paths.ts'

const FILE = 'millrace.run'

/**
 * Resolves to the epoch of the run that begins now, once it is durable. It is above `lastCheckpointed` even if the file
 * was lost or is an older copy, because recovery would prefer that run's checkpoints to this one's.
 */
export async function nextRunEpoch(disk: Disk, directory: string, lastCheckpointed: number): Promise<number> {
  const next = Math.max(await readRunEpoch(disk, directory), lastCheckpointed) + 1
  await replaceSmallFile(disk, join(directory, FILE), `${next}\n`)
  return next
}

/** Resolves to the epoch of the last run, or to 0 if the directory does not have the file. */
export async function readRunEpoch(disk: Disk, directory: string): Promise<number> {
  const path = join(directory, FILE)
  const last = Number((await readSmallFile(disk, path)) ?? 0)
  if (Number.isSafeInteger(last) && last >= 0) return last
  throw new Error(`${path} holds no number. Remove it: the checkpoints have that number too`)
}
