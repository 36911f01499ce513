// Ends the tier of a deleted topic's partition. The emptied manifest stays, and fences leaders that have not heard of the deletion.
import { type Manifest, startingAt } from '../format/manifest.ts'
import type { ManifestObject } from './manifest-object.ts'

/** No leader gets this epoch, so the sweep takes every object, and no restore follows. */
export const REMOVED_EPOCH = 2 ** 31

/**
 * Marks the manifest as deleted, and with `isDue` removes its objects. `deleted` stands in for a missing manifest. Resolves to true if
 * nothing was left to do, which is also so for the manifest of another owner.
 */
export async function removePartition(object: ManifestObject, deleted: Manifest, isDue: boolean): Promise<boolean> {
  const before = await object.read()
  const old = before?.manifest ?? deleted
  if (old.owner !== deleted.owner) return true
  if (before !== null && old.leaderEpoch === REMOVED_EPOCH) return (await object.sweep(before)) === 0
  const marked = { ...old, deletedAtMs: old.deletedAtMs ?? deleted.deletedAtMs }
  if (isDue)
    await object.sweep(await object.write(before, { ...startingAt(marked, old.endOffset), leaderEpoch: REMOVED_EPOCH }))
  else if (before === null || old.deletedAtMs === null) await object.write(before, marked)
  return false
}
