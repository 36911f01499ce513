// Decides what `millrace mirror start` does about a topic of the source whose name exists in this cluster already.
// start.ts calls it on the command's main thread, before it stores anything.
//
// A mirror topic has the same records at the same offsets as its source, so it must begin with an empty log. A local
// topic that never had a record is adopted: it becomes the mirror topic. Refusing every existing topic would be
// simpler, but the schema registry creates `_schemas` by itself, and that topic must be able to become a mirror.

import { InputError } from '../../../apps/cli/terminal.ts'
import { LATEST } from '../../../base/model/offset-marks.ts'
import { topicsOf } from '../../../client/admin/topics.ts'
import { nameOf, partitionsOfTopic } from '../../../client/partitions.ts'
import { someOf } from '../../../services/transfer/report.ts'
import { type MirrorTopic, NEVER_MIRRORED, type SurveyedTopic } from '../model/mirror.ts'
import { type Local, namesOf } from '../service/local.ts'

/** An empty local topic that is to become a mirror topic. `partitionCount` is that of the source, and may be higher. */
export interface AdoptableTopic extends MirrorTopic {
  readonly sourceTopicId: string
}

/** Resolves to the local topics that have the name of one of `sourceTopics`. Throws if one cannot be adopted. */
export async function findAdoptableTopics(
  { client, cluster, view }: Local,
  sourceTopics: readonly SurveyedTopic[],
): Promise<AdoptableTopic[]> {
  const sourceTopicsByName = new Map(sourceTopics.map((topic) => [topic.name, topic]))
  const metadata = await topicsOf(client, namesOf(sourceTopics))
  // Metadata has an entry for each name in the request. That of a topic that does not exist has no partitions.
  const existingTopics = metadata
    .filter(({ partitions }) => partitions.length > 0)
    .map(({ name, topicId, partitions }) => ({
      name: name!,
      topicId,
      partitions: partitions.length,
      sourceTopic: sourceTopicsByName.get(name!)!,
    }))

  // The caller has left out the topics that this mirror has already.
  const namesOfOtherMirrors = new Set(namesOf(view.topics))
  const takenNames = namesOf(existingTopics).filter((name) => namesOfOtherMirrors.has(name))
  if (takenNames.length > 0) {
    throw new InputError(
      `these topics belong to another mirror: ${someOf(takenNames)}. Narrow --topics, or see \`millrace mirror status\``,
    )
  }

  // The controller does not repeat this check. A record that arrives before the adoption is left to the leader, which
  // compares its log with the source's before it copies.
  const ends = await cluster.offsets(existingTopics.flatMap(partitionsOfTopic), LATEST)
  const namesWithRecords = new Set(ends.filter(({ offset }) => offset > 0).map(({ topic }) => topic))
  const conflictingTopics = existingTopics.filter(({ name, partitions, sourceTopic }) => {
    // A topic can gain partitions, but cannot lose any.
    const hasMorePartitions = partitions > sourceTopic.ends.length
    return namesWithRecords.has(name) || hasMorePartitions
  })
  if (conflictingTopics.length > 0) {
    throw new InputError(
      `these topics exist here, with records or with more partitions: ${someOf(namesOf(conflictingTopics))}. Delete them, narrow --topics, or see \`millrace mirror reverse\``,
    )
  }

  const unknownEnds = ends.filter(({ offset }) => offset < 0)
  if (unknownEnds.length > 0) {
    throw new InputError(
      `these partitions exist here, but no leader says whether they are empty: ${someOf(unknownEnds.map(nameOf))}. See \`millrace status\`, and try again`,
    )
  }

  return existingTopics.map(({ name, topicId, sourceTopic }) => ({
    name,
    topicId,
    partitionCount: sourceTopic.ends.length,
    state: NEVER_MIRRORED,
    sourceTopicId: sourceTopic.topicId,
  }))
}
