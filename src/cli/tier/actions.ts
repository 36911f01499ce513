// The work of `millrace tier`. An error in one folder does not stop the others.
import { configsOf } from '../../client/admin/configs.ts'
import { createTopic, topicsOf } from '../../client/admin/topics.ts'
import type { Client } from '../../client/client.ts'
import { loadSettings } from '../../config/settings.ts'
import { TIER_FIRST_EPOCH, TIER_FOLDER, TIERED } from '../../config/tier/topic-tiering.ts'
import { realClock, realRandom } from '../../lib/real-env.ts'
import { ErrorCode } from '../../model/error-codes.ts'
import { loadNative } from '../../native/load.ts'
import { type Folder, Folders } from '../../tier/folders.ts'
import { REMOVED_EPOCH } from '../../tier/partition/removal.ts'
import { openStore } from '../../tier/stores/open-store.ts'
import type { Store } from '../../tier/stores/store.ts'
import type { Result } from '../remote.ts'
import { table } from '../table.ts'
import { InputError } from '../terminal.ts'

/** Clients ignore a lower leader epoch than they have seen, and the lost cluster may have had elections after its last upload. */
const EPOCH_MARGIN = 1000

export interface TierOptions {
  readonly override?: string[]
  readonly topic?: string
  readonly folder?: string
  readonly all?: boolean
  readonly force?: boolean
  readonly dryRun?: boolean
  readonly replicationFactor?: number
}

export function list(file: string | undefined, options: TierOptions): Promise<Result> {
  return withFolders(file, options, async (found) => {
    const json = found.map(summaryOf)
    const rows = json.map(({ topic, partitions, bytes, deletedAt, folder }) => [
      topic,
      partitions,
      bytes,
      deletedAt ?? 'no',
      folder,
    ])
    return { json, text: table(['TOPIC', 'PARTITIONS', 'BYTES', 'DELETED', 'FOLDER'], rows) }
  })
}

export function remove(file: string | undefined, options: TierOptions): Promise<Result> {
  return withFolders(file, options, async ([folder], folders) => {
    if (folder === undefined) throw new Error(`the store has no folder ${options.folder}`)
    if (folder.deletedAtMs === null && !options.force)
      throw new Error(
        `${folder.name} is not marked as deleted, so a cluster may still need it. If that cluster is gone, add --force`,
      )
    await folders.remove(folder, Math.floor(realClock.wallMs()))
    return { json: { removed: folder.name }, text: `removed ${folder.name}` }
  })
}

export function restore(file: string | undefined, options: TierOptions, client: Client): Promise<Result> {
  const wanted = options.folder ?? options.topic
  if (!options.all && wanted === undefined) throw new InputError('name what to restore: --topic, --folder or --all')
  return withFolders(file, options, async (found, folders) => {
    const chosen = found.filter(({ topic, deletedAtMs }) =>
      options.all ? deletedAtMs === null : topic.name === (options.topic ?? topic.name),
    )
    if (chosen.length === 0)
      throw new Error(`the store has no ${wanted ?? 'topic'} to restore: see \`millrace tier list\``)
    const [json, errors] = [[] as ReturnType<typeof summaryOf>[], [] as string[]]
    for (const folder of chosen) {
      try {
        if (chosen.some((other) => other !== folder && other.topic.name === folder.topic.name))
          throw new Error('another folder has a topic of this name: choose one with --folder')
        const { topicId, firstEpoch } = await topicFor(folder, options, client)
        if (!options.dryRun) await folders.handOver(folder, topicId, firstEpoch)
        json.push(summaryOf(folder))
      } catch (error) {
        errors.push(`${folder.name}: ${(error as Error).message}`)
      }
    }
    return {
      json,
      errors,
      text: json
        .map(({ topic, partitions, bytes }) => `restored ${topic}: ${partitions} partitions, ${bytes} bytes`)
        .join('\n'),
    }
  })
}

/** Creates the topic, or finds the one that an interrupted restore has created. */
async function topicFor({ name, topic, manifests }: Folder, options: TierOptions, client: Client) {
  const lastEpoch = [...manifests.values()].reduce((last, { leaderEpoch }) => Math.max(last, leaderEpoch), 0)
  if (lastEpoch === REMOVED_EPOCH) throw new Error('some of its partitions have been removed')
  const firstEpoch = lastEpoch + EPOCH_MARGIN
  const config = Object.entries({
    ...topic.configs,
    [TIERED]: 'true',
    [TIER_FOLDER]: name,
    [TIER_FIRST_EPOCH]: `${firstEpoch}`,
  })
    .filter(([name]) => !name.endsWith('.throttled.replicas'))
    .map(([name, value]) => ({ name, value }))
  const { replicationFactor = topic.replicationFactor } = options
  const { value, errors, errorCode } = await createTopic(
    client,
    topic.name,
    { partitions: topic.partitions, replicationFactor, config },
    options.dryRun,
  )
  if (value !== null) return { topicId: value.topicId, firstEpoch }
  if (errorCode !== ErrorCode.TopicAlreadyExists) throw new Error(errors.join())
  const [existing] = await configsOf(client, [{ topic: topic.name }], [TIER_FOLDER, TIER_FIRST_EPOCH])
  const configOf = (key: string) => existing!.configs.find((each) => each.name === key)?.value
  if (configOf(TIER_FOLDER) !== name)
    throw new Error(`the cluster has a topic ${topic.name} already, which a client may have auto-created`)
  return { topicId: (await topicsOf(client, [topic.name]))[0]!.topicId, firstEpoch: Number(configOf(TIER_FIRST_EPOCH)) }
}

function summaryOf({ name, topic, manifests, deletedAtMs }: Folder) {
  return {
    ...{ folder: name, topic: topic.name, partitions: topic.partitions },
    bytes: [...manifests.values()].flatMap(({ runs }) => runs).reduce((sum, { bytes }) => sum + bytes, 0),
    deletedAt: deletedAtMs === null ? null : new Date(deletedAtMs).toISOString(),
    offsets: Array.from(manifests, ([partition, { startOffset, endOffset }]) => ({
      partition,
      startOffset,
      endOffset,
    })),
  }
}

async function withFolders(
  file: string | undefined,
  options: TierOptions,
  action: (found: Folder[], folders: Folders) => Promise<Result>,
): Promise<Result> {
  let store: Store | undefined
  const [found, errors] = [[] as Folder[], [] as string[]]
  try {
    const { tier } = loadSettings({
      ...(file !== undefined && { file }),
      overrides: options.override ?? [],
      environment: process.env,
    }).settings
    if (tier === null) throw new Error('millrace.tier.url is not set: name the settings file of a broker')
    store = openStore(tier, loadNative())
    const folders = new Folders(store, realRandom)
    for (const name of await folders.names()) {
      if (name !== (options.folder ?? name) || !name.startsWith(options.topic?.slice(0, 200) ?? '')) continue
      await folders.read(name).then(
        (folder) => folder && found.push(folder),
        ({ message }) => errors.push(message),
      )
    }
    const result = await action(found, folders)
    return { ...result, errors: [...errors, ...(result.errors ?? [])] }
  } catch (error) {
    throw new InputError([...errors, (error as Error).message].join('; '))
  } finally {
    store?.close()
  }
}
