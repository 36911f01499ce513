// Creates mirror topics, and keeps their partitions and configs equal to the source's.
//
// Effective values are copied, because a default of the source's brokers, such as endless retention, must still hold
// after a promotion.

import { TIER_PAUSED, TIERED } from '../../base/config/tier/topic-tiering.ts'
import { topicConfigs, validateTopicConfigs } from '../../base/config/topic-configs.ts'
import { canonicalText } from '../../base/config/values.ts'
import { chunksOf } from '../../base/lib/chunks.ts'
import { ErrorCode } from '../../base/model/error-codes.ts'
import { changeOf, deletedTopicsOf, isLocalConfig, type TopicChange } from '../../base/model/mirror.ts'
import type {
  DescribeConfigsRequest,
  DescribeConfigsResourceResult,
} from '../../base/wire/generated/32-describe-configs.ts'
import { TOPIC } from '../../client/admin/configs.ts'
import { changeMirrors, type ViewedTopic } from '../../client/admin/mirrors.ts'
import { type ClientApi, describeConfigs } from '../../client/apis.ts'
import { type Client, RefusedError } from '../../client/client.ts'
import { partitionsOf } from '../../client/routing/metadata.ts'
import { PER_REQUEST } from '../backup/session.ts'
import { someOf } from '../backup/state.ts'
import { type DescribedConfig, missingHolds, surplusHolds } from './holds.ts'
import { type Local, namesOf, type PassContext } from './local.ts'
import { newState } from './phases.ts'
import { ALL_TOPICS, type Remarks } from './remarks.ts'
import type { RegistryDifferences } from './schemas.ts'
import { matchingTopics } from './source.ts'

type Configs = readonly DescribedConfig[]
type SourceConfigs = readonly Pick<DescribeConfigsResourceResult, 'name' | 'value' | 'configSource'>[]
type Described = { readonly results: readonly { errorCode: number; resourceName: string; configs: SourceConfigs }[] }

/** Kafka's numbers for the source of a config's value. */
const FROM_TOPIC = 1
const FROM_DEFAULT = 5
/** These decide what is deleted, so a topic has them from its first moment, and is not promoted without them. */
const VITAL = ['cleanup.policy', 'retention.ms', 'retention.bytes']
const VALIDATIONS = ['confluent.key.schema.validation', 'confluent.value.schema.validation']

/** Before 1.1, Apache Kafka has only version 0, which the generated codecs lack. */
const describeAnyConfigs: ClientApi<DescribeConfigsRequest, Described> = {
  ...describeConfigs,
  minVersion: 0,
  write(writer, version, request) {
    if (version > 0) return describeConfigs.write(writer, version, request)
    writer.writeArrayCount(request.resources.length, false)
    for (const { resourceType, resourceName } of request.resources) {
      writer.writeInt8(resourceType)
      writer.writeString(resourceName, false)
      writer.writeNullableArrayCount(-1, false)
    }
  },
  read(reader, version) {
    if (version > 0) return describeConfigs.read(reader, version)
    const list = <Item>(read: () => Item) => Array.from({ length: reader.readArrayCount(false, 7, 64) }, read)
    const config = () => {
      const name = reader.readString(false)
      const value = reader.readNullableString(false)
      const [, isDefault] = reader.readInt8s(3)
      return { name, value, configSource: isDefault ? FROM_DEFAULT : FROM_TOPIC }
    }
    reader.readInt32()
    return {
      results: list(() => {
        const errorCode = reader.readInt16()
        // The error message and the resource type are not needed.
        reader.readNullableString(false)
        reader.readInt8()
        return { errorCode, resourceName: reader.readString(false), configs: list(config) }
      }),
    }
  },
}

/** Returns the topics that the link takes and that have no mirror yet. A promoted one that was deleted stays so. */
export function upcomingTopics({ link, metadata, local: { view } }: PassContext): string[] {
  const known = new Set(namesOf(view.topics.filter(({ state }) => state.source === link.name)))
  const deleted = deletedTopicsOf(view, link.name)
  return matchingTopics(metadata, link.topics)
    .map(({ name }) => name!)
    .filter((name) => !known.has(name) && !deleted.has(name))
}

/** The source may use such a name for a new topic, which a failover would lose. So it is never skipped in silence. */
export function remarkOnDeletedNames({ link, metadata, local, remarks }: PassContext): void {
  const deleted = deletedTopicsOf(local.view, link.name)
  if (deleted.size === 0) return
  const skipped = matchingTopics(metadata, link.topics)
    .map(({ name }) => name!)
    .filter((name) => deleted.has(name))
  if (skipped.length > 0) remarks.add('notice', ALL_TOPICS, deletedNamesLine(skipped))
}

export function deletedNamesLine(names: readonly string[]): string {
  return `these were promoted and deleted here, and \`mirror start\` takes them only with --again: ${someOf(names.toSorted())}`
}

export async function createMirrors(
  { source, metadata, link, local, remarks }: PassContext,
  names: readonly string[],
  registries: RegistryDifferences | null,
): Promise<void> {
  if (names.length === 0) return
  const taken = [...(await partitionsOf(local.client, names)).keys()]
  if (taken.length > 0)
    remarks.add(
      'problem',
      taken,
      `not mirrored, because they exist here: ${someOf(taken)}. Delete them or narrow --topics; \`mirror start\` takes empty ones over`,
    )

  const refused = new Set(taken)
  for (const name of names) {
    const conflict = registries?.conflictIn(name) ?? null
    if (conflict === null) continue
    refused.add(name)
    remarks.add('problem', [name], `not mirrored: ${conflict}`)
  }

  const wanted = names.filter((name) => !refused.has(name))
  const described = await configsIn((send) => source.atAny(send), wanted, remarks)
  const topics = Array.from(described, ([name, all]): TopicChange => {
    const { topicId, partitions } = metadata.topics.get(name)!
    const configs = copiedConfigs(all).filter((each) => each.isOwn || VITAL.includes(each.name))
    // Compaction runs from the start, so the holds are there from the start too. Later passes report invalid ones.
    const holds = missingHolds(all, []).filter(({ name, value }) => value !== topicConfigs.get(name)!.default)
    return {
      name,
      topicId: '',
      partitionCount: partitions.length,
      state: newState(link, name, topicId),
      configs: [...configs.map(plain), ...holds.filter(isValid)],
      leaderEpochs: [],
    }
  })
  await submit(local, topics, remarks)
}

/** Resolves to the topics that validate schemas. */
export async function updateMirrors(context: PassContext, topics: readonly ViewedTopic[]): Promise<string[]> {
  const { source, metadata, local, remarks } = context
  const theirs = await configsIn((send) => source.atAny(send), namesOf(topics), remarks)
  const ours = await configsIn((send) => send(local.client), namesOf(topics), remarks)

  const changes = topics.flatMap((topic) => {
    const all = theirs.get(topic.name)
    const own = ours.get(topic.name)
    const configs = all === undefined || own === undefined ? [] : changedConfigs(topic.name, all, own, remarks)
    const partitionCount = Math.max(topic.partitionCount, metadata.topics.get(topic.name)!.partitions.length)
    const hasChanged = configs.length > 0 || partitionCount > topic.partitionCount
    return hasChanged ? changeOf(topic, {}, { configs, partitionCount }) : []
  })
  if (!context.isTrial) await submit(local, changes, remarks)

  const validates = (all: Configs) => VALIDATIONS.some((name) => isOn(all, name))
  return [...theirs].flatMap(([name, all]) => (validates(all) ? name : []))
}

/** Returns the configs to set here, and adds a remark for those that cannot follow. */
function changedConfigs(topic: string, theirs: Configs, ours: Configs, remarks: Remarks) {
  const copied = copiedConfigs(theirs)
  const left = theirs.filter(
    (each) => (each.isOwn || topicConfigs.has(each.name)) && !isLocalConfig(each.name) && !copied.includes(each),
  )
  if (left.length > 0)
    remarks.add(
      left.some(({ name }) => VITAL.includes(name)) ? 'problem' : 'notice',
      [topic],
      `${topic}: these configs are unknown or invalid here, and not copied: ${left.map(({ name, value }) => `${name}=${value}`).join(', ')}`,
    )

  const holds = missingHolds(theirs, ours)
  const surplus = surplusHolds(theirs, ours)
  const holdError = validateTopicConfigs(new Map(holds.map(({ name, value }) => [name, value])))
  if (holdError !== null) remarks.add('gap', [topic], `${topic}: the retention hold cannot follow: ${holdError}`)
  if (surplus.length > 0)
    remarks.add('notice', [topic], `${topic}: only this cluster holds retention for ${someOf(surplus)}`)

  const isPaused = (configs: Configs) => isOn(configs, TIERED) && isOn(configs, TIER_PAUSED)
  if (isPaused(theirs) && !isPaused(ours))
    remarks.add(
      'gap',
      [topic],
      `${topic}: its retention is paused in the source, and would not be here: check its retention, and run \`millrace tier resume\` there`,
    )

  const differing = copied.filter(({ name, value, isOwn }) => {
    const here = ours.find((each) => each.name === name)
    if (here === undefined) return false
    return canonicalText(value!, topicConfigs.get(name)!.type) !== here.value || (isOwn && !here.isOwn)
  })
  return [...differing.map(plain), ...holds.filter(isValid)]
}

/** The controller's errors begin with their topic, so each holds up only that one. */
async function submit({ cluster }: Local, topics: readonly TopicChange[], remarks: Remarks): Promise<void> {
  const { errors, isStale } = await changeMirrors(cluster, { topics })
  for (const line of errors) remarks.add('problem', [line.slice(0, line.indexOf(':'))], line)
  // A failover or a promotion must not take a config for copied that the next pass has yet to copy.
  const existing = topics.filter(({ topicId }) => topicId !== '')
  if (isStale && existing.length > 0)
    remarks.add('failure', namesOf(existing), 'configs are not copied: the mirror has changed meanwhile')
}

function copiedConfigs(all: Configs): Configs {
  return all.filter((config) => !isLocalConfig(config.name) && isValid(config))
}

function isValid({ name, value }: Omit<DescribedConfig, 'isOwn'>): boolean {
  return validateTopicConfigs(new Map([[name, value]])) === null
}

function isOn(configs: Configs, name: string): boolean {
  return configs.some((each) => each.name === name && each.value?.trim().toLowerCase() === 'true')
}

function plain({ name, value }: DescribedConfig) {
  return { name, value: value! }
}

async function configsIn(
  at: (send: (broker: Client) => Promise<Described>) => Promise<Described>,
  names: readonly string[],
  remarks: Remarks,
): Promise<Map<string, Configs>> {
  const found = new Map<string, Configs>()
  for (const some of chunksOf(names, PER_REQUEST)) {
    const resources = some.map((resourceName) => ({ resourceType: TOPIC, resourceName, configurationKeys: null }))
    const { results } = await at((broker) =>
      broker.request(describeAnyConfigs, { resources, includeSynonyms: false, includeDocumentation: false }),
    )

    for (const { resourceName, errorCode, configs } of results) {
      const described = configs.map(({ name, value, configSource }) => ({
        name,
        value,
        isOwn: configSource === FROM_TOPIC,
      }))
      if (errorCode === ErrorCode.None) found.set(resourceName, described)
      else remarks.addError([resourceName], resourceName, new RefusedError(errorCode, 'DescribeConfigs has failed'))
    }
  }
  return found
}
