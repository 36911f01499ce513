// Implements `millrace tier verify`, which checks that the store has every record that its manifests list. It surveys
// each selected folder (see survey.ts), and exits with 1 if anything is damaged or lost. commands.ts calls it on the
// command's main thread. It needs no broker, and may run beside a cluster.
//
// It repairs nothing. All that it writes is a damage mark for each damaged object: a note in the store that makes the
// brokers show the damage, and makes a leader that still has the records upload them again.

import type { Result } from '../../../apps/cli/remote.ts'
import type { Report } from '../../../services/transfer/report.ts'
import type { Folder } from '../service/folders.ts'
import { DamageMarks } from '../service/partition/damage-marks.ts'
import type { Survey } from '../service/repair/survey.ts'
import { type FolderSummary, summarizeFolder } from './folder-summary.ts'
import { type OpenedStore, withStore } from './opened-store.ts'
import type { TierOptions } from './options.ts'
import { findingLine, findingsOf, type PartitionFinding, surveyFolder } from './survey.ts'

/** `--json` prints one of these for each folder. */
interface VerifiedFolder extends FolderSummary {
  readonly isIntact: boolean
  readonly findings: readonly PartitionFinding[]
}

export function verifyFolders(options: TierOptions): Promise<Result> {
  return withStore(options, async (opened) => {
    const { selectedFolders, stateDamages, store, report } = opened
    const marks = new DamageMarks(store)
    report.errors.push(...stateDamages)
    if (selectedFolders.length === 0) report.warnings.push('the store has no topic')

    const verified: VerifiedFolder[] = []
    for (const folder of selectedFolders) {
      const surveys = await surveyFolder(folder, opened)
      verified.push(reportVerdict(folder, surveys, opened))
      await markDamagedObjects(surveys, marks, report)
    }
    return verified
  })
}

function reportVerdict(folder: Folder, surveys: readonly Survey[], { options, report }: OpenedStore): VerifiedFolder {
  const findings = findingsOf(surveys)
  const summary = summarizeFolder(folder)
  for (const finding of findings) {
    const line = findingLine(folder, finding)
    if (finding.kind === 'note') report.warnings.push(line)
    else report.errors.push(line)
  }

  // A quick check has not read the records, so it can only say that all of them are there.
  const goodVerdict = options.quick ? 'complete' : 'intact'
  const isIntact = findings.every(({ kind }) => kind === 'note')
  const verdict = isIntact ? goodVerdict : 'damaged'
  report.done.push(`${summary.topic} is ${verdict}: ${summary.partitions} partitions, ${summary.bytes} bytes`)

  return { ...summary, isIntact, findings }
}

/** A mark that cannot be written, as with read-only access to the store, causes only a warning. */
async function markDamagedObjects(surveys: readonly Survey[], marks: DamageMarks, report: Report): Promise<void> {
  // Each of a survey's `pieces` is one range of offsets. Only those that the manifest lists matter to the brokers.
  const listedRanges = surveys.flatMap(({ pieces }) => pieces).filter(({ listed }) => listed !== undefined)
  const damages = listedRanges.flatMap(({ scan }) => scan?.damage ?? [])

  for (const damage of damages) {
    await marks.add(damage).catch(({ message }) => {
      report.warnings.push(`the brokers are not told of ${damage.key}: ${message}`)
    })
  }
}
