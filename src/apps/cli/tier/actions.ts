// The work of `millrace tier` and `millrace state`. This file lists and removes folders.
import { realClock } from '../../../base/lib/real-env.ts'
import { probeConditions } from '../../../services/tier/stores/probe.ts'
import type { Result } from '../remote.ts'
import { table } from '../table.ts'
import { requireUnused } from './guards.ts'
import { summaryOf, type TierOptions, withStore } from './opened-store.ts'

export { restore } from './restore.ts'
export { resume } from './resume.ts'
export { exportState, importState, listStates } from './state.ts'
export { repair, verify } from './verify.ts'

export function list(options: TierOptions): Promise<Result> {
  return withStore(options, async ({ found, report }) => {
    const json = found.map(summaryOf)
    const rows = json.map(({ topic, partitions, bytes, deletedAt, folder }) => [
      topic,
      partitions,
      bytes,
      deletedAt ?? 'no',
      folder,
    ])
    report.done.push(...table(['TOPIC', 'PARTITIONS', 'BYTES', 'DELETED', 'FOLDER'], rows).split('\n'))
    report.errors.push(...found.flatMap(({ damages }) => damages))
    return json
  })
}

export function remove(options: TierOptions): Promise<Result> {
  return withStore(options, async (opened) => {
    const { store, url, folders, report } = opened
    const folder = opened.found[0]!
    if (folder.deletedAtMs === null && !options.force)
      throw new Error(
        `${folder.name} is not marked as deleted, so a cluster may still need it. If that cluster is gone, add --force`,
      )
    await requireUnused([folder], opened, 'Delete the topic there')
    await probeConditions(store, url)
    await folders.remove(folder, Math.floor(realClock.wallMs()))
    report.done.push(`removed ${folder.name}`)
    return { removed: folder.name }
  })
}
