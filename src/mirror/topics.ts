// Creates mirror topics, and keeps their partitions and configs equal to the source's.
//
// Effective values are copied, because a default of the source's brokers, such as endless retention, must still hold after a promotion.

import { PER_REQUEST } from '../backup/session.ts'
import { someOf } from '../backup/state.ts'
import { TOPIC } from '../client/admin/configs.ts'
import { errorLines } from '../client/admin/errors.ts'
import { changeMirrors, type ViewedTopic } from '../client/admin/mirrors.ts'
import { type ClientApi, describeConfigs } from '../client/apis.ts'
import type { Client } from '../client/client.ts'
import { partitionsOf } from '../client/routing/metadata.ts'
import { topicConfigs, validateTopicConfigs } from '../config/topic-configs.ts'
import { canonicalText } from '../config/values.ts'
import { chunksOf } from '../lib/chunks.ts'
import { ErrorCode } from '../model/error-codes.ts'
import { changeOf, isLocalConfig, type MirrorLink, type TopicChange } from '../model/mirror.ts'
import type { DescribeConfigsRequest, DescribeConfigsResourceResult } from '../wire/generated/32-describe-configs.ts'
import type { Local, Remarks } from './local.ts'
import { newState } from './phases.ts'
import { matchingTopics, type Source, type SourceMetadata } from './source.ts'

type SourceConfigs = readonly Pick<DescribeConfigsResourceResult, 'name' | 'value' | 'configSource'>[]
type Described = { readonly results: readonly { errorCode: number; resourceName: string; configs: SourceConfigs }[] }

const [FROM_TOPIC, FROM_DEFAULT] = [1, 5]
/** These decide what is deleted, so a topic has them from its first moment, and is not promoted without them. */
const VITAL = ['cleanup.policy', 'retention.ms', 'retention.bytes']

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
      const [name, value] = [reader.readString(false), reader.readNullableString(false)]
      const [, isDefault] = reader.readInt8s(3)
      return { name, value, configSource: isDefault ? FROM_DEFAULT : FROM_TOPIC }
    }
    reader.readInt32()
    return {
      results: list(() => {
        const [errorCode] = [reader.readInt16(), reader.readNullableString(false), reader.readInt8()]
        return { errorCode, resourceName: reader.readString(false), configs: list(config) }
      }),
    }
  },
}

export async function createMirrors(
  source: Source,
  metadata: SourceMetadata,
  link: MirrorLink,
  { client, cluster, view }: Local,
  problems: string[],
): Promise<void> {
  const known = new Set(view.topics.flatMap(({ name, state }) => (state.source === link.name ? name : [])))
  const names = matchingTopics(metadata, link.topics).flatMap(({ name }) => (known.has(name!) ? [] : name!))
  if (names.length === 0) return
  const taken = await partitionsOf(client, names)
  if (taken.size > 0)
    problems.push(
      `not mirrored, because they exist here: ${someOf([...taken.keys()])}. Delete them or narrow --topics; \`mirror start\` takes empty ones over`,
    )
  const described = await configsIn(
    (send) => source.atAny(send),
    names.filter((name) => !taken.has(name)),
    problems,
  )
  const topics = Array.from(described, ([name, all]): TopicChange => {
    const { topicId, partitions } = metadata.topics.get(name)!
    const configs = copiedConfigs(all).filter((each) => each.configSource === FROM_TOPIC || VITAL.includes(each.name))
    return {
      name,
      topicId: '',
      partitionCount: partitions.length,
      state: newState(link, name, topicId),
      configs: configs.map(plain),
      leaderEpochs: [],
    }
  })
  problems.push(...(await changeMirrors(cluster, { topics })).errors)
}

export async function updateMirrors(
  source: Source,
  metadata: SourceMetadata,
  topics: readonly ViewedTopic[],
  { client, cluster }: Local,
  { problems, notices }: Remarks,
): Promise<void> {
  const names = topics.map(({ name }) => name)
  const [theirs, ours] = [
    await configsIn((send) => source.atAny(send), names, problems),
    await configsIn((send) => send(client), names, problems),
  ]
  const changes = topics.flatMap((topic) => {
    const [all = [], own] = [theirs.get(topic.name), ours.get(topic.name)]
    const copied = copiedConfigs(all)
    const left = all.filter(
      (each) =>
        (each.configSource === FROM_TOPIC || topicConfigs.has(each.name)) &&
        !isLocalConfig(each.name) &&
        !copied.includes(each),
    )
    const lines = left.some(({ name }) => VITAL.includes(name)) ? problems : notices
    if (left.length > 0)
      lines.push(
        `${topic.name}: these configs are unknown or invalid here, and not copied: ${left.map(({ name, value }) => `${name}=${value}`).join(', ')}`,
      )
    const differs = ({ name, value, configSource }: SourceConfigs[number]) => {
      const [here, { type }] = [own?.find((each) => each.name === name), topicConfigs.get(name)!]
      return (
        here !== undefined &&
        (canonicalText(value!, type) !== here.value ||
          (configSource === FROM_TOPIC && here.configSource !== FROM_TOPIC))
      )
    }
    const configs = copied.filter(differs).map(plain)
    const partitionCount = Math.max(topic.partitionCount, metadata.topics.get(topic.name)!.partitions.length)
    return configs.length > 0 || partitionCount > topic.partitionCount
      ? changeOf(topic, {}, { configs, partitionCount })
      : []
  })
  problems.push(...(await changeMirrors(cluster, { topics: changes })).errors)
}

function copiedConfigs(all: SourceConfigs): SourceConfigs {
  return all.filter(
    ({ name, value }) => !isLocalConfig(name) && validateTopicConfigs(new Map([[name, value]])) === null,
  )
}

function plain({ name, value }: SourceConfigs[number]) {
  return { name, value: value! }
}

async function configsIn(
  at: (send: (broker: Client) => Promise<Described>) => Promise<Described>,
  names: readonly string[],
  problems: string[],
) {
  const found = new Map<string, SourceConfigs>()
  for (const some of chunksOf(names, PER_REQUEST)) {
    const resources = some.map((resourceName) => ({ resourceType: TOPIC, resourceName, configurationKeys: null }))
    const { results } = await at((broker) =>
      broker.request(describeAnyConfigs, { resources, includeSynonyms: false, includeDocumentation: false }),
    )
    for (const { resourceName, errorCode, configs } of results) {
      if (errorCode === ErrorCode.None) found.set(resourceName, configs)
      else problems.push(...errorLines(resourceName, errorCode, 'DescribeConfigs has failed'))
    }
  }
  return found
}
