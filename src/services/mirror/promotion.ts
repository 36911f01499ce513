// Decides whether topics can be promoted. A dry run, the command before it begins, and the coordinator before it ends
// the copy all get their verdict here. Pure.

import { isReadOnly, type Rehearsal } from '../../base/model/mirror.ts'
import { findingLines, problemLines } from '../../client/admin/health/mirrors.ts'
import type { ViewedTopic } from '../../client/admin/mirrors.ts'
import type { ShareConfigs } from './groups/share-configs.ts'
import { activeGroupsOf, type SourceGroup } from './groups/source-groups.ts'
import { isAtSource, namesOf, type PassContext } from './local.ts'

/** A pass collects these facts about the source's groups, and the verdict on a promotion rests on them. */
export interface FollowedGroups extends Pick<ShareConfigs, 'deadLetters'> {
  /** The topics whose groups were examined. */
  readonly topics: readonly string[]
  readonly groups: readonly SourceGroup[]
  /** The dead-letter topics that exist in this cluster. */
  readonly existingTargets: ReadonlySet<string>
}

export const NO_GROUPS: FollowedGroups = { topics: [], groups: [], deadLetters: [], existingTargets: new Set() }

/** The pass must be final. Remarks about other topics do not count. */
export function verdictOn(topics: readonly ViewedTopic[], context: PassContext, followed: FollowedGroups): Rehearsal {
  const { link, metadata, remarks } = context
  const names = namesOf(topics)
  const deleted = topics.filter((topic) => !isAtSource(topic, metadata))
  return {
    refusals: [
      ...deleted.map(({ name }) => deletedLine(name, link.name)),
      ...topics.filter((topic) => !deleted.includes(topic)).flatMap(findingLines),
      ...activeGroupsOf(followed.groups, names).map((group) => activeLine(group, link.name)),
      ...strandedDeadLetters(names, context, followed),
      ...remarks.lines(['problem', 'gap'], names),
    ],
    failures: [...problemLines(topics), ...remarks.lines(['failure'], names)],
    notices: remarks.lines(['notice'], names),
  }
}

export function deletedLine(topic: string, source: string): string {
  return `${topic} was deleted in ${source}: delete it here too, or use failover`
}

export function activeLine(group: string, source: string): string {
  return `the group ${group} has members in ${source}: stop them`
}

/** Returns a line for each share group that reads one of the topics, and could not write dead letters here. */
export function strandedDeadLetters(
  names: readonly string[],
  { local, metadata }: PassContext,
  { deadLetters, existingTargets }: FollowedGroups,
): string[] {
  const promoted = new Set(names)
  const readOnly = new Set(namesOf(local.view.topics.filter(({ state }) => isReadOnly(state))))
  return deadLetters.flatMap(({ groupId, target, topics }) => {
    const isWritable = promoted.has(target) || (existingTargets.has(target) && !readOnly.has(target))
    if (isWritable || !metadata.topics.has(target) || !topics.some((topic) => promoted.has(topic))) return []
    return `the share group ${groupId} needs ${target} for its dead letters: mirror that topic and promote it too`
  })
}
