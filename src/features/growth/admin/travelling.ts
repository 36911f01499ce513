// Carries a topic's growth to another cluster, so that the groups of a mirror or of a restored topic wait for the same
// cuts. Both keep the offsets of records, so a cut needs no translation. features/growth/README.md explains the terms.
//
// Invariant: a mirror topic gets a child only in the same change as the growth that has added it.

import { isDeepStrictEqual } from 'node:util'
import { callBroker, callController } from '../../../client/admin/private-calls.ts'
import type {
  CallAnyBroker,
  DescribedTopic,
  Followed,
  Restoration,
  TravellingState,
} from '../../../client/admin/travelling-state.ts'
import type { Client } from '../../../client/client.ts'
import { DESCRIBE_GROWTHS, RELEASE_GROUP, RESTORE_GROWTH } from '../model/calls.ts'
import type { Growth, GrowthStep, TopicGrowth } from '../model/growth.ts'
import { isUnfinished, isWellFormed, lastStepOf, SPENT, UNSEALED } from '../model/growth.ts'
import { grownTopicsAt } from './state.ts'

interface SavedGrowth extends Growth {
  /** These groups do not wait for the cuts. Only the saved state of a whole cluster has them. */
  readonly releasedGroups?: readonly string[]
}

export const TRAVELLING_GROWTH: TravellingState<SavedGrowth> = { member: 'growth', follow, read, merge, restore }

/**
 * A topic has an obstacle if two of the source's brokers disagree about its partitions, or while a compacted one is
 * being cut.
 */
async function follow(source: CallAnyBroker, local: Client, partitionCounts: ReadonlyMap<string, number>) {
  const [inSource, here] = await Promise.all([
    source((broker) => callBroker(broker, DESCRIBE_GROWTHS, { topics: [...partitionCounts.keys()] })).then(byName),
    callBroker(local, DESCRIBE_GROWTHS, { topics: [] }).then(byName),
  ])
  const followed = new Map<string, Followed<Growth>>()
  for (const [name, partitionCount] of partitionCounts) {
    const described = inSource?.get(name)
    if (inSource !== undefined && described?.partitionCount !== partitionCount) {
      followed.set(name, { obstacle: "the source's brokers do not agree on its partitions yet" })
    } else if (described?.growth && awaitsCuts(described.growth)) {
      followed.set(name, { obstacle: 'it is growing at the source, and its new partitions are not open yet' })
    } else {
      // A source of Apache Kafka describes nothing, and adds partitions without order.
      const state = changedGrowth(described?.growth ?? null, here?.get(name)?.growth ?? null)
      if (state !== null) followed.set(name, { state })
    }
  }
  return followed
}

/** After a failover before the cuts, a parent could take strays at offsets that its children have passed. */
function awaitsCuts(growth: Growth): boolean {
  return lastStepOf(growth).moves !== undefined && isUnfinished(growth)
}

/** Returns the growth that a mirror should get, or null if it has the right one. One without steps makes it forget. */
export function changedGrowth(inSource: Growth | null, here: Growth | null): Growth | null {
  if (inSource === null) return here === null ? null : { hash: here.hash, steps: [] }
  const steps = inSource.steps.map((step, i) => withKnownCuts(step, here?.steps[i]))
  const wanted = { hash: inSource.hash, steps }
  return isDeepStrictEqual(wanted, here) ? null : wanted
}

/** A cut stays when the source has deleted the records before it, because the mirror may still have them. */
function withKnownCuts(step: GrowthStep, here: GrowthStep | undefined): GrowthStep {
  if (here?.from !== step.from || here.to !== step.to) return step
  if (step.moves !== undefined) return here
  const cuts = step.cuts.map((cut, parent) => (cut <= 0 && here.cuts[parent]! >= 0 ? here.cuts[parent]! : cut))
  return { ...step, cuts }
}

function byName(topics: readonly TopicGrowth[] | undefined): Map<string, TopicGrowth> | undefined {
  return topics && new Map(topics.map((each) => [each.topic, each]))
}

/** Rejects if a topic has grown since it was described, because its saved growth would not fit its partitions. */
async function read(client: Client, topics: readonly DescribedTopic[]): Promise<Map<string, SavedGrowth>> {
  const grown = new Map((await grownTopicsAt(client, null)).map((each) => [each.topicId, each]))
  const saved = new Map<string, SavedGrowth>()
  for (const { name, topicId, partitions } of topics) {
    const { growth, released } = grown.get(topicId) ?? {}
    if (growth === undefined || released === undefined) continue
    if (lastStepOf(growth).to !== partitions) throw new Error(`the topic ${name} has grown meanwhile`)
    const releasedGroups = released.filter(({ upTo }) => upTo === partitions).map(({ group }) => group)
    saved.set(name, { ...growth, releasedGroups })
  }
  return saved
}

/** The last version decides the hash. One that has the partitions without a growth was written after `--forget`. */
function merge(versions: readonly (SavedGrowth | undefined)[], partitionCount: number): SavedGrowth | null {
  const growths = versions.flatMap((growth) => growth ?? [])
  if (growths.length === 0 || growths.length < versions.length) return null

  const fitting = growths.filter((growth) => isWellFormed(growth, partitionCount))
  const last = fitting.at(-1) ?? growths.at(-1)!
  const cutOf = (index: number, parent: number) =>
    fitting.reduce((most, { steps }) => Math.max(most, steps[index]?.cuts[parent] ?? most), UNSEALED)
  const keptMoveOf = (index: number, parent: number) =>
    fitting.map(({ steps }) => steps[index]?.moves?.[parent]).find((move) => move?.isKept)
  const steps = last.steps.map(({ from, to, cuts, moves }, index) => ({
    from,
    to,
    cuts: cuts.map((_, parent) => cutOf(index, parent)),
    ...(moves && { moves: moves.map((move, parent) => keptMoveOf(index, parent) ?? move) }),
  }))
  return { ...last, steps }
}

async function restore(saved: SavedGrowth, { client, topic, records, retry }: Restoration): Promise<void> {
  const fitted = records === 'kept' ? saved : withoutMoves(records === 'none' ? withoutCuts(saved) : saved)
  const { hash, steps, releasedGroups = [] } = fitted
  try {
    await retry(() => callController(client, RESTORE_GROWTH, { topic, growth: { hash, steps } }))
    for (const group of releasedGroups) await callController(client, RELEASE_GROUP, { topic, group, isReleased: true })
  } catch (error) {
    throw new Error(`${topic} has grown, and its keys cannot be kept in order: ${(error as Error).message}`)
  }
}

/** A move relies on offsets, which records lose when they are copied by a client. The parents then keep their keys. */
function withoutMoves(growth: SavedGrowth): SavedGrowth {
  return { ...growth, steps: growth.steps.map(({ from, to, cuts }) => ({ from, to, cuts })) }
}

/** A topic that comes back without records has nothing to wait for, but still refuses misplaced keys. */
function withoutCuts(growth: SavedGrowth): SavedGrowth {
  return { ...growth, steps: growth.steps.map((step) => ({ ...step, cuts: step.cuts.map(() => SPENT) })) }
}
