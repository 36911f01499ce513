// Builds the link that `millrace mirror reverse` stores in this cluster, the former source. A link has the options of a
// mirror. The other cluster, whose copies have become writable, is called the promoted cluster. reverse.ts calls this
// file, which is pure.
//
// The new link takes its options from the promoted cluster's link to this cluster, so that the same topics, groups and
// ACLs are mirrored in the other direction.

import { isReadOnly, type MirrorLink, NEW_LINK, type StoredMirrors } from '../../../base/model/mirror.ts'
import type { MirrorView } from '../../../client/admin/mirrors.ts'
import type { MirrorOperation } from './operation.ts'

/** With this value of `fromMs`, a new mirror topic begins at the first record of its source. */
export const FROM_FIRST_RECORD = -1

/** `forwardLink` is the promoted cluster's link to this cluster. It is undefined after `mirror remove` there. */
export function reversedLink(
  operation: MirrorOperation,
  view: MirrorView,
  promotedCluster: StoredMirrors,
  forwardLink: MirrorLink | undefined,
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
  if (forwardLink === undefined) return { ...link, topics: options.topics ?? storedLink.topics }

  link = { ...link, groups: forwardLink.groups }

  // While the promoted cluster still mirrors from this one, the two must not both follow new topics and ACLs. Those
  // could otherwise be copied back and forth in a circle.
  if (hasEnded(forwardLink, promotedCluster)) {
    const topics = options.topics ?? forwardLink.topics
    link = { ...link, topics, hasAcls: forwardLink.hasAcls, acls: forwardLink.acls }
  }

  // A controller of an earlier release rejects a property that it does not know, so this one is added only if it is
  // true.
  return forwardLink.ignoresSchemas ? { ...link, ignoresSchemas: true } : link
}

/** A mirror has ended if it follows no new topics, and all of its topics are writable. */
function hasEnded(forwardLink: MirrorLink, { topics }: StoredMirrors): boolean {
  const hasReadOnlyTopics = topics.some(({ state }) => state.source === forwardLink.name && isReadOnly(state))
  return !forwardLink.isFollowing && !hasReadOnlyTopics
}
