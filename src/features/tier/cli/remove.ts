// Implements `millrace tier remove`, which deletes the records of one folder from the store for good. A folder has the
// objects of one tiered topic. commands.ts calls it on the command's main thread, and it needs no broker.
//
// The store may have the only copy of those records. So a folder that is not marked as deleted needs `--force`, and
// even `--force` does not remove one that a running cluster uses.

import type { Result } from '../../../apps/cli/remote.ts'
import { realClock } from '../../../base/lib/real-env.ts'
import { probeConditions } from '../service/stores/probe.ts'
import { requireUnused } from './guards.ts'
import { withStore } from './opened-store.ts'
import type { TierOptions } from './options.ts'

export function removeFolder(options: TierOptions): Promise<Result> {
  return withStore(options, async (opened) => {
    const { store, url, folders, selectedFolders, report } = opened
    // `--folder` is a required flag, and `withStore` has thrown if no folder has that name.
    const folder = selectedFolders[0]!

    if (folder.deletedAtMs === null && !options.force) {
      throw new Error(
        `${folder.name} is not marked as deleted, so a cluster may still need it. If that cluster is gone, add --force`,
      )
    }
    await requireUnused([folder], opened, 'Delete the topic there')
    // Manifests are replaced by conditional writes, which is safe only if the store honours the conditions.
    await probeConditions(store, url)

    await folders.remove(folder, Math.floor(realClock.wallMs()))
    report.done.push(`removed ${folder.name}`)
    return { removed: folder.name }
  })
}
