// The step of a mirror's pass that creates a mirror topic for each new topic of the source, and that keeps the
// partitions, travelling state and configs of the existing ones up to date. config-plan.ts decides which configs are
// set. A mirror topic is never deleted here, even if the source has deleted its topic.
//
// A mirror topic is created with its state and its configs in one change at the controller, instead of by CreateTopics.
// So it is read-only from its first moment.
//
// Thread: the mirror's. source-sync.ts calls these functions in every pass. `millrace mirror start` also uses
// `deletedNamesLine`.

import { partitionsOf } from '../../../client/routing/metadata.ts'
import { replicationFactorOf } from '../../../services/transfer/configs.ts'
import { someOf } from '../../../services/transfer/report.ts'
import { followTravellingStates } from '../../../services/transfer/travelling.ts'
import { changeMirrors, type ViewedTopic } from '../admin/mirrors.ts'
import { changeOf, deletedTopicsOf, type TopicChange } from '../model/mirror.ts'
import { changedConfigs, initialConfigs, validatesSchemas } from './config-plan.ts'
import { describeTopicConfigs } from './describe-configs.ts'
import { namesOf } from './local.ts'
import type { PassContext } from './pass-context.ts'
import { newState } from './phases.ts'
import type { RegistryDifferences } from './registry-comparer.ts'
import { ALL_TOPICS } from './remarks.ts'
import { matchingTopics } from './source.ts'

/** A change with this topic id asks the controller to create the topic. */
const NEW_TOPIC_ID = ''

/**
 * Returns the names of the upcoming topics: those of the source that match the mirror's pattern and have no mirror
 * topic yet. A topic that was promoted and then deleted here is left out, so that it does not come back.
 */
export function upcomingTopics(context: PassContext): string[] {
  const { link, local } = context
  const existingNames = new Set(namesOf(local.view.topics.filter(({ state }) => state.source === link.name)))
  const deletedNames = deletedTopicsOf(local.view, link.name)

  return matchingNames(context).filter((name) => !existingNames.has(name) && !deletedNames.has(name))
}

/**
 * Tells the operator which topics `upcomingTopics` leaves out because they were deleted here. The source may use such a
 * name for a new topic, which a failover would lose.
 */
export function remarkOnDeletedNames(context: PassContext): void {
  const { link, local, remarks } = context
  const deletedNames = deletedTopicsOf(local.view, link.name)
  if (deletedNames.size === 0) return

  const skippedNames = matchingNames(context).filter((name) => deletedNames.has(name))
  if (skippedNames.length > 0) remarks.add('notice', ALL_TOPICS, deletedNamesLine(skippedNames))
}

export function deletedNamesLine(names: readonly string[]): string {
  const list = someOf(names.toSorted())
  return `these were promoted and deleted here, and \`mirror start\` takes them only with --again: ${list}`
}

/**
 * Creates mirrors of the named topics, all of which are in the pass's metadata of the source. A topic gets a remark
 * instead if its name is taken here, or if its schema ids conflict with this cluster's registry. `registryDifferences`
 * is null if the registries need no comparison.
 */
export async function createMirrors(
  context: PassContext,
  topicNames: readonly string[],
  registryDifferences: RegistryDifferences | null,
): Promise<void> {
  const { source, metadata, link, local, remarks } = context
  // A rehearsal passes no names, so `isValidateOnly` needs no check here.
  if (topicNames.length === 0) return

  const localTopics = await partitionsOf(local.client, topicNames)
  const takenNames = [...localTopics.keys()]
  if (takenNames.length > 0) {
    const text =
      `not mirrored, because they exist here: ${someOf(takenNames)}. ` +
      'Delete them or narrow --topics; `mirror start` takes empty ones over'
    remarks.add('problem', takenNames, text)
  }

  const refusedNames = new Set(takenNames)
  for (const name of topicNames) {
    const conflict = registryDifferences?.conflictIn(name) ?? null
    if (conflict === null) continue
    refusedNames.add(name)
    remarks.add('problem', [name], `not mirrored: ${conflict}`)
  }

  const acceptedNames = topicNames.filter((name) => !refusedNames.has(name))
  const configsByTopic = await describeTopicConfigs((send) => source.callAnyBroker(send), acceptedNames, remarks)

  const changes: TopicChange[] = []
  for (const [name, { partitionCount, states }] of await extentsOf(context, [...configsByTopic.keys()])) {
    const { topicId: sourceTopicId, partitions } = metadata.topics.get(name)!
    changes.push({
      name,
      topicId: NEW_TOPIC_ID,
      partitionCount,
      ...states,
      state: newState(link, name, sourceTopicId),
      configs: initialConfigs(configsByTopic.get(name)!),
      leaderEpochs: [],
      sourceReplicationFactor: replicationFactorOf(partitions),
    })
  }
  await submitChanges(context, changes)
}

/**
 * Copies new partitions and changed configs to these mirror topics, all of which the source must still have. Resolves
 * to the names of those that validate schemas in the source, which ./schemas.ts needs for its checks.
 */
export async function updateMirrors(context: PassContext, topics: readonly ViewedTopic[]): Promise<string[]> {
  const { source, local, remarks } = context
  const topicNames = namesOf(topics)
  const sourceConfigsByTopic = await describeTopicConfigs((send) => source.callAnyBroker(send), topicNames, remarks)
  const localConfigsByTopic = await describeTopicConfigs((send) => send(local.client), topicNames, remarks)
  const extents = await extentsOf(context, topicNames)

  const changes: TopicChange[] = []
  for (const topic of topics) {
    const sourceConfigs = sourceConfigsByTopic.get(topic.name)
    const localConfigs = localConfigsByTopic.get(topic.name)
    const isDescribed = sourceConfigs !== undefined && localConfigs !== undefined
    const configs = isDescribed ? changedConfigs(topic.name, sourceConfigs, localConfigs, remarks) : []

    // A broker of the source that shows fewer partitions is behind.
    const inSource = extents.get(topic.name)
    const isCurrent = inSource !== undefined && inSource.partitionCount >= topic.partitionCount
    const { partitionCount, states }: Extent = isCurrent ? inSource : { partitionCount: topic.partitionCount }

    const hasChanged = configs.length > 0 || partitionCount > topic.partitionCount || states !== undefined
    if (hasChanged) changes.push(changeOf(topic, {}, { configs, partitionCount, ...states }))
  }
  if (!context.isValidateOnly) await submitChanges(context, changes)

  const validating = [...sourceConfigsByTopic].filter(([, configs]) => validatesSchemas(configs))
  return validating.map(([name]) => name)
}

/** The part of a topic's change that follows the source's partitions. */
interface Extent {
  readonly partitionCount: number
  /** The members are the travelling states that change together with the partitions. */
  readonly states?: object | undefined
}

/** A topic whose travelling state cannot follow is missing, and gets a remark. The next pass then tries again. */
async function extentsOf(context: PassContext, names: readonly string[]): Promise<Map<string, Extent>> {
  const { source, metadata, local, remarks } = context
  const extents = new Map<string, Extent>()
  if (names.length === 0) return extents

  const counts = new Map(names.map((name) => [name, metadata.topics.get(name)!.partitions.length]))
  const { changes, obstacles } = await followTravellingStates(
    (send) => source.callAnyBroker(send),
    local.client,
    counts,
  )
  for (const [name, partitionCount] of counts) {
    if (obstacles.has(name)) remarks.add('failure', [name], `${name}: ${obstacles.get(name)}`)
    else extents.set(name, { partitionCount, states: changes.get(name) })
  }
  return extents
}

function matchingNames({ metadata, link }: PassContext): string[] {
  return matchingTopics(metadata, link.topics).map(({ name }) => name!)
}

/** Sends the changes to the controller, and turns its errors into remarks. */
async function submitChanges({ local, remarks }: PassContext, changes: readonly TopicChange[]): Promise<void> {
  const { errors, isStale } = await changeMirrors(local.cluster, { topics: changes })

  // An error that begins with a topic's name holds up the promotion of only that topic. Any other is about the request.
  const changedNames = namesOf(changes)
  for (const line of errors) {
    const subject = line.slice(0, line.indexOf(':'))
    remarks.add('problem', changedNames.includes(subject) ? [subject] : changedNames, line)
  }

  // The next pass repeats a stale change. Until then, a promotion or a failover must not assume that the configs are
  // copied. `changeMirrors` does not say which change was stale, so the remark concerns every updated topic.
  const updates = changes.filter(({ topicId }) => topicId !== NEW_TOPIC_ID)
  if (isStale && updates.length > 0) {
    remarks.add('failure', namesOf(updates), 'configs are not copied: the mirror has changed meanwhile')
  }
}
