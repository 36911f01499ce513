// `millrace tier verify` and `repair`: hold manifests against their objects, and rebuild them.
import { realClock } from '../../../base/lib/real-env.ts'
import { loadNative } from '../../../base/native/load.ts'
import { readHeartbeats, silenceMsOf } from '../../../services/tier/cluster/heartbeats.ts'
import type { Folder } from '../../../services/tier/folders.ts'
import { DamageMarks } from '../../../services/tier/partition/damage-marks.ts'
import { repairPartition } from '../../../services/tier/repair/rebuild.ts'
import type { Survey } from '../../../services/tier/repair/survey.ts'
import { probeConditions } from '../../../services/tier/stores/probe.ts'
import type { Result } from '../remote.ts'
import { type OpenedStore, requireChoice, summaryOf, type TierOptions, withStore } from './opened-store.ts'

/** The command says so before it reads more than this. */
const SILENT_BYTES_MAX = 2 ** 30

export function verify(options: TierOptions): Promise<Result> {
  return withStore(options, async (opened) => {
    const { found, report, damages, store } = opened
    const json = [] as object[]
    const marks = new DamageMarks(store)
    report.errors.push(...damages)
    if (found.length === 0) report.warnings.push('the store has no topic')
    for (const folder of found) {
      const surveys = await surveyFolder(folder, opened)
      const findings = findingsOf(surveys)
      const summary = summaryOf(folder)
      for (const each of findings) (each.kind === 'note' ? report.warnings : report.errors).push(lineOf(folder, each))
      const isIntact = findings.every(({ kind }) => kind === 'note')
      report.done.push(
        `${summary.topic} is ${isIntact ? (options.quick ? 'complete' : 'intact') : 'damaged'}: ${summary.partitions} partitions, ${summary.bytes} bytes`,
      )
      json.push({ ...summary, isIntact, findings })
      for (const damage of damagesOf(surveys))
        await marks
          .add(damage)
          .catch(({ message }) => report.warnings.push(`the brokers are not told of ${damage.key}: ${message}`))
    }
    return json
  })
}

export function repair(options: TierOptions): Promise<Result> {
  requireChoice(options, 'repair')
  return withStore(options, async (opened) => {
    const { found, report, store, url } = opened
    const json = [] as object[]
    if (!options.dryRun) await probeConditions(store, url)
    for (const folder of found) {
      try {
        const surveys = await surveyFolder(folder, opened)
        requireConsent(folder, surveys, opened)
        const repaired = await repairFolder(surveys, opened)
        report.done.push(
          repaired.length === 0
            ? `${folder.topic.name} needs no repair`
            : `repaired ${folder.topic.name}: partitions ${repaired.join(', ')}`,
        )
        json.push({ folder: folder.name, topic: folder.topic.name, repaired, findings: findingsOf(surveys) })
      } catch (error) {
        report.errors.push(`${folder.name}: ${(error as Error).message}`)
      }
    }
    return json
  })
}

/** With `isAbandoned` the caller knows that no leader uploads to it. */
export async function surveyFolder(
  folder: Folder,
  { store, folders, options }: OpenedStore,
  isAbandoned = false,
): Promise<Survey[]> {
  const { bytes } = summaryOf(folder)
  if (!options.quick && bytes > SILENT_BYTES_MAX)
    options.say(`reading ${bytes} bytes of ${folder.topic.name}; --quick only checks that they exist`)
  const isInUse =
    !isAbandoned &&
    (await readHeartbeats(store)).some(
      (each) => each.topicIds.includes(folder.owner) && realClock.wallMs() - each.atMs < silenceMsOf(each),
    )
  return folders.survey(folder, { depth: options.quick ? 'quick' : 'full', isInUse, crc32c: loadNative().crc32c })
}

/** Reports all findings, and throws if records are lost that the user has not given up. */
export function requireConsent(folder: Folder, surveys: readonly Survey[], { options, report }: OpenedStore): void {
  const findings = findingsOf(surveys)
  for (const each of findings) report.warnings.push(lineOf(folder, each))
  if (!options.acceptLoss && findings.some(({ kind }) => kind === 'loss'))
    throw new Error(
      'it has lost records, and is left as it is. Put copies of their objects back, or add --accept-loss to go on without them',
    )
}

/** Resolves to the partitions that needed it. */
export async function repairFolder(surveys: readonly Survey[], { options }: OpenedStore): Promise<number[]> {
  const partitions = [...surveys.keys()].filter((partition) => surveys[partition]!.needsRepair)
  if (!options.dryRun) for (const partition of partitions) await repairPartition(surveys[partition]!)
  return partitions
}

export function findingsOf(surveys: readonly Survey[]) {
  return surveys.flatMap(({ findings }, partition) => findings.map((finding) => ({ partition, ...finding })))
}

function damagesOf(surveys: readonly Survey[]) {
  return surveys.flatMap(({ pieces }) => pieces.flatMap(({ listed, scan }) => (listed && scan?.damage) ?? []))
}

function lineOf({ topic }: Folder, { partition, message }: { partition: number; message: string }): string {
  return `${topic.name}-${partition}: ${message}`
}
