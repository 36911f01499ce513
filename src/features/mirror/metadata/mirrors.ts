// Reads and writes the state of mirrors in the metadata. Pure.
//
// Each link and each topic is JSON in configs of the hidden broker, so every release and Apache Kafka can replay it.
// The JSON is cut into pieces, whose names end in .0, .1 and so on.

import type { MetadataRecord } from '../../../base/wire/generated/metadata-records.ts'
import { hiddenConfigs } from '../../../cluster/metadata/balance-state.ts'
import { hiddenRecord } from '../../../cluster/metadata/configs.ts'
import type { ImageView } from '../../../cluster/metadata/image.ts'
import type { TopicView } from '../../../cluster/metadata/topics.ts'
import type { DeletedTopic, MirrorLink, MirrorState, MirrorTopic } from '../model/mirror.ts'

export const LINK_PREFIX = 'millrace.mirror.link.'
export const TOPIC_PREFIX = 'millrace.mirror.topic.'
/** The source's name and the topic's follow, with a dot between them. A source's name has no dot. */
export const DELETED_PREFIX = 'millrace.mirror.deleted.'
/** A value holds 32,767 bytes, and a character takes up to four. */
const PIECE = /.{1,8000}/gsu

export function isMirrorConfig(name: string): boolean {
  return name.startsWith(LINK_PREFIX) || name.startsWith(TOPIC_PREFIX)
}

/** Promoted topics count too. */
export function hasMirrorState(image: ImageView): boolean {
  return [...hiddenConfigs(image).keys()].some(isMirrorConfig)
}

/** Returns the topic whose state the hidden config is a piece of, if that exists. */
export function mirroredTopicOf({ topics }: ImageView, name: string): TopicView | undefined {
  return name.startsWith(TOPIC_PREFIX) ? topics.byId(name.slice(TOPIC_PREFIX.length, name.lastIndexOf('.'))) : undefined
}

export function linkOf(image: ImageView, name: string): MirrorLink | null {
  return parsed(image, LINK_PREFIX + name)
}

export function mirrorStateOf(image: ImageView, topic: string): MirrorState | null {
  return parsed(image, TOPIC_PREFIX + image.topics.byName(topic)?.topicId)
}

export function allMirrors(image: ImageView): { links: MirrorLink[]; topics: MirrorTopic[] } {
  const firsts = [...hiddenConfigs(image).keys()].filter((name) => name.endsWith('.0'))
  return {
    links: firsts
      .filter((name) => name.startsWith(LINK_PREFIX))
      .map((name) => parsed(image, name.slice(0, -'.0'.length))!),
    topics: firsts
      .flatMap((name) => mirroredTopicOf(image, name) ?? [])
      .map((topic) => ({
        name: topic.name,
        topicId: topic.topicId,
        partitionCount: image.topics.partitionCountOf(topic),
        state: mirrorStateOf(image, topic.name)!,
      })),
  }
}

export function linkRecords(image: ImageView, link: MirrorLink): MetadataRecord[] {
  return recordsOf(image, LINK_PREFIX + link.name, link)
}

/** Returns the records that remove a link, and the names of its deleted topics. */
export function linkRemovalRecords(image: ImageView, name: string): MetadataRecord[] {
  const deleted = deletedTopics(image).filter(({ source }) => source === name)
  return [...recordsOf(image, LINK_PREFIX + name, null), ...deleted.flatMap((topic) => forgettingRecords(image, topic))]
}

export function deletedTopics(image: ImageView): DeletedTopic[] {
  const keys = [...hiddenConfigs(image).keys()].filter((key) => key.startsWith(DELETED_PREFIX))
  return keys.map((key) => {
    const dotAt = key.indexOf('.', DELETED_PREFIX.length)
    return { source: key.slice(DELETED_PREFIX.length, dotAt), name: key.slice(dotAt + 1) }
  })
}

export function isDeletedTopic(image: ImageView, topic: DeletedTopic): boolean {
  return hiddenConfigs(image).has(deletedKey(topic))
}

export function deletedTopicRecord(topic: DeletedTopic): MetadataRecord {
  return hiddenRecord(deletedKey(topic), 'true')
}

export function forgettingRecords(image: ImageView, topic: DeletedTopic): MetadataRecord[] {
  return isDeletedTopic(image, topic) ? [hiddenRecord(deletedKey(topic), null)] : []
}

function deletedKey({ source, name }: DeletedTopic): string {
  return `${DELETED_PREFIX}${source}.${name}`
}

/** Null removes the state. */
export function mirrorStateRecords(image: ImageView, topicId: string, state: MirrorState | null): MetadataRecord[] {
  return recordsOf(image, TOPIC_PREFIX + topicId, state)
}

function piecesOf(image: ImageView, name: string): string[] {
  const configs = hiddenConfigs(image)
  const pieces = [] as string[]
  while (configs.has(`${name}.${pieces.length}`)) pieces.push(configs.get(`${name}.${pieces.length}`)!)
  return pieces
}

function parsed<Value>(image: ImageView, name: string): Value | null {
  return JSON.parse(piecesOf(image, name).join('') || 'null')
}

function recordsOf(image: ImageView, name: string, value: object | null): MetadataRecord[] {
  const pieces = value === null ? [] : JSON.stringify(value).match(PIECE)!
  const length = Math.max(pieces.length, piecesOf(image, name).length)
  return Array.from({ length }, (_, i) => hiddenRecord(`${name}.${i}`, pieces[i] ?? null))
}
