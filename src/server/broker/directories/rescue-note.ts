// The file with which `millrace cluster rescue` tells the controller's next term that the other controllers are
// permanently lost. cluster/controller/bootstrap.ts acts on it.
import type { Disk } from '../../../base/lib/env.ts'
import { isPresent, replaceSmallFile } from '../../../base/lib/files.ts'
import { join } from '../../../base/lib/paths.ts'

const FILE = 'millrace.rescued'

export function writeRescueNote(disk: Disk, logDirectory: string): Promise<void> {
  return replaceSmallFile(disk, join(logDirectory, FILE), '')
}

export function hasRescueNote(disk: Disk, logDirectory: string): Promise<boolean> {
  return isPresent(disk, join(logDirectory, FILE))
}

/** Called when the first records of the next term are committed. */
export async function removeRescueNote(disk: Disk, logDirectory: string): Promise<void> {
  await disk.remove(join(logDirectory, FILE))
  await disk.syncDirectory(logDirectory)
}
