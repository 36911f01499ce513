// Works out which children of a grown topic a group waits for, by the rule that its coordinator applies.

import { LATEST, NEXT_RECORD } from '../../../base/model/offset-marks.ts'
import type { Cluster, FoundOffset } from '../../../client/admin/cluster.ts'
import type { ParentWait } from '../../../client/admin/parent-wait.ts'
import { offsetsAt } from '../../../client/offset-requests.ts'
import { type Cut, childrenOf, cutsBefore } from '../model/growth.ts'
import { movingStepOf } from '../model/key-moves.ts'
import type { GrownTopic } from './state.ts'

/** A group's place in one topic. */
export interface Positions {
  readonly group: string
  /** The committed offsets, or the start offsets of a share group, by partition. */
  readonly offsets: ReadonlyMap<number, number>
  /** The partitions that members of a consumer group have. */
  readonly assigned: ReadonlySet<number>
}

interface Range {
  readonly topic: string
  readonly partition: number
  readonly fromOffset: number
  readonly toOffset: number
}

export async function waitsOf(cluster: Cluster, grown: GrownTopic, positions: Positions): Promise<ParentWait[]> {
  const { topic, growth, released } = grown
  const { group, offsets, assigned } = positions
  const releasedUpTo = released.find((each) => each.group === group)?.upTo ?? 0

  // The first offset that the group has yet to read, for each cut that it has not passed. It is -1 if unknown.
  const left = new Map<string, number>()
  const earlyEnds = new Map<string, number>()
  for (const { from, cuts } of growth.steps.filter((step) => step.from >= releasedUpTo)) {
    for (const [partition, cut] of cuts.entries()) if (cut < 0) left.set(keyOf({ from, parent: partition }), -1)
    const ranges = cuts
      .map((toOffset, partition) => ({ topic, partition, fromOffset: offsets.get(partition) ?? 0, toOffset }))
      .filter(({ fromOffset, toOffset }) => fromOffset < toOffset)
    const unread = (await nextRecordsIn(cluster, ranges)).filter(({ partition, offset }) => offset < cuts[partition]!)
    for (const { partition, offset } of unread) left.set(keyOf({ from, parent: partition }), offset)
    for (const { partition, offset } of await earlyEndsOf(cluster, unread, cuts))
      earlyEnds.set(keyOf({ from, parent: partition }), offset)
  }

  const waits = new Map<string, ParentWait & { partitions: number[] }>()
  for (const child of childrenOf(growth).filter((each) => !assigned.has(each))) {
    const awaited = cutsBefore(growth, child).find((cut) => left.has(keyOf(cut)))
    if (awaited === undefined) continue
    const { parent } = awaited
    const cut = earlyEnds.get(keyOf(awaited)) ?? awaited.cut
    const next = left.get(keyOf(awaited))!
    const offset = offsets.get(parent) ?? null
    const place = { offset, cut: cut < 0 ? null : cut, behind: next < 0 ? null : cut - next }
    const wait = waits.get(keyOf(awaited)) ?? { group, topic, partitions: [], parent, ...place }
    wait.partitions.push(child)
    waits.set(keyOf(awaited), wait)
  }
  return [...waits.values()]
}

function nextRecordsIn(cluster: Cluster, ranges: readonly Range[]) {
  return cluster.callLeaders<FoundOffset>(ranges, { offset: -1 }, (leader, partitions) => {
    const wanted = new Set(partitions.map(({ partition }) => partition))
    const ofLeader = ranges.filter(({ partition }) => wanted.has(partition))
    return offsetsAt(leader, ofLeader, NEXT_RECORD)
  })
}

/** After an unclean election a parent may end before its cut. A group that has read up to that end has passed it. */
async function earlyEndsOf(cluster: Cluster, unread: readonly FoundOffset[], cuts: readonly number[]) {
  const led = unread.filter(({ offset }) => offset >= 0).map(({ topic, partition }) => ({ topic, partition }))
  const ends = await cluster.offsets(led, LATEST)
  const early = ends.filter(({ partition, offset }) => offset >= 0 && offset < cuts[partition]!)
  const rests = early.map(({ topic, partition, offset }) => ({
    topic,
    partition,
    fromOffset: offset,
    toOffset: cuts[partition]!,
  }))
  // The leader of a mirror or of a damaged replica still expects the rest.
  const empty = (await nextRecordsIn(cluster, rests)).filter(({ partition, offset }) => offset === cuts[partition])
  return early.filter(({ partition }) => empty.some((each) => each.partition === partition))
}

/** Names the children that a group lacks only because its coordinator has yet to move it behind their copy. */
export function skipsInWords(grown: GrownTopic, positions: Positions, waits: readonly ParentWait[]): string[] {
  const { topic, growth, released } = grown
  const { group, offsets } = positions
  const releasedUpTo = released.find((each) => each.group === group)?.upTo ?? 0
  const awaited = new Set(waits.flatMap(({ partitions }) => partitions))
  const children = childrenOf(growth).filter((child) => {
    const step = movingStepOf(growth, child)
    if (step === undefined || step.from < releasedUpTo || awaited.has(child)) return false
    const parent = child % step.from
    return step.moves![parent]!.phase === 'copied' && (offsets.get(child) ?? -1) < step.cuts[parent]!
  })
  if (children.length === 0) return []
  return [`group ${group} gets ${topic}:${children.join(',')} when it has skipped their copy, which needs a controller`]
}

function keyOf({ from, parent }: Pick<Cut, 'from' | 'parent'>): string {
  return `${from} ${parent}`
}
