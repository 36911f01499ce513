// Hands each partition whose files an operator has moved to a shard of the directory where they are now. Its former
// shard has recovered it, with the journals that may have had its newest records.
//
// Thread: control, after the first checkpoints of a start and before the journals open. So nothing is appended, and
// the rows of both shards describe the same records until the metadata says whose counts.
import type { Disk } from '../../../base/lib/env.ts'
import { forEachLimited } from '../../../base/lib/limited.ts'
import { dirname } from '../../../base/lib/paths.ts'
import { ifUnreadable } from '../../../base/lib/unreadable.ts'
import type { DisplacedPartition, Homes, Root } from '../../../storage/shard-storage/relocation/whereabouts.ts'
import type { MovingShard, OwnedPartition } from '../../shard/changes/changing-shard.ts'
import { movePartitions } from '../scaling/partition-mover.ts'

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

export interface DisplacedOptions {
  readonly shards: ReadonlyMap<number, { readonly changes: MovingShard }>
  readonly roots: readonly Root[]
  readonly homes: Pick<Homes, 'place'>
}

/** Resolves to those that it has handed over. Rejects if a directory fails meanwhile. */
export async function handOverDisplaced(
  { shards, roots, homes }: DisplacedOptions,
  displaced: readonly DisplacedPartition[],
): Promise<DisplacedPartition[]> {
  if (displaced.length === 0) return []
  const keyOf = ({ topicId, partition }: OwnedPartition) => `${topicId} ${partition}`
  const byKey = new Map(displaced.map((each) => [keyOf(each), each]))
  const foundOf = (move: OwnedPartition) => byKey.get(keyOf(move))!
  const commit = (taken: readonly OwnedPartition[]) =>
    homes.place(taken.map(foundOf).map((each) => ({ ...each, directoryId: roots[each.foundIn]!.id })))
  const moves = (await Promise.all(Array.from(shards.values(), ({ changes }) => changes.displacedMoves()))).flat()
  const obstacles = await movePartitions(shards, moves, { files: 'displaced', waitMsMax: 0, commit })
  if (obstacles.some((obstacle) => obstacle !== null))
    throw new Error('a log directory has failed while partitions were handed over that had been moved by hand')
  return moves.map(foundOf)
}
