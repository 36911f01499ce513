// Implements `millrace tier list`, which prints a row for each folder of the store. A folder has the objects of one
// tiered topic. The command checks no records, changes nothing, and needs no broker. commands.ts calls it on the
// command's main thread.

import type { Result } from '../../../apps/cli/remote.ts'
import { table } from '../../../apps/cli/table.ts'
import { summarizeFolder } from './folder-summary.ts'
import { withStore } from './opened-store.ts'
import type { TierOptions } from './options.ts'

const COLUMNS = ['TOPIC', 'PARTITIONS', 'BYTES', 'DELETED', 'FOLDER']

export function listFolders(options: TierOptions): Promise<Result> {
  return withStore(options, async ({ selectedFolders, report }) => {
    const summaries = selectedFolders.map(summarizeFolder)
    const rows = summaries.map(({ topic, partitions, bytes, deletedAt, folder }) => [
      topic,
      partitions,
      bytes,
      deletedAt ?? 'no',
      folder,
    ])
    report.done.push(...table(COLUMNS, rows).split('\n'))

    const manifestDamages = selectedFolders.flatMap(({ damages }) => damages)
    report.errors.push(...manifestDamages)
    return summaries
  })
}
