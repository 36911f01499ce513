// Reads and writes the state of mirrors in the metadata. Pure.
//
// Each link and each topic is JSON in configs of the hidden broker, so every release and Apache Kafka can replay it. The JSON is cut
// into pieces, whose names end in .0, .1 and so on.

import type { MirrorLink, MirrorState, MirrorTopic } from '../model/mirror.ts'
import type { MetadataRecord } from '../wire/generated/metadata-records.ts'
import { hiddenConfigs, hiddenRecord } from './balance-state.ts'
import type { MetadataImage } from './image.ts'
import type { TopicImage } from './topics.ts'

export const LINK_PREFIX = 'millrace.mirror.link.'
export const TOPIC_PREFIX = 'millrace.mirror.topic.'
/** A value holds 32,767 bytes, and a character takes up to four. */
const PIECE = /.{1,8000}/gsu

export function isMirrorConfig(name: string): boolean {
  return name.startsWith(LINK_PREFIX) || name.startsWith(TOPIC_PREFIX)
}

/** Promoted topics count too. */
export function hasMirrorState(image: MetadataImage): boolean {
  return [...hiddenConfigs(image).keys()].some(isMirrorConfig)
}

/** Returns the topic whose state the hidden config is a piece of, if that exists. */
export function mirroredTopicOf({ topics }: MetadataImage, name: string): TopicImage | undefined {
  return name.startsWith(TOPIC_PREFIX) ? topics.byId(name.slice(TOPIC_PREFIX.length, name.lastIndexOf('.'))) : undefined
}

export function linkOf(image: MetadataImage, name: string): MirrorLink | null {
  return parsed(image, LINK_PREFIX + name)
}

export function mirrorStateOf(image: MetadataImage, topic: string): MirrorState | null {
  return parsed(image, TOPIC_PREFIX + image.topics.byName(topic)?.topicId)
}

export function allMirrors(image: MetadataImage): { links: MirrorLink[]; topics: MirrorTopic[] } {
  const firsts = [...hiddenConfigs(image).keys()].filter((name) => name.endsWith('.0'))
  return {
    links: firsts
      .filter((name) => name.startsWith(LINK_PREFIX))
      .map((name) => parsed(image, name.slice(0, -'.0'.length))!),
    topics: firsts
      .flatMap((name) => mirroredTopicOf(image, name) ?? [])
      .map(({ name, topicId, partitions }) => ({
        name,
        topicId,
        partitionCount: partitions.length,
        state: mirrorStateOf(image, name)!,
      })),
  }
}

export function linkRecords(image: MetadataImage, link: MirrorLink): MetadataRecord[] {
  return recordsOf(image, LINK_PREFIX + link.name, link)
}

/** Null removes the state. */
export function mirrorStateRecords(image: MetadataImage, topicId: string, state: MirrorState | null): MetadataRecord[] {
  return recordsOf(image, TOPIC_PREFIX + topicId, state)
}

function piecesOf(image: MetadataImage, name: string): string[] {
  const [configs, pieces] = [hiddenConfigs(image), [] as string[]]
  while (configs.has(`${name}.${pieces.length}`)) pieces.push(configs.get(`${name}.${pieces.length}`)!)
  return pieces
}

function parsed<Value>(image: MetadataImage, name: string): Value | null {
  return JSON.parse(piecesOf(image, name).join('') || 'null')
}

function recordsOf(image: MetadataImage, name: string, value: object | null): MetadataRecord[] {
  const pieces = value === null ? [] : JSON.stringify(value).match(PIECE)!
  const length = Math.max(pieces.length, piecesOf(image, name).length)
  return Array.from({ length }, (_, i) => hiddenRecord(`${name}.${i}`, pieces[i] ?? null))
}
