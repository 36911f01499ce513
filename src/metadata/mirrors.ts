// Reads and writes the state of mirrors in the metadata. Pure.
//
// Each link and each topic is JSON in the configs of a broker that cannot exist, so every release and Apache Kafka can replay it.
import type { MirrorLink, MirrorState, MirrorTopic } from '../model/mirror.ts'
import type { MetadataRecord } from '../wire/generated/metadata-records.ts'
import { HIDDEN_BROKER, RESOURCE_BROKER, type ResourceConfigs } from './configs.ts'
import type { MetadataImage } from './image.ts'

const PREFIX = `${HIDDEN_BROKER}.mirror.`
export const LINK_PREFIX = `${PREFIX}link.`
export const TOPIC_PREFIX = `${PREFIX}topic.`
/** A value holds 32,767 bytes, and a character takes up to four. The pieces are named 0, 1 and so on. */
const PIECE = /.{1,8000}/gsu

export function isMirrorResource(type: number, name: string): boolean {
  return type === RESOURCE_BROKER && name.startsWith(PREFIX)
}

/** Returns the name of the topic whose state the resource is, if that exists. */
export function mirroredTopicOf({ topics }: MetadataImage, type: number, name: string): string | undefined {
  return type === RESOURCE_BROKER && name.startsWith(TOPIC_PREFIX)
    ? topics.byId(name.slice(TOPIC_PREFIX.length))?.name
    : undefined
}

export function linkOf({ configs }: MetadataImage, name: string): MirrorLink | null {
  return parsed(configs.of(RESOURCE_BROKER, LINK_PREFIX + name))
}

export function mirrorStateOf({ configs, topics }: MetadataImage, topic: string): MirrorState | null {
  return parsed(configs.of(RESOURCE_BROKER, TOPIC_PREFIX + topics.byName(topic)?.topicId))
}

export function allMirrors(image: MetadataImage): { links: MirrorLink[]; topics: MirrorTopic[] } {
  const [links, topics]: [MirrorLink[], MirrorTopic[]] = [[], []]
  for (const { type, name, configs } of image.configs.all()) {
    if (!isMirrorResource(type, name)) continue
    const topic = image.topics.byId(name.slice(TOPIC_PREFIX.length))
    if (name.startsWith(LINK_PREFIX)) links.push(parsed(configs)!)
    else if (topic !== undefined)
      topics.push({
        name: topic.name,
        topicId: topic.topicId,
        partitionCount: topic.partitions.length,
        state: parsed(configs)!,
      })
  }
  return { links, topics }
}

export function linkRecords(image: MetadataImage, link: MirrorLink): MetadataRecord[] {
  return recordsOf(image, LINK_PREFIX + link.name, link)
}

/** Null removes the state. */
export function mirrorStateRecords(image: MetadataImage, topicId: string, state: MirrorState | null): MetadataRecord[] {
  return recordsOf(image, TOPIC_PREFIX + topicId, state)
}

function parsed<Value>(pieces: ResourceConfigs | undefined): Value | null {
  return pieces === undefined ? null : JSON.parse(Array.from(pieces, (_, i) => pieces.get(`${i}`)).join(''))
}

function recordsOf({ configs }: MetadataImage, resourceName: string, value: object | null): MetadataRecord[] {
  const pieces = value === null ? [] : JSON.stringify(value).match(PIECE)!
  const length = Math.max(pieces.length, configs.of(RESOURCE_BROKER, resourceName)?.size ?? 0)
  return Array.from({ length }, (_, i) => {
    return { type: 'ConfigRecord', resourceType: RESOURCE_BROKER, resourceName, name: `${i}`, value: pieces[i] ?? null }
  })
}
