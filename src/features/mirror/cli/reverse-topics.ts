// Finds the topics that `millrace mirror reverse` applies to. That command runs against the former source of a mirror.
// The other cluster has made its copies writable, by a promotion or a failover, and is called the promoted cluster
// here. A topic of this cluster is reversed by making it a mirror of its own former copy.
//
// reverse.ts calls this file on the command's main thread, before it changes anything.

import { InputError } from '../../../apps/cli/terminal.ts'
import { ErrorCode } from '../../../base/model/error-codes.ts'
import type { MetadataResponseTopic } from '../../../base/wire/generated/03-metadata.ts'
import { topicsOf } from '../../../client/admin/topics.ts'
import { throwIfError } from '../../../client/client.ts'
import type { MirrorView } from '../admin/mirrors.ts'
import {
  type MirrorState,
  type MirrorTopic,
  NEVER_MIRRORED,
  type StoredMirrors,
  type SurveyedTopic,
} from '../model/mirror.ts'
import { namesOf } from '../service/local.ts'
import type { MirrorOperation } from './operation.ts'

/** Pairs a topic of this cluster with its former copy in the promoted cluster. */
export interface TopicReversal {
  /** Its state is always `NEVER_MIRRORED`. That stands in if this cluster has stored no state for the topic. */
  readonly localTopic: MirrorTopic
  /** Its state says where the copy ended, and which transactions a failover aborted. */
  readonly promotedTopic: MirrorTopic
  /** These are the log start offsets in the promoted cluster, by partition. */
  readonly promotedStarts: readonly number[]
}

/**
 * `promotedCluster` has the links and mirror topics that the other cluster has stored. The result is never empty: this
 * throws if there is nothing to reverse, and also if one of the topics cannot be reversed.
 */
export async function findReversals(
  operation: MirrorOperation,
  view: MirrorView,
  promotedCluster: StoredMirrors,
): Promise<TopicReversal[]> {
  const { source } = operation
  const promotedTopics = selectPromotedTopics(operation, view, promotedCluster)
  const names = namesOf(promotedTopics)

  // A topic that has been deleted here has nothing to reverse.
  const metadata = await operation.withCluster(({ client }) => topicsOf(client, names))
  const localTopics = metadata.filter(({ errorCode }) => errorCode !== ErrorCode.UnknownTopicOrPartition)
  if (localTopics.length === 0) {
    throw new InputError(`${source} has promoted no such topic of this cluster since the last reversal`)
  }

  const survey = await operation.querySource('survey', { names })
  return localTopics.map((localTopic) => {
    throwIfError(localTopic.errorCode, localTopic.name)
    // The metadata was requested for the names of `promotedTopics`.
    const promotedTopic = promotedTopics.find(({ name }) => name === localTopic.name)!
    const surveyedTopic = survey.topics.find(({ name }) => name === localTopic.name)
    return reversalOf(source, localTopic, promotedTopic, surveyedTopic)
  })
}

/** Returns the selected topics of the other cluster that were copies of this one, and are now ahead of it. */
function selectPromotedTopics(
  operation: MirrorOperation,
  view: MirrorView,
  promotedCluster: StoredMirrors,
): MirrorTopic[] {
  const isSelected = operation.topicMatcher()
  const localStates = new Map(view.topics.map(({ name, state }) => [name, state]))

  return promotedCluster.topics.filter(({ name, state }) => {
    const localState = localStates.get(name) ?? NEVER_MIRRORED
    const isPromotedCopy = state.sourceClusterId === view.clusterId && state.phase === 'writable'
    // An interrupted reversal leaves a topic fenced, and a second run goes on from there.
    const canBeReversed = localState.phase === 'writable' || localState.phase === 'fenced'
    return (
      isSelected(name) &&
      isPromotedCopy &&
      canBeReversed &&
      wasPromotedLast(state, localState, promotedCluster.clusterId)
    )
  })
}

/**
 * After the clusters have swapped roles and swapped back, each has a writable topic that was once a copy of the
 * other's. A reversal in the wrong direction would then truncate the live topic. Each reversal gives its topic a higher
 * generation than the other cluster's, so the topic with the higher generation is the one that was promoted last.
 */
function wasPromotedLast(promotedState: MirrorState, localState: MirrorState, promotedClusterId: string): boolean {
  const hasMirroredOtherCluster = localState.sourceClusterId === promotedClusterId
  return !hasMirroredOtherCluster || localState.generation < promotedState.generation
}

/** Throws if the two topics cannot continue as one log. */
function reversalOf(
  source: string,
  { topicId, partitions }: MetadataResponseTopic,
  promotedTopic: MirrorTopic,
  surveyedTopic: SurveyedTopic | undefined,
): TopicReversal {
  const { name } = promotedTopic
  const partitionCount = partitions.length

  if (promotedTopic.state.sourceTopicId !== topicId) {
    throw new InputError(`${name} was created again here since it was mirrored: delete it, or narrow --topics`)
  }
  // The promoted cluster has just listed the topic among its mirrors, so a survey without it points to a missing right.
  if (surveyedTopic === undefined) throw new InputError(`${source} denies Describe on ${name}`)
  if (partitionCount > surveyedTopic.ends.length) {
    throw new InputError(`${name} has ${partitionCount} partitions here: add those in ${source} first`)
  }

  return {
    localTopic: { name, topicId, partitionCount, state: NEVER_MIRRORED },
    promotedTopic,
    promotedStarts: surveyedTopic.starts,
  }
}
