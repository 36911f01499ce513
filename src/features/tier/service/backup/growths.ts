// Saves and restores the growths of topics, so that the groups of a restored topic wait for the same cuts.
// features/growth/README.md explains the terms.

import { callController } from '../../../../client/admin/private-calls.ts'
import type { Client } from '../../../../client/client.ts'
import { type RestoreContext, retryUntilReady } from '../../../../services/transfer/session.ts'
import { grownTopicsAt } from '../../../growth/admin/state.ts'
import { RELEASE_GROUP, RESTORE_GROWTH } from '../../../growth/model/calls.ts'
import { isWellFormed, lastStepOf, SPENT, UNSEALED } from '../../../growth/model/growth.ts'
import type { SavedGrowth, SavedTopic } from './state.ts'

/** Rejects if a topic has grown since it was described, because its saved growth would not fit its partitions. */
export async function withGrowths(client: Client, topics: readonly SavedTopic[]): Promise<SavedTopic[]> {
  const grown = new Map((await grownTopicsAt(client, null)).map((each) => [each.topicId, each]))
  return topics.map((topic) => {
    const { growth, released } = grown.get(topic.topicId) ?? {}
    if (growth === undefined || released === undefined) return topic
    if (lastStepOf(growth).to !== topic.partitions) throw new Error(`the topic ${topic.name} has grown meanwhile`)
    const releasedGroups = released.filter(({ upTo }) => upTo === topic.partitions).map(({ group }) => group)
    return { ...topic, growth: { ...growth, releasedGroups } }
  })
}

/**
 * Returns the growth of a topic with that many partitions, from descriptions that were written at different times. The
 * last of them decides the hash. One that has the partitions without a growth was written after `--forget`.
 */
export function agreedGrowth(
  descriptions: readonly Pick<SavedTopic, 'partitions' | 'growth'>[],
  partitionCount: number,
): SavedGrowth | null {
  const current = descriptions.filter(({ partitions }) => partitions === partitionCount)
  const growths = current.flatMap(({ growth }) => growth ?? [])
  if (growths.length === 0 || growths.length < current.length) return null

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

export async function restoreGrowth(topic: string, saved: SavedGrowth, context: RestoreContext): Promise<void> {
  if (context.isDryRun) return
  const { hash, steps, releasedGroups = [] } = saved
  const { client } = context
  try {
    await retryUntilReady(() => callController(client, RESTORE_GROWTH, { topic, growth: { hash, steps } }))
    for (const group of releasedGroups) await callController(client, RELEASE_GROUP, { topic, group, isReleased: true })
  } catch (error) {
    throw new Error(`${topic} has grown, and its keys cannot be kept in order: ${(error as Error).message}`)
  }
}

/**
 * Gives the topics that are not tiered their growths. That belongs to the offsets, which are restored last where an
 * operator copies the records: before, the topic must take each record in its old partition.
 */
export async function restoreUntieredGrowths(
  topics: readonly SavedTopic[],
  emptyNames: ReadonlySet<string>,
  context: RestoreContext,
): Promise<void> {
  for (const { name, growth, tier } of topics) {
    if (growth === undefined || tier !== undefined) continue
    await restoreGrowth(name, withoutMoves(emptyNames.has(name) ? withoutCuts(growth) : growth), context)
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
