// Tells a node that has run before from one that is only formatted, by files that come after its metadata log.
import type { Disk } from '../../../base/lib/env.ts'
import { ifUnreadable } from '../../../base/lib/unreadable.ts'

/** Every node of format 5 has the first. Before that, controllers had the second, and brokers have the others. */
const LEFT_BY_A_RUN = new Set([
  'millrace.identity',
  'millrace.producer-ids',
  'millrace.incarnations',
  'recovery-point-offset-checkpoint',
])

export async function hasRunIn(disk: Disk, directories: readonly string[]): Promise<boolean> {
  for (const directory of directories) {
    const names = await disk.list(directory).catch(ifUnreadable([]))
    if (names.some((name) => LEFT_BY_A_RUN.has(name))) return true
  }
  return false
}
