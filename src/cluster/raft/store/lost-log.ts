// Notices that a node has lost its metadata log, and remembers that until it has caught up. Control thread, at a start.
//
// Such a node has forgotten records that it has acknowledged. Its vote could elect a leader that lacks them too.
//
// Invariant: the file `catching-up` is durable before the new log has a segment, so no restart trusts that log.
import type { Disk } from '../../../base/lib/env.ts'
import { isPresent, replaceSmallFile } from '../../../base/lib/files.ts'
import { dirname, join } from '../../../base/lib/paths.ts'
import { TAKING } from './fetched-snapshot.ts'
import { SEGMENT_NAME } from './metadata-log.ts'

const CATCHING_UP = 'catching-up'

/** `directory` is that of the log. Every start leaves a segment there, unless it is replacing the log by a snapshot. */
export async function hasLostLog(disk: Disk, directory: string, hasRunBefore: boolean): Promise<boolean> {
  const names = (await disk.exists(directory)) ? await disk.list(directory) : []
  if (names.includes(CATCHING_UP)) return true
  return hasRunBefore && !names.some((name) => SEGMENT_NAME.test(name) || name.endsWith(TAKING))
}

export async function markLostLog(disk: Disk, directory: string): Promise<void> {
  const path = join(directory, CATCHING_UP)
  if (await isPresent(disk, path)) return
  await disk.makeDirectory(directory)
  await disk.syncDirectory(dirname(directory))
  await replaceSmallFile(disk, path, '')
}

export async function unmarkLostLog(disk: Disk, directory: string): Promise<void> {
  await disk.remove(join(directory, CATCHING_UP))
  await disk.syncDirectory(directory)
}
