// Implements `millrace tier repair`, which rebuilds the manifests and indexes of a folder from the objects that exist.
// It surveys each selected folder (see survey.ts), and carries out the repairs that the surveys have planned.
// commands.ts calls it on the command's main thread, and it needs no broker. restore-folder.ts takes the same steps
// before it restores a topic.
//
// Invariant: a folder that has lost records is left as it is, unless the operator gives `--accept-loss`. The operator
// may have copies of the missing objects, and a repaired manifest would no longer list them.

import { randomUUID } from 'node:crypto'
import type { Result } from '../../../apps/cli/remote.ts'
import type { Folder } from '../service/folders.ts'
import { DamageMarks } from '../service/partition/damage-marks.ts'
import { repairPartition } from '../service/repair/rebuild.ts'
import type { Survey } from '../service/repair/survey.ts'
import { probeConditions } from '../service/stores/probe.ts'
import { type OpenedStore, withStore } from './opened-store.ts'
import { requireSelection, type TierOptions } from './options.ts'
import { findingLine, findingsOf, type PartitionFinding, surveyFolder } from './survey.ts'

/** `--json` prints one of these for each folder whose repair has not failed. */
interface RepairedFolder {
  readonly folder: string
  readonly topic: string
  /** These partitions needed a repair. */
  readonly repaired: readonly number[]
  readonly findings: readonly PartitionFinding[]
}

/** A folder that cannot be repaired is reported, and does not stop the others. */
export function repairFolders(options: TierOptions): Promise<Result> {
  requireSelection(options, 'repair')

  return withStore(options, async (opened) => {
    const { selectedFolders, store, url, report } = opened
    // Manifests are replaced by conditional writes, which is safe only if the store honours the conditions.
    if (!options.dryRun) await probeConditions(store, url)

    const repairedFolders: RepairedFolder[] = []
    for (const folder of selectedFolders) {
      try {
        repairedFolders.push(await repairFolder(folder, opened))
      } catch (error) {
        report.errors.push(`${folder.name}: ${(error as Error).message}`)
      }
    }
    return repairedFolders
  })
}

async function repairFolder(folder: Folder, opened: OpenedStore): Promise<RepairedFolder> {
  const { report } = opened
  const topic = folder.topic.name

  const surveys = await surveyFolder(folder, opened)
  requireLossAccepted(folder, surveys, opened)
  const repaired = await repairPartitions(surveys, opened)
  const findings = findingsOf(surveys)
  // A replica may still have those records, and then uploads them again.
  if (!opened.options.dryRun && findings.some(({ kind }) => kind === 'loss'))
    await new DamageMarks(opened.store).announceRepair(randomUUID())

  if (repaired.length === 0) report.done.push(`${topic} needs no repair`)
  else report.done.push(`repaired ${topic}: partitions ${repaired.join(', ')}`)
  return { folder: folder.name, topic, repaired, findings }
}

/** Reports every finding as a warning. Then it throws if records are lost and `--accept-loss` is not given. */
export function requireLossAccepted(
  folder: Folder,
  surveys: readonly Survey[],
  { options, report }: OpenedStore,
): void {
  const findings = findingsOf(surveys)
  for (const finding of findings) report.warnings.push(findingLine(folder, finding))

  const hasLostRecords = findings.some(({ kind }) => kind === 'loss')
  if (hasLostRecords && !options.acceptLoss) {
    throw new Error(
      'it has lost records, and is left as it is. Put copies of their objects back, or add --accept-loss to go on without them',
    )
  }
}

/** Resolves to the partitions that needed a repair. A dry run only lists them. */
export async function repairPartitions(surveys: readonly Survey[], { options }: OpenedStore): Promise<number[]> {
  const partitions: number[] = []
  for (const [partition, survey] of surveys.entries()) {
    if (!survey.needsRepair) continue
    if (!options.dryRun) await repairPartition(survey)
    partitions.push(partition)
  }
  return partitions
}
