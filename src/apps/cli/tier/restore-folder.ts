// Restores one topic from its folder: verifies and repairs that, creates the topic, and hands the folder over. It may
// be repeated.

import { inheritedConfigs, pinnedConfigs } from '../../../base/config/tier/inherited-configs.ts'
import { TIER_FIRST_EPOCH, TIER_FOLDER, TIER_PAUSED, TIERED } from '../../../base/config/tier/topic-tiering.ts'
import { realClock } from '../../../base/lib/real-env.ts'
import { ErrorCode } from '../../../base/model/error-codes.ts'
import { LATEST } from '../../../base/model/offset-marks.ts'
import { configsOf } from '../../../client/admin/configs.ts'
import { topicsOf } from '../../../client/admin/topics.ts'
import { throwIfError } from '../../../client/client.ts'
import { nameOf } from '../../../client/partitions.ts'
import { readServers } from '../../../services/backup/configs.ts'
import { type Restoring, whenReady } from '../../../services/backup/session.ts'
import type { Configs } from '../../../services/backup/state.ts'
import { createAgain, partitionsOf } from '../../../services/backup/topics.ts'
import type { Folder } from '../../../services/tier/folders.ts'
import { REMOVED_EPOCH } from '../../../services/tier/partition/removal.ts'
import { planned } from '../../../services/tier/repair/rebuild.ts'
import { type OpenedStore, summaryOf } from './opened-store.ts'
import { cleanupOf } from './resume.ts'
import { findingsOf, repairFolder, requireConsent, surveyFolder } from './verify.ts'

/**
 * Clients ignore a lower leader epoch than they have seen, and the lost cluster may have had elections after its last
 * upload.
 */
const EPOCH_MARGIN = 1000

export async function restoreFolder(source: Folder, isAbandoned: boolean, opened: OpenedStore, restoring: Restoring) {
  const { options, folders, report } = opened
  const { isDryRun } = restoring
  const topic = { ...source.topic, name: options.as ?? source.topic.name }
  if (lastEpochOf(source) === REMOVED_EPOCH) throw new Error('some of its partitions have been removed')
  const servers = await readServers(restoring)
  const pinned = { ...(topic.inherited && pinnedConfigs(topic.configs, topic.inherited, servers)) }
  // A name or a replication factor that the cluster refuses shows before any object is read.
  const existing = await topicFor({ ...source, topic }, pinned, { ...restoring, isDryRun: true })
  if (options.as !== undefined && existing.isOld) throw new Error(`the cluster has a topic ${topic.name} already`)

  const surveys = existing.topicId === source.owner ? [] : await surveyFolder(source, opened, isAbandoned)
  requireConsent(source, surveys, opened)
  let folder: Folder = {
    ...source,
    topic,
    manifests: new Map([...source.manifests, ...surveys.map(planned).entries()]),
  }
  if (!isDryRun) {
    if (options.as === undefined) await repairFolder(surveys, opened)
    else folder = { ...folder, name: await folders.copy(surveys, topic, Math.floor(realClock.wallMs())) }
    const { topicId, firstEpoch } = await topicFor(folder, pinned, restoring)
    await folders.handOver(folder, topicId, firstEpoch)
    await whenReady(() => requireServed(folder, restoring))
  }

  const summary = summaryOf(folder)
  const cleanup = cleanupOf(folder, { ...inheritedConfigs(undefined, servers[0]!), ...topic.configs, ...pinned })
  const carried = Object.entries(pinned).map((each) => each.join('='))
  report.done.push(`restored ${topic.name}: ${summary.partitions} partitions, ${summary.bytes} bytes`)
  if (carried.length > 0) report.done.push(`  it keeps the old cluster's ${carried.join(', ')}`)
  report.done.push(...cleanup.map((line) => `  ${line}`))
  if (topic.inherited === undefined)
    report.warnings.push(
      `${topic.name}: the store does not have all configs that were in effect: check its retention before you resume`,
    )
  return { ...summary, findings: findingsOf(surveys), cleanup }
}

/** Creates the topic, or finds the one that an interrupted restore has created. */
async function topicFor(folder: Folder, pinned: Configs, restoring: Restoring) {
  const { name, topic } = folder
  const { client } = restoring
  const firstEpoch = lastEpochOf(folder) + EPOCH_MARGIN
  const configs = {
    ...pinned,
    [TIERED]: 'true',
    [TIER_FOLDER]: name,
    [TIER_FIRST_EPOCH]: `${firstEpoch}`,
    [TIER_PAUSED]: 'true',
  }
  const { value, errors, errorCode } = await createAgain(topic, configs, restoring)
  if (value !== null) return { topicId: value.topicId, firstEpoch, isOld: false }
  if (errorCode !== ErrorCode.TopicAlreadyExists) throw new Error(errors.join())
  const [existing] = await configsOf(client, [{ topic: topic.name }], [TIER_FOLDER, TIER_FIRST_EPOCH])
  const configOf = (key: string) => existing!.configs.find((each) => each.name === key)?.value
  const { topicId } = (await topicsOf(client, [topic.name]))[0]!
  if (configOf(TIER_FOLDER) === name) return { topicId, firstEpoch: Number(configOf(TIER_FIRST_EPOCH)), isOld: true }
  const advice = name.endsWith(topicId)
    ? 'this folder is its tier, so there is nothing to restore. --as makes a copy'
    : 'choose another name with --as, or delete that topic if a client has only auto-created it'
  throw new Error(`the cluster has a topic ${topic.name} already: ${advice}`)
}

async function requireServed({ topic, manifests }: Folder, { cluster }: Restoring): Promise<void> {
  for (const end of await cluster.offsets(partitionsOf(topic), LATEST)) {
    const isBehind = end.offset < (manifests.get(end.partition)?.endOffset ?? 0)
    throwIfError(
      end.errorCode || (isBehind ? ErrorCode.OffsetNotAvailable : 0),
      `${nameOf(end)} is not served yet: see \`millrace status\`, and restore again`,
    )
  }
}

function lastEpochOf({ manifests }: Folder): number {
  return [...manifests.values()].reduce((last, { leaderEpoch }) => Math.max(last, leaderEpoch), 0)
}
