// Lists what stands in the way of promoting mirror topics, which makes them writable without losing anything. It judges
// the facts that a pass over the source has collected. Whether all records are copied is decided elsewhere, by
// `hasReachedTargets` in phases.ts.
//
// Pure. source-sync.ts asks for the verdict in a rehearsal, which `mirror promote` and its dry run request before they
// begin, and again before it ends the copy. One function serves them all, so a dry run makes the real run's checks.

import { assert } from '../../../base/lib/assert.ts'
import { findingLines, problemLines } from '../admin/health.ts'
import type { ViewedTopic } from '../admin/mirrors.ts'
import { isReadOnly, type Rehearsal } from '../model/mirror.ts'
import type { DeadLetterRoute } from './groups/share-configs.ts'
import { activeGroupsOf, type SourceGroup } from './groups/source-groups.ts'
import { namesOf } from './local.ts'
import { existsInSource, type PassContext } from './pass-context.ts'

/** A pass learns these facts about the source's groups. */
export interface GroupFacts {
  /** The names of the topics for which the pass has examined the groups. */
  readonly examinedTopics: readonly string[]
  readonly sourceGroups: readonly SourceGroup[]
  /** The dead-letter topic of each share group that has one. */
  readonly deadLetters: readonly DeadLetterRoute[]
  /** Those dead-letter topics that exist in the local cluster. */
  readonly existingDeadLetterTopics: ReadonlySet<string>
}

export const NO_GROUP_FACTS: GroupFacts = {
  examinedTopics: [],
  sourceGroups: [],
  deadLetters: [],
  existingDeadLetterTopics: new Set(),
}

/**
 * Returns the obstacles to a promotion of `topics`. A refusal calls the promotion off, a failure makes it wait, and a
 * notice only informs. Remarks about other topics do not count.
 *
 * `context.decidesPromotion` must be set, because only such a pass finds out what the members of the source's groups
 * read.
 */
export function promotionVerdict(
  topics: readonly ViewedTopic[],
  context: PassContext,
  groupFacts: GroupFacts,
): Rehearsal {
  assert(context.decidesPromotion, 'the verdict on a promotion rests on a final pass')

  const { link, metadata, remarks } = context
  const topicNames = namesOf(topics)
  const deletedTopics = topics.filter((topic) => !existsInSource(topic, metadata))
  const existingTopics = topics.filter((topic) => existsInSource(topic, metadata))
  const activeGroupIds = activeGroupsOf(groupFacts.sourceGroups, topicNames)

  return {
    refusals: [
      ...deletedTopics.map(({ name }) => deletedLine(name, link.name)),
      ...existingTopics.flatMap(findingLines),
      ...activeGroupIds.map((groupId) => activeLine(groupId, link.name)),
      ...unwritableDeadLetterLines(topicNames, context, groupFacts),
      ...remarks.lines(['problem', 'gap'], topicNames),
    ],
    failures: [...problemLines(topics), ...remarks.lines(['failure'], topicNames)],
    notices: remarks.lines(['notice'], topicNames),
  }
}

/** Returns the refusal for a topic that the source no longer has, so that its copy cannot be shown to be complete. */
export function deletedLine(topic: string, sourceName: string): string {
  return `${topic} was deleted in ${sourceName}: delete it here too, or use failover`
}

/** Returns the refusal for a group that still consumes in the source, where its later commits would stay behind. */
function activeLine(groupId: string, sourceName: string): string {
  return `the group ${groupId} has members in ${sourceName}: stop them`
}

/**
 * Returns a line for each share group that reads one of `promotedNames`, and that could not write to its dead-letter
 * topic in this cluster once those topics are promoted.
 */
export function unwritableDeadLetterLines(
  promotedNames: readonly string[],
  { local, metadata }: PassContext,
  { deadLetters, existingDeadLetterTopics }: GroupFacts,
): string[] {
  const promoted = new Set(promotedNames)
  const readOnly = new Set(namesOf(local.view.topics.filter(({ state }) => isReadOnly(state))))

  const lines: string[] = []
  for (const { groupId, deadLetterTopic, consumedTopics } of deadLetters) {
    const isGroupMoving = consumedTopics.some((topic) => promoted.has(topic))
    const isWritableNow = existingDeadLetterTopics.has(deadLetterTopic) && !readOnly.has(deadLetterTopic)
    const willBeWritable = isWritableNow || promoted.has(deadLetterTopic)
    // If the source lacks the dead-letter topic too, there is nothing to mirror, and the move makes nothing worse.
    const isInSource = metadata.topics.has(deadLetterTopic)

    if (isGroupMoving && isInSource && !willBeWritable) {
      lines.push(
        `the share group ${groupId} needs ${deadLetterTopic} for its dead letters: mirror that topic and promote it too`,
      )
    }
  }
  return lines
}
