// Restores one tiered topic from its folder in the store. restore.ts calls it for each chosen folder, on the command's
// main thread. The steps are:
// 1. Have the controller validate the topic, without creating it.
// 2. Survey the folder, which compares its manifests with its objects (survey.ts).
// 3. Repair the folder. With `--as`, copy it instead, and leave the original as it is.
// 4. Create the topic, with a config that names the folder. It gets its travelling state back.
// 5. Hand the folder over: write the new topic's id into each manifest as its owner. Only the owner's replicas may use
//    a folder, so this admits the new leaders and fences the old ones.
// 6. Wait until the leaders serve the restored offsets.
//
// A dry run ends after step 2. Without `--as`, every step can be repeated, so a second run completes an interrupted
// one. The topic is created with retention and compaction paused, so that the operator can first see what they would
// delete. resume.ts ends that pause.

import type { BrokerSettingLookup } from '../../../base/config/topic-configs.ts'
import { realClock } from '../../../base/lib/real-env.ts'
import { ErrorCode } from '../../../base/model/error-codes.ts'
import { LATEST } from '../../../base/model/offset-marks.ts'
import { configsOf } from '../../../client/admin/configs.ts'
import { topicsOf } from '../../../client/admin/topics.ts'
import { throwIfError } from '../../../client/client.ts'
import { nameOf, partitionsOfTopic } from '../../../client/partitions.ts'
import { readBrokerSettings } from '../../../services/transfer/configs.ts'
import type { Report } from '../../../services/transfer/report.ts'
import { type RestoreContext, retryUntilReady } from '../../../services/transfer/session.ts'
import { restoreTravellingStates } from '../../../services/transfer/travelling.ts'
import { inheritedConfigs, pinnedConfigs } from '../config/inherited-configs.ts'
import { TIER_FIRST_EPOCH, TIER_FOLDER, TIER_PAUSED, TIERED } from '../config/topic-tiering.ts'
import type { Configs } from '../service/backup/state.ts'
import { createSavedTopic } from '../service/backup/topics.ts'
import type { Folder } from '../service/folders.ts'
import { REMOVED_EPOCH } from '../service/partition/removal.ts'
import { planned } from '../service/repair/rebuild.ts'
import type { Survey } from '../service/repair/survey.ts'
import { previewCleanup } from './cleanup-preview.ts'
import { type FolderSummary, summarizeFolder } from './folder-summary.ts'
import type { OpenedStore } from './opened-store.ts'
import { repairPartitions, requireLossAccepted } from './repair.ts'
import { findingsOf, type PartitionFinding, surveyFolder } from './survey.ts'

/**
 * The leader epochs of a restored topic begin this far above the last one in the store. Clients ignore a leader with a
 * lower epoch than they have seen. The next higher epoch would not be enough, because the lost cluster may have had
 * elections after its last upload. Their number is unknown, so the margin was chosen, not measured. A generous one
 * costs little, since an epoch has 31 bits.
 */
const LEADER_EPOCH_MARGIN = 1000

/** `--json` prints one of these for each restored folder. */
export interface RestoredFolder extends FolderSummary {
  readonly findings: readonly PartitionFinding[]
  /** These lines say what retention and compaction would delete once they are resumed. */
  readonly cleanup: readonly string[]
}

/** This is the topic of the new cluster that gets the folder. */
interface TargetTopic {
  readonly topicId: string
  readonly firstEpoch: number
  /** An earlier run of the restore has created it. */
  readonly existedBefore: boolean
}

/**
 * `isAbandoned` says that the caller has seen the folder's cluster stay silent. The survey then ignores that cluster's
 * last heartbeat, and does not take an unfinished object for an upload in progress.
 */
export async function restoreFolder(
  original: Folder,
  isAbandoned: boolean,
  opened: OpenedStore,
  context: RestoreContext,
): Promise<RestoredFolder> {
  const { options, folders, report } = opened
  const isCopy = options.as !== undefined
  const topic = { ...original.topic, name: options.as ?? original.topic.name }
  if (lastLeaderEpochOf(original) === REMOVED_EPOCH) throw new Error('some of its partitions have been removed')

  // Where the new brokers have other defaults than the old ones, the topic gets the old values as configs of its own.
  const settingsOfEachBroker = await readBrokerSettings(context)
  const oldDefaults = topic.inherited ? pinnedConfigs(topic.configs, topic.inherited, settingsOfEachBroker) : {}

  // A survey may download the whole topic, so a name or a replication factor that the cluster refuses is found first.
  const validated = await createOrFindTopic({ ...original, topic }, oldDefaults, { ...context, isDryRun: true })
  if (isCopy && validated.existedBefore) throw new Error(`the cluster has a topic ${topic.name} already`)

  // If an earlier run has handed the folder over, that run has also surveyed and repaired it. The folder's owner is
  // that of its first partition, which is handed over last.
  const isHandedOver = validated.topicId === original.owner
  const surveys = isHandedOver ? [] : await surveyFolder(original, opened, isAbandoned)
  requireLossAccepted(original, surveys, opened)

  let folder: Folder = { ...original, topic, manifests: manifestsAfterRepair(original, surveys) }
  if (!context.isDryRun) {
    if (isCopy) {
      // The copy counts as deleted until it is handed over, so that `restore --all` skips an unfinished one.
      const deletedAtMs = Math.floor(realClock.wallMs())
      const copyName = await folders.copy(surveys, topic, deletedAtMs)
      folder = { ...folder, name: copyName }
    } else {
      await repairPartitions(surveys, opened)
    }

    const { topicId, firstEpoch } = await createOrFindTopic(folder, oldDefaults, context)
    await restoreTravellingStates(topic, 'kept', context)
    await folders.handOver(folder, topicId, firstEpoch)
    await retryUntilReady(() => requireServed(folder, context))
  }

  const summary = summarizeFolder(folder)
  const cleanup = previewCleanup(folder, effectiveConfigsOf(folder, oldDefaults, settingsOfEachBroker))
  reportRestoredTopic(folder, summary, oldDefaults, cleanup, report)
  return { ...summary, findings: findingsOf(surveys), cleanup }
}

/** Returns the manifests as the repair will leave them, so that a dry run reports the same as the real run. */
function manifestsAfterRepair({ manifests }: Folder, surveys: readonly Survey[]): Folder['manifests'] {
  const repaired = new Map(manifests)
  for (const [partition, survey] of surveys.entries()) repaired.set(partition, planned(survey))
  return repaired
}

/** In a dry run the topic is only validated, and the id of a topic that would be new has no meaning. */
async function createOrFindTopic(folder: Folder, oldDefaults: Configs, context: RestoreContext): Promise<TargetTopic> {
  const firstEpoch = lastLeaderEpochOf(folder) + LEADER_EPOCH_MARGIN
  const overrides = {
    ...oldDefaults,
    [TIERED]: 'true',
    [TIER_FOLDER]: folder.name,
    [TIER_FIRST_EPOCH]: `${firstEpoch}`,
    [TIER_PAUSED]: 'true',
  }

  const { value: created, errors, errorCode } = await createSavedTopic(folder.topic, overrides, context)
  if (created !== null) return { topicId: created.topicId, firstEpoch, existedBefore: false }
  if (errorCode !== ErrorCode.TopicAlreadyExists) throw new Error(errors.join())
  return findTopicOfEarlierRun(folder, context)
}

/** The topic exists. Its config names the folder if an earlier run has created it, and otherwise this throws. */
async function findTopicOfEarlierRun(folder: Folder, { client }: RestoreContext): Promise<TargetTopic> {
  const topicName = folder.topic.name
  const [description] = await configsOf(client, [{ topic: topicName }], [TIER_FOLDER, TIER_FIRST_EPOCH])
  const configValue = (configName: string) => description!.configs.find(({ name }) => name === configName)?.value
  const [metadata] = await topicsOf(client, [topicName])
  const { topicId } = metadata!

  if (configValue(TIER_FOLDER) === folder.name) {
    return { topicId, firstEpoch: Number(configValue(TIER_FIRST_EPOCH)), existedBefore: true }
  }

  // A folder that a topic has created itself ends with that topic's id. If that is the existing topic, the command was
  // aimed at the cluster that still runs, and the advice to delete the topic would destroy these very records.
  const isTopicsOwnFolder = folder.name.endsWith(topicId)
  const advice = isTopicsOwnFolder
    ? 'this folder is its tier, so there is nothing to restore. --as makes a copy'
    : 'choose another name with --as, or delete that topic if a client has only auto-created it'
  throw new Error(`the cluster has a topic ${topicName} already: ${advice}`)
}

/** Throws unless the leader of each partition has reached the end offset of its manifest. */
async function requireServed({ topic, manifests }: Folder, { cluster }: RestoreContext): Promise<void> {
  for (const end of await cluster.offsets(partitionsOfTopic(topic), LATEST)) {
    const failure = `${nameOf(end)} is not served yet: see \`millrace status\`, and restore again`
    throwIfError(end.errorCode, failure)

    // `retryUntilReady` tries again after this error code.
    const restoredEndOffset = manifests.get(end.partition)?.endOffset ?? 0
    if (end.offset < restoredEndOffset) throwIfError(ErrorCode.OffsetNotAvailable, failure)
  }
}

function lastLeaderEpochOf({ manifests }: Folder): number {
  return [...manifests.values()].reduce((highest, { leaderEpoch }) => Math.max(highest, leaderEpoch), 0)
}

/** The configs are worked out here and not read from the cluster, because a dry run has not created the topic. */
function effectiveConfigsOf(
  { topic }: Folder,
  oldDefaults: Configs,
  settingsOfEachBroker: BrokerSettingLookup[],
): Configs {
  const newDefaults = inheritedConfigs(undefined, settingsOfEachBroker[0]!)
  return { ...newDefaults, ...topic.configs, ...oldDefaults }
}

function reportRestoredTopic(
  { topic }: Folder,
  { partitions, bytes }: FolderSummary,
  oldDefaults: Configs,
  cleanup: readonly string[],
  report: Report,
): void {
  report.done.push(`restored ${topic.name}: ${partitions} partitions, ${bytes} bytes`)

  const keptDefaults = Object.entries(oldDefaults).map(([name, value]) => `${name}=${value}`)
  if (keptDefaults.length > 0) report.done.push(`  it keeps the old cluster's ${keptDefaults.join(', ')}`)
  for (const line of cleanup) report.done.push(`  ${line}`)

  if (topic.inherited === undefined) {
    report.warnings.push(
      `${topic.name}: the store does not have all configs that were in effect: check its retention before you resume`,
    )
  }
}
