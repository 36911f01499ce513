// Reads and writes the state of grown topics in the metadata. Pure.
//
// Each value stands alone, because a thread may see some records of a snapshot before the others. A missing cut counts
// as UNSEALED, which keeps the children closed and the groups waiting.

import type { KeyHash } from '../../../base/model/key-hashes.ts'
import type { Uuid } from '../../../base/model/uuid.ts'
import type { MetadataRecord } from '../../../base/wire/generated/metadata-records.ts'
import { HIDING } from '../../../cluster/metadata/hidden-partitions.ts'
import type { ImageView } from '../../../cluster/metadata/image.ts'
import { INTEGER, json, TEXT, TypedState, WORD } from '../../../cluster/metadata/typed-state.ts'
import { type Addition, type Growth, type GrowthStep, type KeyMove, lastStepOf, UNSEALED } from '../model/growth.ts'

/** A coordinator needs an addition only until it has seen it once, so a few are plenty. */
const ADDITIONS_KEPT = 16

/** A growth that was forgotten has no steps. Its coordinators may still have to hand out the children. */
interface Header {
  readonly hash: KeyHash
  readonly steps: readonly { readonly from: number; readonly to: number; readonly movesKeys?: true }[]
}

const OF_TOPIC = { key: { topicId: WORD }, goesWithTopic: true } as const
/** `from` names the step. */
const OF_PARENT = { key: { topicId: WORD, from: INTEGER, parent: INTEGER }, goesWithTopic: true } as const

const HEADER = new TypedState({ name: 'millrace.growth.<topicId>', value: json<Header>(), ...OF_TOPIC })
/** The value is SEALED, or the cut. */
const CUT = new TypedState({ name: 'millrace.growth.<topicId>.cut.<from>.<parent>', value: INTEGER, ...OF_PARENT })
const MOVE = new TypedState({
  name: 'millrace.growth.<topicId>.move.<from>.<parent>',
  value: json<KeyMove>(),
  ...OF_PARENT,
})
/** The value is the number of partitions when the group was released. */
const RELEASED = new TypedState({
  name: 'millrace.growth.<topicId>.released.<group>',
  key: { topicId: WORD, group: TEXT },
  value: INTEGER,
  goesWithTopic: true,
})
/** The value has the last additions of partitions, the oldest first. */
const ADDED = new TypedState({ name: 'millrace.added.<topicId>', value: json<readonly Addition[]>(), ...OF_TOPIC })

export const GROWTH_STATES = [HEADER, CUT, MOVE, RELEASED, ADDED]
/** These entries are removed when a growth is forgotten. */
const DETAILS = [CUT, MOVE, HIDING, RELEASED]

/** A move that is not stored counts as this one, in which nothing is dropped. */
const FIRST_MOVE: KeyMove = { phase: 'copying' }

/** Returns the id of the topic whose growth the hidden config belongs to, or undefined for any other config. */
export function grownTopicIdOf(configName: string): Uuid | undefined {
  return [HEADER, ...DETAILS].map((state) => state.keyOf(configName)).find(Boolean)?.topicId
}

/** Returns the id of the topic if the hidden config is the move of one of its parents. */
export function movingTopicIdOf(configName: string): Uuid | undefined {
  return MOVE.keyOf(configName)?.topicId
}

/** The topics whose growth was forgotten count too. */
export function grownTopicIds(image: ImageView): Uuid[] {
  return HEADER.keys(image).map(({ topicId }) => topicId)
}

/** Returns the topics that have grown in order, or have a recorded addition. */
export function extendedTopicIds(image: ImageView): Uuid[] {
  return [...new Set([...grownTopicIds(image), ...ADDED.keys(image).map(({ topicId }) => topicId)])]
}

/** This is also true if the growth was forgotten. */
export function hasGrown(image: ImageView, topicId: Uuid): boolean {
  return HEADER.has(image, { topicId })
}

interface Parsed {
  readonly stored: Growth | null
  readonly shown: Growth | null
}

/** The growths that were read from one version of an image. A topic may have thousands of cuts. */
const parsed = new WeakMap<ImageView, { readonly version: number; readonly growths: Map<Uuid, Parsed> }>()

/** Returns the growth without a step whose partitions are hidden. It is the same object until the image changes. */
export function growthOf(image: ImageView, topicId: Uuid | undefined): Growth | null {
  return topicId !== undefined && hasGrown(image, topicId) ? parsedOf(image, topicId).shown : null
}

/** This includes a step whose partitions are hidden. */
export function storedGrowthOf(image: ImageView, topicId: Uuid | undefined): Growth | null {
  return topicId !== undefined && hasGrown(image, topicId) ? parsedOf(image, topicId).stored : null
}

/** Hidden partitions have records too, so a copy of the topic needs the step that has added them. */
export function describeGrown(image: ImageView, topicId: Uuid): { partitions: number; growth: Growth } | null {
  const growth = storedGrowthOf(image, topicId)
  return growth && { partitions: lastStepOf(growth).to, growth }
}

function parsedOf(image: ImageView, topicId: Uuid): Parsed {
  if (parsed.get(image)?.version !== image.version) parsed.set(image, { version: image.version, growths: new Map() })
  const { growths } = parsed.get(image)!
  if (growths.has(topicId)) return growths.get(topicId)!

  const header = HEADER.get(image, { topicId })!
  const steps = header.steps.map(({ from, to, movesKeys }): GrowthStep => {
    const parents = Array.from({ length: from }, (_, parent) => parent)
    const cuts = parents.map((parent) => CUT.get(image, { topicId, from, parent }) ?? UNSEALED)
    const moveOf = (parent: number) => MOVE.get(image, { topicId, from, parent }) ?? FIRST_MOVE
    return { from, to, cuts, ...(movesKeys && { moves: parents.map(moveOf) }) }
  })
  const withSteps = (some: GrowthStep[]) => (some.length === 0 ? null : { hash: header.hash, steps: some })
  const stored = withSteps(steps)
  const hiding = HIDING.get(image, { topicId })
  const shown = hiding === null ? stored : withSteps(steps.filter(({ to }) => to <= hiding.shownCount))
  growths.set(topicId, { stored, shown })
  return { stored, shown }
}

/** Returns the records that make `growth` the topic's state. */
export function growthRecords(image: ImageView, topicId: Uuid, { hash, steps }: Growth): MetadataRecord[] {
  const header: Header = {
    hash,
    steps: steps.map(({ from, to, moves }) => ({ from, to, ...(moves && { movesKeys: true }) })),
  }
  return [
    ...HEADER.changes(image, { topicId }, header),
    ...steps.flatMap(({ from, cuts, moves = [] }) => [
      ...moves.flatMap((move, parent) => MOVE.changes(image, { topicId, from, parent }, move)),
      ...cuts.flatMap((cut, parent) => CUT.changes(image, { topicId, from, parent }, storedCut(cut))),
    ]),
  ]
}

export function cutRecord(topicId: Uuid, from: number, parent: number, cut: number): MetadataRecord {
  return CUT.record({ topicId, from, parent }, storedCut(cut))
}

/** The header comes first, so that no thread takes a parent for UNSEALED again. */
export function forgettingRecords(image: ImageView, topicId: Uuid, hash: KeyHash): MetadataRecord[] {
  const details = DETAILS.flatMap((state) => state.removalsFor(image, new Set([topicId])))
  return [...growthRecords(image, topicId, { hash, steps: [] }), ...details.map(({ record }) => record)]
}

/** A released group does not wait for the cuts of the steps up to this number of partitions. It is 0 for any other. */
export function releasedUpTo(image: ImageView, topicId: Uuid, group: string): number {
  return RELEASED.get(image, { topicId, group }) ?? 0
}

export function releasedGroups(image: ImageView, topicId: Uuid): { group: string; upTo: number }[] {
  return RELEASED.keys(image)
    .flatMap((key) => (key.topicId === topicId ? key.group : []))
    .sort()
    .map((group) => ({ group, upTo: releasedUpTo(image, topicId, group) }))
}

/** With 0 the group is held again. */
export function releaseRecord(topicId: Uuid, group: string, upTo: number): MetadataRecord {
  return RELEASED.record({ topicId, group }, upTo === 0 ? null : upTo)
}

/** The oldest comes first. */
export function additionsOf(image: ImageView, topicId: Uuid): readonly Addition[] {
  return ADDED.get(image, { topicId }) ?? []
}

export function additionRecord(image: ImageView, topicId: Uuid, addition: Addition): MetadataRecord {
  return ADDED.record({ topicId }, [...additionsOf(image, topicId), addition].slice(-ADDITIONS_KEPT))
}

function storedCut(cut: number): number | null {
  return cut === UNSEALED ? null : cut
}
