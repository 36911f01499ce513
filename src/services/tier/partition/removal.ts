// Ends the tier of a deleted topic's partition. The emptied manifest stays, and fences leaders that have not heard of
// the deletion.
import { type Manifest, startingAt } from '../format/manifest.ts'
import type { ManifestObject, Revision } from './manifest-object.ts'

/** No leader gets this epoch, so no upload and no restore follows. */
export const REMOVED_EPOCH = 2 ** 31

/**
 * Marks the manifest as deleted, and with `isDue` removes its objects. `deleted` stands in for a missing manifest.
 * Resolves to true if nothing was left to do, which is also so for the manifest of another owner.
 */
export async function removePartition(object: ManifestObject, deleted: Manifest, isDue: boolean): Promise<boolean> {
  const before = await object.readOrRequireEmpty()
  const old = before?.manifest ?? deleted
  if (old.owner !== deleted.owner) return true
  const marked = { ...old, deletedAtMs: old.deletedAtMs ?? deleted.deletedAtMs }
  if (isDue || old.leaderEpoch === REMOVED_EPOCH) return emptyPartition(object, before, marked)
  if (before === null || old.deletedAtMs === null) await object.write(before, marked)
  return false
}

/** The deletion of a topic accounts for every run in its folder. Resolves to true if it was empty already. */
export async function emptyPartition(
  object: ManifestObject,
  before: Revision | null,
  deleted: Manifest,
): Promise<boolean> {
  const wasRemoved = before?.manifest.leaderEpoch === REMOVED_EPOCH
  if (!wasRemoved) await object.write(before, { ...startingAt(deleted, deleted.endOffset), leaderEpoch: REMOVED_EPOCH })
  const left = await object.list()
  await object.remove(left)
  return wasRemoved && left.length === 0
}
