// Reads and writes the state of grown topics in the metadata. Pure.
//
// All of it is configs of the hidden broker, so every release and Apache Kafka can replay it. Each value stands alone,
// because a thread may see some records of a snapshot before the others. A missing cut counts as UNSEALED, which keeps
// the children closed and the groups waiting.
//
//   millrace.growth.<topic id>                       the hash and the steps, as JSON
//   millrace.growth.<topic id>.cut.<from>.<parent>   SEALED, or the cut
//   millrace.growth.<topic id>.move.<from>.<parent>  the `KeyMove` of a compacted topic, as JSON
//   millrace.growth.<topic id>.hidden                see hidden-partitions.ts
//   millrace.growth.<topic id>.released.<group>      the number of partitions when the group was released
//   millrace.added.<topic id>                        the last additions of partitions, as JSON

import type { KeyHash } from '../../../base/model/key-hashes.ts'
import type { Uuid } from '../../../base/model/uuid.ts'
import type { MetadataRecord } from '../../../base/wire/generated/metadata-records.ts'
import { hiddenConfigs } from '../../../cluster/metadata/balance-state.ts'
import { hiddenRecord } from '../../../cluster/metadata/configs.ts'
import { hidingOf } from '../../../cluster/metadata/hidden-partitions.ts'
import type { ImageView } from '../../../cluster/metadata/image.ts'
import { type Addition, type Growth, type GrowthStep, type KeyMove, UNSEALED } from '../model/growth.ts'

export const GROWTH_PREFIX = 'millrace.growth.'
export const ADDED_PREFIX = 'millrace.added.'
/** A coordinator needs an addition only until it has seen it once, so a few are plenty. */
const ADDITIONS_KEPT = 16

/** A growth that was forgotten has no steps. Its coordinators may still have to hand out the children. */
interface Header {
  readonly hash: KeyHash
  readonly steps: readonly { readonly from: number; readonly to: number; readonly movesKeys?: true }[]
}

/** A move that is not stored counts as this one, in which nothing is dropped. */
const FIRST_MOVE = JSON.stringify({ phase: 'copying' } satisfies KeyMove)

/** Returns the id of the topic whose growth the hidden config belongs to, or undefined for any other config. */
export function grownTopicIdOf(configName: string): Uuid | undefined {
  return configName.startsWith(GROWTH_PREFIX) ? configName.slice(GROWTH_PREFIX.length).split('.', 1)[0] : undefined
}

/** Returns whether the hidden config is the move of a parent. */
export function isMoveConfig(configName: string): boolean {
  return configName.startsWith(`${GROWTH_PREFIX}${grownTopicIdOf(configName)}.move.`)
}

/** The topics whose growth was forgotten count too. */
export function grownTopicIds(image: ImageView): Uuid[] {
  return [...hiddenConfigs(image).keys()].flatMap((name) => {
    const topicId = grownTopicIdOf(name)
    return topicId !== undefined && name === headerKey(topicId) ? topicId : []
  })
}

/** Returns the topics that have grown in order, or have a recorded addition. */
export function extendedTopicIds(image: ImageView): Uuid[] {
  const added = keysUnder(image, ADDED_PREFIX).map((name) => name.slice(ADDED_PREFIX.length))
  return [...new Set([...grownTopicIds(image), ...added])]
}

/** This is also true if the growth was forgotten. */
export function hasGrown(image: ImageView, topicId: Uuid): boolean {
  return hiddenConfigs(image).has(headerKey(topicId))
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

function parsedOf(image: ImageView, topicId: Uuid): Parsed {
  if (parsed.get(image)?.version !== image.version) parsed.set(image, { version: image.version, growths: new Map() })
  const { growths } = parsed.get(image)!
  if (growths.has(topicId)) return growths.get(topicId)!

  const configs = hiddenConfigs(image)
  const header: Header = JSON.parse(configs.get(headerKey(topicId))!)
  const steps = header.steps.map(({ from, to, movesKeys }): GrowthStep => {
    const parents = Array.from({ length: from }, (_, parent) => parent)
    const cuts = parents.map((parent) => Number(configs.get(cutKey(topicId, from, parent)) ?? UNSEALED))
    const moveOf = (parent: number): KeyMove => JSON.parse(configs.get(moveKey(topicId, from, parent)) ?? FIRST_MOVE)
    return { from, to, cuts, ...(movesKeys && { moves: parents.map(moveOf) }) }
  })
  const withSteps = (some: GrowthStep[]) => (some.length === 0 ? null : { hash: header.hash, steps: some })
  const stored = withSteps(steps)
  const hiding = hidingOf(image.configs, topicId)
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
  const wanted: [string, string | null][] = [[headerKey(topicId), JSON.stringify(header)]]
  for (const { from, cuts, moves = [] } of steps) {
    for (const [parent, move] of moves.entries()) wanted.push([moveKey(topicId, from, parent), JSON.stringify(move)])
    for (const [parent, cut] of cuts.entries()) wanted.push([cutKey(topicId, from, parent), cutText(cut)])
  }
  const configs = hiddenConfigs(image)
  return wanted.flatMap(([name, value]) => ((configs.get(name) ?? null) === value ? [] : hiddenRecord(name, value)))
}

export function cutRecord(topicId: Uuid, from: number, parent: number, cut: number): MetadataRecord {
  return hiddenRecord(cutKey(topicId, from, parent), cutText(cut))
}

/** The header comes first, so that no thread takes a parent for UNSEALED again. */
export function forgettingRecords(image: ImageView, topicId: Uuid, hash: KeyHash): MetadataRecord[] {
  const details = keysUnder(image, `${headerKey(topicId)}.`)
  return [...growthRecords(image, topicId, { hash, steps: [] }), ...details.map((name) => hiddenRecord(name, null))]
}

/** Returns the records that go with a topic's deletion. */
export function growthDeletionRecords(image: ImageView, topicId: Uuid): MetadataRecord[] {
  const growth = hasGrown(image, topicId) ? keysUnder(image, headerKey(topicId)) : []
  const added = hiddenConfigs(image).has(ADDED_PREFIX + topicId) ? [ADDED_PREFIX + topicId] : []
  return [...growth, ...added].map((name) => hiddenRecord(name, null))
}

/** A released group does not wait for the cuts of the steps up to this number of partitions. It is 0 for any other. */
export function releasedUpTo(image: ImageView, topicId: Uuid, group: string): number {
  return Number(hiddenConfigs(image).get(releasedPrefix(topicId) + group) ?? 0)
}

export function releasedGroups(image: ImageView, topicId: Uuid): { group: string; upTo: number }[] {
  const prefix = releasedPrefix(topicId)
  return keysUnder(image, prefix)
    .map((name) => name.slice(prefix.length))
    .sort()
    .map((group) => ({ group, upTo: releasedUpTo(image, topicId, group) }))
}

/** With 0 the group is held again. */
export function releaseRecord(topicId: Uuid, group: string, upTo: number): MetadataRecord {
  return hiddenRecord(releasedPrefix(topicId) + group, upTo === 0 ? null : `${upTo}`)
}

/** The oldest comes first. */
export function additionsOf(image: ImageView, topicId: Uuid): readonly Addition[] {
  return JSON.parse(hiddenConfigs(image).get(ADDED_PREFIX + topicId) ?? '[]')
}

export function additionRecord(image: ImageView, topicId: Uuid, addition: Addition): MetadataRecord {
  const additions = [...additionsOf(image, topicId), addition].slice(-ADDITIONS_KEPT)
  return hiddenRecord(ADDED_PREFIX + topicId, JSON.stringify(additions))
}

function headerKey(topicId: Uuid): string {
  return GROWTH_PREFIX + topicId
}

function cutKey(topicId: Uuid, from: number, parent: number): string {
  return `${headerKey(topicId)}.cut.${from}.${parent}`
}

function moveKey(topicId: Uuid, from: number, parent: number): string {
  return `${headerKey(topicId)}.move.${from}.${parent}`
}

function cutText(cut: number): string | null {
  return cut === UNSEALED ? null : `${cut}`
}

function releasedPrefix(topicId: Uuid): string {
  return `${headerKey(topicId)}.released.`
}

function keysUnder(image: ImageView, prefix: string): string[] {
  return [...hiddenConfigs(image).keys()].filter((name) => name.startsWith(prefix))
}
