// Remembers across a restart that the load needed more than one shard for a log directory, so that the node starts with
// all that it had.
//
// Thread: control. The note is an empty file in the log directory. It is only a hint, so it is not fsynced.
import type { Disk } from '../../../base/lib/env.ts'

const FILE = 'millrace.spread'

export function hasSpreadNote(disk: Disk, directory: string): Promise<boolean> {
  return disk.exists(`${directory}/${FILE}`)
}

export async function storeSpreadNote(disk: Disk, directory: string, isSpread: boolean): Promise<void> {
  const path = `${directory}/${FILE}`
  if (isSpread) await (await disk.open(path, 'write')).close()
  else await disk.remove(path)
}
