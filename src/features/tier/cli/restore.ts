// Implements `millrace tier restore`, which brings the tiered topics of a lost cluster back in a new one. With `--all`
// it also restores that cluster's saved state: its schemas, configs, offsets, ACLs, quotas, users and other topics.
// commands.ts calls it on the command's main thread, with connections to the new cluster.
//
// A restore copies no records, except with `--as`. Each topic has a folder in the store, and the restore hands that
// folder over to a new topic. The old cluster can no longer write to it then. The steps are:
// 1. Check that the new brokers use this store (guards.ts).
// 2. Choose the folders and the state (restore-choice.ts).
// 3. Check that no running cluster still uses those folders (guards.ts).
// 4. Restore each folder (restore-folder.ts). If there is a state, features/tier/service/backup/restore-state.ts calls
// back for
//    this step, because some parts of the state must come before the records and others after them.

import type { Result } from '../../../apps/cli/remote.ts'
import { InputError } from '../../../apps/cli/terminal.ts'
import { requireAllTopics } from '../../../client/admin/hidden.ts'
import { topicsOf } from '../../../client/admin/topics.ts'
import type { ClusterSession, RestoreContext } from '../../../services/transfer/session.ts'
import { restoreState, type TieredOutcomes } from '../service/backup/restore-state.ts'
import { Sealer } from '../service/backup/sealed-keys.ts'
import type { Folder } from '../service/folders.ts'
import { probeConditions } from '../service/stores/probe.ts'
import { requireSameStore, requireUnused } from './guards.ts'
import { type OpenedStore, withStore } from './opened-store.ts'
import { requireSelection, type TierOptions } from './options.ts'
import { chooseWhatToRestore, type RestoreChoice } from './restore-choice.ts'
import { type RestoredFolder, restoreFolder } from './restore-folder.ts'

const ADVICE_IF_IN_USE =
  'For a drill, restore a copy of the store, or one topic with --as. To fence that cluster, add --force'

interface RestorePlan extends RestoreChoice {
  /** The command has looked for a running cluster that uses these folders, and has found none. */
  readonly abandonedFolders: readonly Folder[]
}

export function restoreFromStore(options: TierOptions, session: ClusterSession): Promise<Result> {
  requireSelection(options, 'restore')
  const hasStateFlags = options.state !== undefined || options.skip !== undefined
  if (hasStateFlags && !options.all) throw new InputError('--state and --skip go with --all')

  return withStore(options, async (opened) => {
    const context: RestoreContext = {
      ...session,
      report: opened.report,
      isDryRun: options.dryRun ?? false,
      replicationFactor: options.replicationFactor,
    }
    const plan = await planRestore(opened, session)
    return carryOut(plan, opened, context)
  })
}

/** Takes steps 1 to 3. It throws before anything is restored if one of the checks fails. */
async function planRestore(opened: OpenedStore, { client, cluster }: ClusterSession): Promise<RestorePlan> {
  const { options, store, url } = opened
  await requireSameStore(opened, cluster)

  // The folder of a hidden topic would pass for abandoned.
  await requireAllTopics(client, 'a restore')
  const localTopics = await topicsOf(client, null)
  const localTopicIds = new Set<string>(localTopics.map(({ topicId }) => topicId))
  const choice = chooseWhatToRestore(opened, localTopicIds)

  // `--force` takes the folders even from a cluster that runs, and `--as` only reads them. A folder that a topic of
  // this cluster owns, as after an interrupted restore, is taken from nobody.
  const skipsHeartbeats = options.force || options.as !== undefined
  const foreignFolders = choice.folders.filter(({ owner }) => !localTopicIds.has(owner))
  const abandonedFolders = skipsHeartbeats ? [] : foreignFolders
  await requireUnused(abandonedFolders, opened, ADVICE_IF_IN_USE)

  // Manifests are replaced by conditional writes, which fence the old cluster only if the store honours the conditions.
  if (!options.dryRun) await probeConditions(store, url)
  return { ...choice, abandonedFolders }
}

/** Takes step 4, and resolves to the folders that are restored. */
async function carryOut(plan: RestorePlan, opened: OpenedStore, context: RestoreContext): Promise<RestoredFolder[]> {
  const { options, settings, report } = opened
  const { state } = plan

  let restoredFolders: RestoredFolder[] = []
  const restoreTieredTopics = async () => {
    const { restored, outcomes } = await restoreChosenFolders(plan, opened, context)
    restoredFolders = restored
    return outcomes
  }

  if (state === undefined) {
    await restoreTieredTopics()
  } else {
    const savedAt = new Date(state.savedAtMs).toISOString()
    report.done.push(`the state is that of the cluster ${state.clusterId} at ${savedAt}`)
    const sealer = Sealer.of(settings['millrace.state.secret'])
    await restoreState(state, { skip: options.skip ?? [], sealer, restoreTieredTopics }, context)
  }

  if (restoredFolders.length > 0) {
    report.done.push('retention and compaction of restored topics are paused until `millrace tier resume`')
  }
  return restoredFolders
}

/** A folder that cannot be restored is reported, and does not stop the others. */
async function restoreChosenFolders(
  { folders, state, abandonedFolders }: RestorePlan,
  opened: OpenedStore,
  context: RestoreContext,
): Promise<{ restored: RestoredFolder[]; outcomes: TieredOutcomes }> {
  // The state still lists a topic that was deleted after the last save. Its outcome stays false, so that the rest of
  // the restore does not take it for a missing topic.
  const deletedFolders = opened.selectedFolders.filter(
    ({ deletedAtMs, owner }) => deletedAtMs !== null && state?.topicIds.includes(owner),
  )
  const outcomes = new Map([...deletedFolders, ...folders].map(({ topic }) => [topic.name, false]))

  const restored: RestoredFolder[] = []
  for (const folder of folders) {
    try {
      requireUniqueTopicName(folder, folders)
      const isAbandoned = abandonedFolders.includes(folder)
      restored.push(await restoreFolder(folder, isAbandoned, opened, context))
      outcomes.set(folder.topic.name, true)
    } catch (error) {
      opened.report.errors.push(`${folder.name}: ${(error as Error).message}`)
    }
  }
  return { restored, outcomes }
}

/** Folders have the same topic name if a topic was created again, or if several clusters share the store. */
function requireUniqueTopicName(folder: Folder, folders: readonly Folder[]): void {
  const isAmbiguous = folders.some((other) => other !== folder && other.topic.name === folder.topic.name)
  if (isAmbiguous) throw new Error('another folder has a topic of this name: choose one with --folder')
}
