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
  const path = join(directory, FILE)
  const text = await readSmallFile(disk, path)
  const last = text === null ? 0 : Number(text)
  if (!Number.isSafeInteger(last) || last < 0) throw new Error(`${path} holds no number: ${text}`)
  const next = Math.max(last, lastCheckpointed) + 1
  await replaceSmallFile(disk, path, `${next}\n`)
  return next
}
