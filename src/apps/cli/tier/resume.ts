// `millrace tier resume`: shows what retention and compaction would delete of restored topics, and lets them begin.

import { TIER_PAUSED } from '../../../base/config/tier/topic-tiering.ts'
import { topicSettings } from '../../../base/config/topic-configs.ts'
import { realClock } from '../../../base/lib/real-env.ts'
import { deleteConfigs, TOPIC } from '../../../client/admin/configs.ts'
import { topicsOf } from '../../../client/admin/topics.ts'
import { bytesOf } from '../../../server/shard/tier/plans.ts'
import { describeEach } from '../../../services/backup/configs.ts'
import type { Session } from '../../../services/backup/session.ts'
import type { Configs } from '../../../services/backup/state.ts'
import type { Folder } from '../../../services/tier/folders.ts'
import { dateOfRun } from '../../../storage/log/tier-state.ts'
import type { Result } from '../remote.ts'
import { requireChoice, type TierOptions, withStore } from './opened-store.ts'

export function resume(options: TierOptions, { client }: Session): Promise<Result> {
  requireChoice(options, 'resume')
  return withStore(options, async ({ found, report, url }) => {
    const own = new Set<string>((await topicsOf(client, null)).map(({ topicId }) => topicId))
    const folders = new Map(found.filter(({ owner }) => own.has(owner)).map((each) => [each.topic.name, each]))
    if (folders.size === 0) throw new Error(`no such topic of this cluster has its folder in ${url}`)
    const json: object[] = []
    const resources = Array.from(folders.keys(), (resourceName) => ({ resourceType: TOPIC, resourceName }))
    for await (const { resourceName: topic, configs: described } of describeEach(client, resources)) {
      const configs = Object.fromEntries(described.map(({ name, value }) => [name, value ?? '']))
      if (configs[TIER_PAUSED] !== 'true') continue
      const { damages } = folders.get(topic)!
      const cleanup = [
        ...cleanupOf(folders.get(topic)!, configs),
        ...damages.map((each) => `it is unknown what retention would delete: ${each}`),
      ]
      const { errors } =
        cleanup.length > 0 && !options.yes && !options.dryRun
          ? { errors: [`${topic} stays paused: change its configs, or add --yes to delete those records`] }
          : await deleteConfigs(client, { topic }, [TIER_PAUSED], options.dryRun)
      report.done.push(...cleanup, ...(errors.length === 0 ? [`resumed ${topic}`] : []))
      report.errors.push(...errors)
      json.push({ topic, isResumed: errors.length === 0, cleanup })
    }
    if (json.length === 0) report.done.push('no such topic is paused')
    return json
  })
}

/** Returns a line for each part of the tier that these configs would delete now. */
export function cleanupOf({ topic, manifests }: Folder, configs: Configs): string[] {
  const { cleanupPolicy, retentionMs, retentionBytes } = topicSettings(
    new Map(Object.entries({ ...configs, [TIER_PAUSED]: 'false' })),
    () => undefined,
  )
  const lines = [...(cleanupPolicy.delete ? manifests : [])].flatMap(([partition, { runs, startOffset }]) => {
    let spareBytes = bytesOf(runs) - retentionBytes
    const young = runs.findIndex((run) => {
      spareBytes -= run.bytes
      return spareBytes < 0 && realClock.wallMs() - dateOfRun(run) <= retentionMs
    })
    const expired = young < 0 ? runs : runs.slice(0, young)
    if (expired.length === 0) return []
    return `retention would delete offsets ${startOffset} to ${expired.at(-1)!.endOffset - 1} of ${topic.name}-${partition}: ${bytesOf(expired)} of ${bytesOf(runs)} bytes`
  })
  return cleanupPolicy.compact
    ? [...lines, `compaction would keep only the last record of each key of ${topic.name}`]
    : lines
}
