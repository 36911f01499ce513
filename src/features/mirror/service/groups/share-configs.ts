// The step of a mirror's pass that copies the configs of share groups: those that decide which records a group gets,
// how often, and where its dead letters go. Dead letters are records that the group has given up on.
//
// Effective values are copied, because a default of the source's brokers must still apply after a promotion. Once a
// group has moved to this cluster, it keeps its own configs. It counts as moved when it has members here, or consumes a
// promoted topic.
//
// Thread: the mirror's. ../source-sync.ts calls it before the start offsets are copied. It also returns what the
// configs mean for that step and for a promotion.

import { DEAD_LETTERS_TOPIC, SETTER_CONFIGS } from '../../../../base/config/groups/dead-letter-topics.ts'
import { GROUP_CONFIGS, type GroupConfigName } from '../../../../base/config/groups/group-configs.ts'
import { canonicalText } from '../../../../base/config/values.ts'
import { chunksOf } from '../../../../base/lib/chunks.ts'
import { ErrorCode, isRetriable } from '../../../../base/model/error-codes.ts'
import { DYNAMIC_GROUP_CONFIG, SHARE_OFFSET_RESET } from '../../../../base/model/protocol-values.ts'
import type { DescribeConfigsResult } from '../../../../base/wire/generated/32-describe-configs.ts'
import { listConfigResourcesApi } from '../../../../base/wire/generated/74-list-config-resources.ts'
import { configsOf, setConfigs } from '../../../../client/admin/configs.ts'
import { type Client, hasCode, RefusedError } from '../../../../client/client.ts'
import { RESOURCE_GROUP } from '../../../../cluster/metadata/configs.ts'
import { listResources } from '../../../../services/transfer/configs.ts'
import { NAMES_PER_REQUEST_MAX } from '../../../../services/transfer/session.ts'
import { isReadOnly } from '../../model/mirror.ts'
import { namesOf } from '../local.ts'
import type { PassContext } from '../pass-context.ts'
import { ALL_TOPICS } from '../remarks.ts'
import { matcherOf } from '../source.ts'
import type { LocalGroup } from './local-groups.ts'
import type { SourceGroup } from './source-groups.ts'

const SHARE_GROUP_CONFIG = /^(share|millrace\.share|errors)\./
/** The timing of sessions, heartbeats and assignments protects no record, so it stays each cluster's own. */
const MEMBERSHIP_CONFIG = /\.(session|heartbeat|assignment)\./
const COPIED_CONFIGS: readonly string[] = [...GROUP_CONFIGS.keys()].filter(
  (name) => SHARE_GROUP_CONFIG.test(name) && !MEMBERSHIP_CONFIG.test(name),
)
/** The setter configs (see `setterConfigsOf`) are hidden, so a broker describes them only if a request names them. */
const DESCRIBED_CONFIGS = [...COPIED_CONFIGS, ...SETTER_CONFIGS.values()]

/** A share group of the source whose configs the pass compares. */
interface FollowedShareGroup {
  readonly groupId: string
  /** The mirror topics that it consumes. It is `ALL_TOPICS` for a group that has only configs, and may read any. */
  readonly consumedTopics: readonly string[] | typeof ALL_TOPICS
  readonly hasMoved: boolean
}

interface GroupConfigUpdate {
  readonly name: string
  readonly value: string
}

/** Says where a share group writes the dead letters from the mirror topics that it consumes. */
export interface DeadLetterRoute {
  readonly groupId: string
  readonly deadLetterTopic: string
  readonly consumedTopics: readonly string[]
}

/** The later steps of the pass need these facts about the configs that will apply in this cluster. */
export interface ShareConfigFacts {
  /** The groups that begin at the first record of a partition in which they have no start offset. */
  readonly earliestGroupIds: Set<string>
  readonly deadLetters: DeadLetterRoute[]
}

/** `topicNames` are the mirror topics of the pass. A group whose configs cannot be read or set gets a remark. */
export async function copyShareConfigs(
  context: PassContext,
  sourceGroups: readonly SourceGroup[],
  localGroups: ReadonlyMap<string, LocalGroup>,
  topicNames: readonly string[],
): Promise<ShareConfigFacts> {
  const consumingGroups = findConsumingGroups(context, sourceGroups, localGroups, topicNames)
  const configOnlyGroups = await findConfigOnlyGroups(context, sourceGroups, localGroups)
  const facts: ShareConfigFacts = { earliestGroupIds: new Set(), deadLetters: [] }

  for (const chunk of chunksOf([...consumingGroups, ...configOnlyGroups], NAMES_PER_REQUEST_MAX)) {
    const sourceResults = await context.source.callAnyBroker((broker) => describeGroupConfigs(broker, chunk))
    const localResults = await describeGroupConfigs(context.local.client, chunk)

    for (const group of chunk) {
      const sourceResult = sourceResults.get(group.groupId)
      const localResult = localResults.get(group.groupId)
      if (sourceResult?.errorCode !== ErrorCode.None || localResult?.errorCode !== ErrorCode.None) {
        // If neither result has an error code, a response has left the group out.
        const errorCode = sourceResult?.errorCode || localResult?.errorCode || ErrorCode.UnknownServerError
        remarkOnUnreadConfigs(context, group, errorCode)
        continue
      }

      addFacts(facts, group, group.hasMoved ? localResult : sourceResult)
      await copyConfigsOfGroup(context, group, sourceResult, localResult)
    }
  }
  return facts
}

/** Returns the source's share groups that have state in one of the mirror topics of the pass. */
function findConsumingGroups(
  { link, local }: PassContext,
  sourceGroups: readonly SourceGroup[],
  localGroups: ReadonlyMap<string, LocalGroup>,
  topicNames: readonly string[],
): FollowedShareGroup[] {
  const mirroredNames = new Set(topicNames)
  const promotedTopics = local.view.topics.filter(({ state }) => state.source === link.name && !isReadOnly(state))
  const promotedNames = new Set(namesOf(promotedTopics))

  const groups: FollowedShareGroup[] = []
  for (const { groupId, isShareGroup, offsets } of sourceGroups) {
    if (!isShareGroup) continue

    const topicsInSource = [...new Set(offsets.map(({ topic }) => topic))]
    const consumedTopics = topicsInSource.filter((topic) => mirroredNames.has(topic))
    if (consumedTopics.length === 0) continue

    const hasLocalMembers = localGroups.get(groupId)?.hasMembers === true
    const hasMoved = hasLocalMembers || topicsInSource.some((topic) => promotedNames.has(topic))
    groups.push({ groupId, consumedTopics, hasMoved })
  }
  return groups
}

/**
 * Resolves to the groups that have configs in the source, and have not consumed yet. A topic may fill before its share
 * group's first member starts, and the configs then decide whether that member gets the waiting records. ListGroups
 * may not know such a group, so it is found with ListConfigResources.
 */
async function findConfigOnlyGroups(
  { source, link, remarks }: PassContext,
  sourceGroups: readonly SourceGroup[],
  localGroups: ReadonlyMap<string, LocalGroup>,
): Promise<FollowedShareGroup[]> {
  const resources = await source.callAnyBroker(listGroupsWithConfigs).catch((error) => {
    if (!hasCode(error, ErrorCode.ClusterAuthorizationFailed)) throw error

    const text =
      "without DescribeConfigs on the source's cluster, the configs of a share group that never had a worker do not " +
      'follow'
    remarks.add('notice', ALL_TOPICS, text)
    return []
  })

  const matchesPattern = matcherOf(link.groups)
  const groupsInUse = sourceGroups.filter(({ isShareGroup, offsets }) => !isShareGroup || offsets.length > 0)
  const groupIdsInUse = new Set(groupsInUse.map(({ groupId }) => groupId))

  return resources
    .map(({ resourceName }) => resourceName)
    .filter((groupId) => matchesPattern(groupId) && !groupIdsInUse.has(groupId) && !localGroups.has(groupId))
    .map((groupId) => ({ groupId, consumedTopics: ALL_TOPICS, hasMoved: false }))
}

/** Version 0 of ListConfigResources cannot list groups, so a source without a later version gives an empty list. */
function listGroupsWithConfigs(broker: Client): Promise<readonly { readonly resourceName: string }[]> {
  const canListGroups = broker.serves({ ...listConfigResourcesApi, minVersion: 1 })
  return canListGroups ? listResources(broker, [RESOURCE_GROUP]) : Promise.resolve([])
}

/** `effectiveConfigs` are those that the group has in this cluster once the pass is done. */
function addFacts(facts: ShareConfigFacts, group: FollowedShareGroup, effectiveConfigs: DescribeConfigsResult): void {
  const { groupId, consumedTopics } = group

  const resetPolicy = configValue(effectiveConfigs, SHARE_OFFSET_RESET)?.trim().toLowerCase()
  if (resetPolicy === 'earliest') facts.earliestGroupIds.add(groupId)

  const deadLetterTopic = configValue(effectiveConfigs, DEAD_LETTERS_TOPIC)?.trim()
  if (deadLetterTopic && consumedTopics !== ALL_TOPICS) {
    facts.deadLetters.push({ groupId, deadLetterTopic, consumedTopics })
  }
}

async function copyConfigsOfGroup(
  { local, remarks, isValidateOnly }: PassContext,
  group: FollowedShareGroup,
  sourceResult: DescribeConfigsResult,
  localResult: DescribeConfigsResult,
): Promise<void> {
  const { groupId, consumedTopics } = group
  const differing = differingConfigs(group, sourceResult, localResult)
  if (differing.length === 0) return

  if (group.hasMoved) {
    const names = namesOf(differing).join(', ')
    remarks.add('notice', consumedTopics, `the share group ${groupId} has moved, and keeps its own ${names}`)
    return
  }

  const updates = [...differing, ...setterConfigsOf(differing, sourceResult)]
  const { errors, errorCode } = await local.cluster.callController((broker) =>
    setConfigs(broker, { group: groupId }, updates, isValidateOnly),
  )
  if (errorCode === undefined) return

  const kind = isRetriable(errorCode) ? 'failure' : 'gap'
  remarks.add(kind, consumedTopics, `the configs of a share group cannot follow: ${errors[0]}`)
}

/** Returns the source's values of the copied configs that have another value here. */
function differingConfigs(
  { consumedTopics }: FollowedShareGroup,
  sourceResult: DescribeConfigsResult,
  localResult: DescribeConfigsResult,
): GroupConfigUpdate[] {
  const differing: GroupConfigUpdate[] = []
  for (const { name, value, configSource } of sourceResult.configs) {
    const localConfig = localResult.configs.find((config) => config.name === name)
    if (value === null || localConfig === undefined || !COPIED_CONFIGS.includes(name)) continue

    const { type } = GROUP_CONFIGS.get(name as GroupConfigName)!
    const isEqual = canonicalText(value, type) === canonicalText(localConfig.value ?? '', type)

    // A group that has only configs may be no share group at all. So a difference between the defaults of the two
    // clusters is no reason to set a config on it.
    const isSetOnGroup = configSource === DYNAMIC_GROUP_CONFIG || localConfig.configSource === DYNAMIC_GROUP_CONFIG
    const shouldCopy = consumedTopics !== ALL_TOPICS || isSetOnGroup
    if (shouldCopy && !isEqual) differing.push({ name, value })
  }
  return differing
}

/**
 * millrace writes dead letters with the rights of the user who has configured them, and records that user in a hidden
 * setter config. The source's setter is copied along, or the dead letters would be written with the broker's rights.
 */
function setterConfigsOf(
  updates: readonly GroupConfigUpdate[],
  sourceResult: DescribeConfigsResult,
): GroupConfigUpdate[] {
  const setters: GroupConfigUpdate[] = []
  for (const { name } of updates) {
    const setterName = SETTER_CONFIGS.get(name)
    if (setterName === undefined) continue

    const value = configValue(sourceResult, setterName)
    if (value) setters.push({ name: setterName, value })
  }
  return setters
}

function remarkOnUnreadConfigs({ remarks }: PassContext, group: FollowedShareGroup, errorCode: number): void {
  const prefix = `the configs of the share group ${group.groupId} cannot be read`
  if (errorCode === ErrorCode.GroupAuthorizationFailed) {
    remarks.add('gap', group.consumedTopics, `${prefix}: give the mirror's user DescribeConfigs on the group`)
  } else {
    remarks.addError(group.consumedTopics, prefix, new RefusedError(errorCode, null))
  }
}

/** Resolves to the results by group id. */
async function describeGroupConfigs(
  broker: Client,
  groups: readonly FollowedShareGroup[],
): Promise<Map<string, DescribeConfigsResult>> {
  const resources = groups.map(({ groupId }) => ({ group: groupId }))
  const results = await configsOf(broker, resources, DESCRIBED_CONFIGS)
  return new Map(results.map((result) => [result.resourceName, result]))
}

function configValue({ configs }: DescribeConfigsResult, name: string): string | null {
  return configs.find((config) => config.name === name)?.value ?? null
}
