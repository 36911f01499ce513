// Removes one partition of a deleted topic from the store. That takes two steps:
//
// 1. The manifest is marked as deleted, which stops all leaders. The records stay, so the topic can still be restored.
// 2. After `millrace.tier.delete.delay.ms` the manifest is emptied, and all other objects are removed.
//
// The tier thread calls `removePartition` on behalf of features/tier/control/tier-deletions.ts. Every broker does so,
// and repeats it until nothing is left, so both steps are safe to repeat. `millrace tier remove` takes only the second
// step.
//
// Invariant: the emptied manifest stays for good. It fences a leader that has not heard of the deletion, and that would
// otherwise create a new manifest and go on uploading.
import { type Manifest, startingAt } from '../format/manifest.ts'
import type { PartitionFolder, Revision } from './partition-folder.ts'

/**
 * An emptied manifest has this leader epoch. It lies above every 32-bit epoch, so no leader and no restore can take the
 * manifest over.
 */
export const REMOVED_EPOCH = 2 ** 31

/**
 * Takes the first step, or with `isDue` the second. `deleted` is an empty manifest with the topic's id and the time of
 * its deletion. It is also what gets written if the partition has no manifest yet.
 *
 * Resolves to true if nothing was left to do, so that the caller need not come back.
 */
export async function removePartition(folder: PartitionFolder, deleted: Manifest, isDue: boolean): Promise<boolean> {
  // This rejects if the manifest is corrupt, or is missing beside its records. `millrace tier remove` handles both.
  const previous = await folder.readManifestForWrite()
  const manifest = previous?.manifest ?? deleted

  // A restore may have handed the folder to another topic since the deletion.
  if (manifest.owner !== deleted.owner) return true

  // Another broker may be a step ahead. Its time of deletion stays, and a removal that it has begun is finished.
  const marked = { ...manifest, deletedAtMs: manifest.deletedAtMs ?? deleted.deletedAtMs }
  const hasRemovalBegun = manifest.leaderEpoch === REMOVED_EPOCH
  if (isDue || hasRemovalBegun) return emptyPartition(folder, previous, marked)

  const isMarkedInStore = previous !== null && manifest.deletedAtMs !== null
  if (!isMarkedInStore) await folder.writeManifest(previous, marked)
  return false
}

/**
 * Replaces the revision `previous` with an emptied `deleted`, and then removes every run and page. Unlike a sweep, it
 * needs no reason for each object, because the whole topic is deleted.
 *
 * Resolves to true only if it found all that done. An upload may have been in flight during an earlier call.
 */
export async function emptyPartition(
  folder: PartitionFolder,
  previous: Revision | null,
  deleted: Manifest,
): Promise<boolean> {
  const wasEmptied = previous?.manifest.leaderEpoch === REMOVED_EPOCH
  if (!wasEmptied) {
    await folder.writeManifest(previous, { ...startingAt(deleted, deleted.endOffset), leaderEpoch: REMOVED_EPOCH })
  }

  const remainingGroups = await folder.listGroups()
  await folder.removeGroups(remainingGroups)
  return wasEmptied && remainingGroups.length === 0
}
