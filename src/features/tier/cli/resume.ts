// Implements `millrace tier resume`, the last step after a restore. A restore creates each tiered topic with a config
// that pauses retention and compaction. This command shows what they would delete (cleanup-preview.ts), and then
// deletes that config. commands.ts calls it on the command's main thread, with connections to the restored cluster.
//
// Invariant: a topic that may lose records stays paused unless the operator gives `--yes`. The store may have the only
// copy of those records.

import type { Result } from '../../../apps/cli/remote.ts'
import { deleteConfigs, TOPIC as TOPIC_RESOURCE } from '../../../client/admin/configs.ts'
import { requireAllTopics } from '../../../client/admin/hidden.ts'
import { topicsOf } from '../../../client/admin/topics.ts'
import type { Client } from '../../../client/client.ts'
import { describeResources } from '../../../services/transfer/configs.ts'
import type { ClusterSession } from '../../../services/transfer/session.ts'
import { TIER_PAUSED } from '../config/topic-tiering.ts'
import type { Configs } from '../service/backup/state.ts'
import type { Folder } from '../service/folders.ts'
import { previewCleanup } from './cleanup-preview.ts'
import { type OpenedStore, withStore } from './opened-store.ts'
import { requireSelection, type TierOptions } from './options.ts'

/** `--json` prints one of these for each topic that was paused. */
interface ResumeOutcome {
  readonly topic: string
  readonly isResumed: boolean
  /** These lines say what retention and compaction would delete. */
  readonly cleanup: readonly string[]
}

export function resumeRetentionAfterRestore(options: TierOptions, { client }: ClusterSession): Promise<Result> {
  requireSelection(options, 'resume')

  return withStore(options, async (opened) => {
    const foldersByTopic = await findLocalFolders(client, opened)
    const resources = Array.from(foldersByTopic.keys(), (resourceName) => ({
      resourceType: TOPIC_RESOURCE,
      resourceName,
    }))

    const outcomes: ResumeOutcome[] = []
    for await (const description of describeResources(client, resources)) {
      const configs = Object.fromEntries(description.configs.map(({ name, value }) => [name, value ?? '']))
      if (configs[TIER_PAUSED] !== 'true') continue

      const folder = foldersByTopic.get(description.resourceName)!
      outcomes.push(await resumeTopic(client, folder, configs, opened))
    }

    if (outcomes.length === 0) opened.report.done.push('no such topic is paused')
    return outcomes
  })
}

/** Resolves to the selected folders that belong to a topic of this cluster, by topic name. Throws if there is none. */
async function findLocalFolders(client: Client, { selectedFolders, url }: OpenedStore): Promise<Map<string, Folder>> {
  await requireAllTopics(client, 'finding the paused ones')
  const localTopics = await topicsOf(client, null)
  const localTopicIds = new Set<string>(localTopics.map(({ topicId }) => topicId))

  const localFolders = selectedFolders.filter(({ owner }) => localTopicIds.has(owner))
  if (localFolders.length === 0) throw new Error(`no such topic of this cluster has its folder in ${url}`)

  // A folder has its owner's name even after `restore --as`, because that makes a copy under the new name.
  return new Map(localFolders.map((folder) => [folder.topic.name, folder]))
}

async function resumeTopic(
  client: Client,
  folder: Folder,
  configs: Configs,
  { options, report }: OpenedStore,
): Promise<ResumeOutcome> {
  const topic = folder.topic.name
  // The preview cannot see a partition whose manifest is damaged, so such a partition also needs `--yes`.
  const cleanup = [
    ...previewCleanup(folder, configs),
    ...folder.damages.map((damage) => `it is unknown what retention would delete: ${damage}`),
  ]

  // A dry run needs no consent, so it shows what the command would do with `--yes`.
  const lacksConsent = cleanup.length > 0 && !options.yes && !options.dryRun
  let errors: readonly string[]
  if (lacksConsent) {
    errors = [`${topic} stays paused: change its configs, or add --yes to delete those records`]
  } else {
    const deletion = await deleteConfigs(client, { topic }, [TIER_PAUSED], options.dryRun)
    errors = deletion.errors
  }

  const isResumed = errors.length === 0
  report.done.push(...cleanup)
  if (isResumed) report.done.push(`resumed ${topic}`)
  report.errors.push(...errors)
  return { topic, isResumed, cleanup }
}
