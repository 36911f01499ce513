// Keeps an empty file beside the log, which says that this node has been a voter. Control thread.
//
// A snapshot has only the last voter set, and a node that had forgotten its removal would join again by itself. So the
// file is brought up to date before each snapshot. It goes with the directory, so a node that is formatted anew joins.
import type { Disk } from '../../../base/lib/env.ts'
import { isPresent, replaceSmallFile } from '../../../base/lib/files.ts'
import { join } from '../../../base/lib/paths.ts'

const PAST_VOTE = 'was-voter'

export function hasPastVote(disk: Disk, directory: string): Promise<boolean> {
  return isPresent(disk, join(directory, PAST_VOTE))
}

export async function storePastVote(disk: Disk, directory: string, hadVote: boolean): Promise<void> {
  if (hadVote === (await hasPastVote(disk, directory))) return

  const path = join(directory, PAST_VOTE)
  if (hadVote) await replaceSmallFile(disk, path, '')
  else await disk.remove(path)
}
