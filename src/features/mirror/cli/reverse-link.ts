// Builds the link that `millrace mirror reverse` stores in this cluster, the former source. A link has the options of a
// mirror. The other cluster, whose copies have become writable, is called the promoted cluster. reverse.ts calls this
// file, which is pure.
//
// The new link takes its options from the promoted cluster's link to this cluster, so that the same topics, groups and
// ACLs are mirrored in the other direction. That cluster has several such links if it knows this one by several names.
// Their options are then combined.

import { InputError } from '../../../apps/cli/terminal.ts'
import type { MirrorView } from '../admin/mirrors.ts'
import { isReadOnly, type MirrorLink, NEW_LINK, type StoredMirrors } from '../model/mirror.ts'
import { matcherOf } from '../service/source.ts'
import type { MirrorOperation } from './operation.ts'
import { SCHEMAS_SUFFIX } from './start-options.ts'

/** With this value of `fromMs`, a new mirror topic begins at the first record of its source. */
export const FROM_FIRST_RECORD = -1

/**
 * Returns the names of the promoted cluster's links from which the topics came. The topics of an earlier reversal count
 * too, because the new link replaces theirs.
 */
export function forwardLinkNames(
  source: string,
  view: MirrorView,
  promotedCluster: StoredMirrors,
  topicNames: readonly string[],
): string[] {
  const reversedEarlier = view.topics.filter(({ state }) => state.source === source && isReadOnly(state))
  const reversedNames = new Set([...topicNames, ...reversedEarlier.map(({ name }) => name)])
  const formerCopies = promotedCluster.topics.filter(
    ({ name, state }) => reversedNames.has(name) && state.sourceClusterId === view.clusterId,
  )
  return [...new Set(formerCopies.map(({ state }) => state.source))].sort()
}

/** `forwardLinks` are the promoted cluster's links to this cluster, without those that it has removed. */
export function reversedLink(
  operation: MirrorOperation,
  view: MirrorView,
  promotedCluster: StoredMirrors,
  forwardLinks: readonly MirrorLink[],
): MirrorLink {
  const { source, options } = operation
  const storedLink = operation.findLink(view) ?? NEW_LINK
  let link: MirrorLink = {
    ...storedLink,
    name: source,
    version: storedLink.version + 1,
    clusterId: promotedCluster.clusterId,
    fromMs: FROM_FIRST_RECORD,
    isFollowing: true,
  }
  if (forwardLinks.length === 0) return { ...link, topics: options.topics ?? storedLink.topics }

  link = { ...link, groups: unionOf(forwardLinks.map(({ groups }) => groups)) }

  // While the promoted cluster still mirrors from this one, the two must not both follow new topics and ACLs. Those
  // could otherwise be copied back and forth in a circle.
  if (forwardLinks.every((forwardLink) => hasEnded(forwardLink, promotedCluster))) {
    const topics = options.topics ?? unionOfTopics(forwardLinks.map((forwardLink) => forwardLink.topics))
    const hasAcls = forwardLinks.some((forwardLink) => forwardLink.hasAcls)
    const acls = [...new Set(forwardLinks.flatMap((forwardLink) => forwardLink.acls))].sort()
    link = { ...link, topics, hasAcls, acls }
  }

  return forwardLinks.every(({ ignoresSchemas }) => ignoresSchemas) ? { ...link, ignoresSchemas: true } : link
}

/** The registry's topic stays the last alternative, where `--schemas` and `--no-schemas` look for it. */
function unionOfTopics(patterns: readonly string[]): string {
  const hasSchemas = (pattern: string) => pattern.endsWith(SCHEMAS_SUFFIX)
  const union = unionOf(patterns.map((each) => (hasSchemas(each) ? each.slice(0, -SCHEMAS_SUFFIX.length) : each)))
  return patterns.some(hasSchemas) ? `${union}${SCHEMAS_SUFFIX}` : union
}

/** Returns a pattern that matches what any of these does. An empty pattern stands for no name. */
function unionOf(patterns: readonly string[]): string {
  const union = [...new Set(patterns)].filter((pattern) => pattern !== '').join('|')
  try {
    matcherOf(union)
  } catch {
    throw new InputError("the mirrors' patterns cannot be combined: shorten them with `mirror start` in the other site")
  }
  return union
}

/** A mirror has ended if it follows no new topics, and all of its topics are writable. */
function hasEnded(forwardLink: MirrorLink, { topics }: StoredMirrors): boolean {
  const hasReadOnlyTopics = topics.some(({ state }) => state.source === forwardLink.name && isReadOnly(state))
  return !forwardLink.isFollowing && !hasReadOnlyTopics
}
