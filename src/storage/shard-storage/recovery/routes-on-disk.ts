// Finds the partitions whose logs a start must open. Any other partition is empty, or has records in the journals only.
import type { Disk } from '../../../base/lib/env.ts'
import type { LogManager } from '../log-manager.ts'
import type { PartitionRoute } from '../routes.ts'
import { concernsFiles, NO_ENTRIES } from '../write/journal-entries.ts'
import type { Evidence } from './evidence.ts'

/** The partitions that have something on disk beside the journals, each with whether it has a directory. */
export async function routesOnDisk(
  { disk, directory, manager }: { readonly disk: Disk; readonly directory: string; readonly manager: LogManager },
  routes: readonly PartitionRoute[],
  { rows, starts, journalEntries, lostWrites }: Evidence,
): Promise<Map<PartitionRoute, boolean>> {
  const present = new Set(await disk.list(directory))
  const topicsPresent = new Set(Array.from(present, (name) => name.slice(0, name.lastIndexOf('-'))))
  const found = new Map<PartitionRoute, boolean>()
  for (const route of routes) {
    const { topic, partition } = route
    const { name, topicId } = topic.image
    const hasDirectory = topicsPresent.has(name) && present.has(`${name}-${partition}`)
    const hasStart = starts.size > 0 && starts.has(`${name} ${partition}`)
    const row = rows.get(topicId, partition)
    const hasState = row !== undefined && (row.drainedOffset > 0 || row.damage !== undefined)
    const isExposed = lostWrites !== null && lostWrites.exposureOf(topicId, partition) !== 'none'
    if (
      hasDirectory ||
      hasStart ||
      hasState ||
      isExposed ||
      concernsFiles(journalEntries.get(topicId, partition) ?? NO_ENTRIES)
    ) {
      found.set(route, hasDirectory)
    }
  }
  // Their directories are in another log directory: see storage/shard-storage/relocation/whereabouts.ts.
  for (const route of manager.displacedRoutes()) found.set(route, true)
  return found
}
