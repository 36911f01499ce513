// Reads and writes the state of mirrors in the metadata. Pure.
//
// Each link and each topic is JSON, which may be longer than a config's value. So it is cut into numbered pieces.

import type { MetadataRecord } from '../../../base/wire/generated/metadata-records.ts'
import type { ImageView } from '../../../cluster/metadata/image.ts'
import type { TopicView } from '../../../cluster/metadata/topics.ts'
import { INTEGER, TEXT, TypedState, WORD } from '../../../cluster/metadata/typed-state.ts'
import type { DeletedTopic, MirrorLink, MirrorState, MirrorTopic } from '../model/mirror.ts'

const LINK = new TypedState({
  name: 'millrace.mirror.link.<name>.<piece>',
  key: { name: WORD, piece: INTEGER },
  value: TEXT,
})
const TOPIC = new TypedState({
  name: 'millrace.mirror.topic.<topicId>.<piece>',
  key: { topicId: WORD, piece: INTEGER },
  value: TEXT,
  goesWithTopic: true,
})
/** The value is always `true`. */
const DELETED = new TypedState({
  name: 'millrace.mirror.deleted.<source>.<name>',
  key: { source: WORD, name: TEXT },
  value: TEXT,
})

/** The value is always `true`. A controller of the last release would refuse a topic's state with such a member. */
const DUE_FENCE = new TypedState({
  name: 'millrace.mirror.fence.<topicId>',
  key: { topicId: WORD },
  value: TEXT,
  goesWithTopic: true,
})

export const MIRROR_STATES = [LINK, TOPIC, DELETED, DUE_FENCE]

/** A value holds 32,767 bytes, and a character takes up to four. */
const PIECE = /.{1,8000}/gsu

export function isMirrorConfig(name: string): boolean {
  return (LINK.keyOf(name) ?? TOPIC.keyOf(name)) !== undefined
}

/** Promoted topics count too. */
export function hasMirrorState(image: ImageView): boolean {
  return LINK.keys(image).length + TOPIC.keys(image).length > 0
}

/** Returns the topic whose state the hidden config is a piece of, if that exists. */
export function mirroredTopicOf({ topics }: ImageView, name: string): TopicView | undefined {
  const key = TOPIC.keyOf(name)
  return key && topics.byId(key.topicId)
}

export function linkOf(image: ImageView, name: string): MirrorLink | null {
  return parsed(image, LINK, { name })
}

export function mirrorStateOf(image: ImageView, topic: string): MirrorState | null {
  const topicId = image.topics.byName(topic)?.topicId
  return topicId === undefined ? null : parsed(image, TOPIC, { topicId })
}

export function allMirrors(image: ImageView): { links: MirrorLink[]; topics: MirrorTopic[] } {
  const isFirst = ({ piece }: Piece) => piece === 0
  return {
    links: LINK.keys(image)
      .filter(isFirst)
      .map(({ name }) => linkOf(image, name)!),
    topics: TOPIC.keys(image)
      .filter(isFirst)
      .flatMap(({ topicId }) => image.topics.byId(topicId) ?? [])
      .map((topic) => ({
        name: topic.name,
        topicId: topic.topicId,
        partitionCount: image.topics.partitionCountOf(topic),
        state: mirrorStateOf(image, topic.name)!,
      })),
  }
}

export function linkRecords(image: ImageView, link: MirrorLink): MetadataRecord[] {
  return recordsOf(image, LINK, { name: link.name }, link)
}

/** Returns the records that remove a link, the names of its deleted topics, and the fences that are still due. */
export function linkRemovalRecords(image: ImageView, name: string): MetadataRecord[] {
  const deleted = deletedTopics(image).filter(({ source }) => source === name)
  const topics = allMirrors(image).topics.filter(({ state }) => state.source === name)
  return [
    ...recordsOf(image, LINK, { name }, null),
    ...deleted.flatMap((topic) => forgettingRecords(image, topic)),
    ...topics.flatMap(({ topicId }) => dueFenceRecords(image, topicId, false)),
  ]
}

export function dueFences(image: ImageView): string[] {
  return DUE_FENCE.keys(image).map(({ topicId }) => topicId)
}

export function dueFenceRecords(image: ImageView, topicId: string, isDue: boolean): MetadataRecord[] {
  return DUE_FENCE.changes(image, { topicId }, isDue ? 'true' : null)
}

export function deletedTopics(image: ImageView): DeletedTopic[] {
  return DELETED.keys(image)
}

export function isDeletedTopic(image: ImageView, topic: DeletedTopic): boolean {
  return DELETED.has(image, topic)
}

export function deletedTopicRecord(topic: DeletedTopic): MetadataRecord {
  return DELETED.record(topic, 'true')
}

export function forgettingRecords(image: ImageView, topic: DeletedTopic): MetadataRecord[] {
  return DELETED.changes(image, topic, null)
}

export function mirrorStateRecords(image: ImageView, topicId: string, state: MirrorState): MetadataRecord[] {
  return recordsOf(image, TOPIC, { topicId }, state)
}

interface Piece {
  readonly piece: number
}

type InPieces<Key> = Pick<TypedState<NoInfer<Key> & Piece, string>, 'get' | 'record'>

function piecesOf<Key>(image: ImageView, state: InPieces<Key>, key: Key): string[] {
  const pieces: string[] = []
  for (;;) {
    const text = state.get(image, { ...key, piece: pieces.length })
    if (text === null) return pieces
    pieces.push(text)
  }
}

function parsed<Key, Value>(image: ImageView, state: InPieces<Key>, key: Key): Value | null {
  return JSON.parse(piecesOf(image, state, key).join('') || 'null')
}

function recordsOf<Key>(image: ImageView, state: InPieces<Key>, key: Key, value: object | null): MetadataRecord[] {
  const pieces = value === null ? [] : JSON.stringify(value).match(PIECE)!
  const length = Math.max(pieces.length, piecesOf(image, state, key).length)
  return Array.from({ length }, (_, piece) => state.record({ ...key, piece }, pieces[piece] ?? null))
}
