// Keeps millrace's own topic and group configs across the nodes of Apache Kafka. Pure.
//
// Kafka drops a topic or group config that it does not know, so its snapshots lack them. A node that starts from such
// a snapshot, or fetches one from a controller of Kafka's, would disagree with the others for good. But Kafka keeps
// every config of the hidden broker. So the controller stores a copy of each config there, and whoever loads a
// snapshot of Kafka's takes the configs from their copies.
//
// Invariant: a config and its copy change in one batch. Controllers of earlier releases do not keep the copies, so
//            each controller brings them up to date when it becomes active.

import type { Uuid } from '../../base/model/uuid.ts'
import type { ConfigRecord } from '../../base/wire/generated/metadata-records.ts'
import type { AnyMetadataRecord } from '../../base/wire/metadata-record.ts'
import { RESOURCE_GROUP, RESOURCE_TOPIC } from './configs.ts'
import type { MetadataImage } from './image.ts'
import { isHiddenResource, TEXT, TypedState } from './typed-state.ts'

const OWN_PREFIX = 'millrace.'
const KEY = { config: { ...TEXT, pattern: '[^/]+' }, resource: TEXT }
/** A topic goes by its id, because a controller of Kafka's may delete it and leave the copies behind. */
const TOPIC_COPY = new TypedState({ name: 'millrace.copy.topic.<config>/<resource>', key: KEY, value: TEXT })
const GROUP_COPY = new TypedState({ name: 'millrace.copy.group.<config>/<resource>', key: KEY, value: TEXT })
/** A record holds a name of 32,767 bytes, and a character takes up to four. A group with a longer id gets no copies. */
const COPY_NAME_LENGTH_MAX = 8000

type TopicIdOf = (name: string) => Uuid | undefined

/** Returns the records that change the copies along with `records`, which have not been applied to the image yet. */
export function copyRecordsFor(image: MetadataImage, records: readonly AnyMetadataRecord[]): AnyMetadataRecord[] {
  const newTopicIds = new Map<string, Uuid>()
  const topicIdOf: TopicIdOf = (name) => newTopicIds.get(name) ?? image.topics.byName(name)?.topicId
  const copies: AnyMetadataRecord[] = []

  for (const record of records) {
    if (record.type === 'TopicRecord') newTopicIds.set(record.name, record.topicId)
    else if (record.type === 'RemoveTopicRecord') copies.push(...removalsOfCopies(image, record.topicId))
    else if (record.type === 'ConfigRecord') copies.push(...copyOf(record, topicIdOf))
  }
  return copies
}

/**
 * Returns the records that bring the copies up to date. A config without its copy is stored again, which makes the
 * copy, and reaches the nodes that have already lost the config.
 */
export function copyRepairs(image: MetadataImage): AnyMetadataRecord[] {
  const stored = [TOPIC_COPY, GROUP_COPY].flatMap((state) =>
    state.keys(image).map((key) => state.record(key, state.get(image, key))),
  )
  const copies = new Map(stored.map((copy) => [copy.name, copy]))
  const topicIdOf: TopicIdOf = (name) => image.topics.byName(name)?.topicId
  const repairs: AnyMetadataRecord[] = []

  for (const { type: resourceType, name: resourceName, configs } of image.configs.all()) {
    for (const [name, value] of configs) {
      const record: ConfigRecord = { type: 'ConfigRecord', resourceType, resourceName, name, value }
      const [copy] = copyOf(record, topicIdOf)
      if (copy === undefined) continue
      if (copies.get(copy.name)?.value !== value) repairs.push(record)
      copies.delete(copy.name)
    }
  }
  for (const orphan of copies.values()) repairs.push({ ...orphan, value: null })
  return repairs
}

/** Returns the configs that Apache Kafka has left out of the snapshot with these records. */
export function droppedConfigsOf(records: readonly AnyMetadataRecord[]): ConfigRecord[] {
  // Where millrace has left a config out, it was deleted, perhaps by a release that leaves its copy behind.
  if (isWrittenByMillrace(records)) return []
  const topicNames = new Map<Uuid, string>()
  for (const record of records) if (record.type === 'TopicRecord') topicNames.set(record.topicId, record.name)

  return records.flatMap((record) => {
    if (record.type !== 'ConfigRecord' || !isHiddenResource(record.resourceType, record.resourceName)) return []
    const ofTopic = TOPIC_COPY.keyOf(record.name)
    const key = ofTopic ?? GROUP_COPY.keyOf(record.name)
    const resourceName = ofTopic ? topicNames.get(ofTopic.resource) : key?.resource
    if (key === undefined || resourceName === undefined) return []
    return { ...record, resourceType: ofTopic ? RESOURCE_TOPIC : RESOURCE_GROUP, resourceName, name: key.config }
  })
}

/** A snapshot does not name its writer. But every release of millrace puts configs before topics, and Kafka after. */
function isWrittenByMillrace(records: readonly AnyMetadataRecord[]): boolean {
  const firstTopic = records.findIndex(({ type }) => type === 'TopicRecord')
  const lastConfig = records.findLastIndex(({ type }) => type === 'ConfigRecord')
  return lastConfig < firstTopic || records.some((record) => record.type === 'ConfigRecord' && isOwnConfig(record))
}

function isOwnConfig({ resourceType, name }: ConfigRecord): boolean {
  return (resourceType === RESOURCE_TOPIC || resourceType === RESOURCE_GROUP) && name.startsWith(OWN_PREFIX)
}

/** Returns no record for a config that gets no copy. */
function copyOf(record: ConfigRecord, topicIdOf: TopicIdOf): ConfigRecord[] {
  if (!isOwnConfig(record)) return []
  const isOfTopic = record.resourceType === RESOURCE_TOPIC
  const resource = isOfTopic ? topicIdOf(record.resourceName) : record.resourceName
  if (resource === undefined) return []
  const copy = (isOfTopic ? TOPIC_COPY : GROUP_COPY).record({ config: record.name, resource }, record.value)
  return copy.name.length <= COPY_NAME_LENGTH_MAX ? [copy] : []
}

function removalsOfCopies(image: MetadataImage, topicId: Uuid): AnyMetadataRecord[] {
  const resourceName = image.topics.byId(topicId)?.name ?? ''
  return [...(image.configs.ofTopic(resourceName)?.keys() ?? [])].flatMap((name) => {
    const record: ConfigRecord = { type: 'ConfigRecord', resourceType: RESOURCE_TOPIC, resourceName, name, value: null }
    return copyOf(record, () => topicId)
  })
}
