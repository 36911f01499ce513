// Hands each partition whose files an operator has moved to a shard of the directory where they are now. Its former
// shard has recovered it, with the journals that may have had its newest records.
//
// Thread: control, after the first checkpoints of a start and before the journals open. So nothing is appended, and
// both shards have the same row until the metadata says whose counts.
import type { Disk } from '../../../base/lib/env.ts'
import { forEachLimited } from '../../../base/lib/limited.ts'
import { dirname } from '../../../base/lib/paths.ts'
import { ifUnreadable } from '../../../base/lib/unreadable.ts'
import type { DisplacedPartition, Homes, Root } from '../../../storage/shard-storage/relocation/whereabouts.ts'
import type { RelocatingShard } from '../../shard/relocation/relocating-shard.ts'

const SYNCS_AT_ONCE = 16

/**
 * `mv` does not fsync what it copies to another disk, and a start trusts files up to their row. Recovery reports those
 * that cannot be opened.
 */
export async function syncDisplaced(disk: Disk, { path }: DisplacedPartition): Promise<void> {
  const names = await disk.list(path).catch(ifUnreadable(null))
  if (names === null) return
  await forEachLimited(names, SYNCS_AT_ONCE, async (name) => {
    const file = await disk.open(`${path}/${name}`, 'read').catch(ifUnreadable(null))
    await file?.sync().finally(() => file.close())
  })
  await disk.syncDirectory(path)
  await disk.syncDirectory(dirname(path))
}

/** Resolves to those that it has handed over. Rejects if a directory fails that has the files of one. */
export async function handOverDisplaced(
  { shards, roots, homes }: { shards: readonly RelocatingShard[]; roots: readonly Root[]; homes: Pick<Homes, 'place'> },
  displaced: readonly DisplacedPartition[],
): Promise<DisplacedPartition[]> {
  if (displaced.length === 0) return []
  const byKey = new Map(displaced.map((each) => [`${each.topicId} ${each.partition}`, each]))
  const frozen = (await Promise.all(shards.map((shard) => shard.freezeDisplaced()))).flat()
  const handed = frozen.map(({ topicId, partition }) => byKey.get(`${topicId} ${partition}`)!)
  const logs = frozen.map((each, i) => ({ ...each, foundIn: handed[i]!.foundIn }))
  if ((await Promise.all(shards.map((shard) => shard.adoptDisplaced(logs)))).includes(false))
    throw new Error('a log directory has failed while it took over partitions that were moved into it')
  await homes.place(handed.map((each) => ({ ...each, directoryId: roots[each.foundIn]!.id })))
  await Promise.all(shards.map((shard) => shard.releaseDisplaced(handed)))
  return handed
}
