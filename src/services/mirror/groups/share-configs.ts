// Copies the configs that decide which records a share group gets, how often, and where its dead letters go.
//
// Effective values are copied, because a default of the source's brokers must still hold after a promotion. A group's
// configs are its own once it has moved: when it has members here, or reads a promoted topic.

import { DEAD_LETTERS_TOPIC, SETTER_CONFIGS } from '../../../base/config/groups/dead-letter-topics.ts'
import { GROUP_CONFIGS, type GroupConfigName } from '../../../base/config/groups/group-configs.ts'
import { canonicalText } from '../../../base/config/values.ts'
import { chunksOf } from '../../../base/lib/chunks.ts'
import { ErrorCode, isRetriable } from '../../../base/model/error-codes.ts'
import { isReadOnly } from '../../../base/model/mirror.ts'
import { SHARE_OFFSET_RESET } from '../../../base/model/protocol-values.ts'
import type { DescribeConfigsResult } from '../../../base/wire/generated/32-describe-configs.ts'
import { listConfigResourcesApi } from '../../../base/wire/generated/74-list-config-resources.ts'
import { configsOf, setConfigs } from '../../../client/admin/configs.ts'
import { type Client, hasCode, RefusedError } from '../../../client/client.ts'
import { RESOURCE_GROUP } from '../../../cluster/metadata/configs.ts'
import { listResources } from '../../backup/configs.ts'
import { PER_REQUEST } from '../../backup/session.ts'
import type { PassContext } from '../local.ts'
import { ALL_TOPICS } from '../remarks.ts'
import { matcherOf } from '../source.ts'
import type { LocalGroup } from './local-groups.ts'
import type { SourceGroup } from './source-groups.ts'

/** Kafka's number for a value that is set on the group itself. */
const FROM_GROUP = 8
/** The timing of heartbeats and assignments protects no record, so it stays each site's own. */
const COPIED: readonly string[] = [...GROUP_CONFIGS.keys()].filter(
  (name) => /^(share|millrace\.share|errors)\./.test(name) && !/\.(session|heartbeat|assignment)\./.test(name),
)
/** A broker describes the hidden configs only by name. */
const KEYS = [...COPIED, ...SETTER_CONFIGS.values()]

interface Queue {
  readonly groupId: string
  /** It is null for a group that has only configs so far, and may come to read any topic. */
  readonly topics: readonly string[] | null
  readonly hasMoved: boolean
}

export interface ShareConfigs {
  /** The groups that begin at the first record of a partition in which they have no start offset. */
  readonly beginEarliest: Set<string>
  /** The dead-letter topic of each group that has one, with the topics that the group reads. */
  readonly deadLetters: { readonly groupId: string; readonly target: string; readonly topics: readonly string[] }[]
}

export async function copyShareConfigs(
  context: PassContext,
  atSource: readonly SourceGroup[],
  here: ReadonlyMap<string, LocalGroup>,
  topics: readonly string[],
): Promise<ShareConfigs> {
  const found: ShareConfigs = { beginEarliest: new Set(), deadLetters: [] }
  const queues = [...queuesIn(context, atSource, here, topics), ...(await unusedQueues(context, atSource, here))]

  for (const some of chunksOf(queues, PER_REQUEST)) {
    const theirs = await context.source.atAny((broker) => describeGroups(broker, some))
    const ours = await describeGroups(context.local.client, some)
    for (const queue of some) {
      const { groupId } = queue
      const described = theirs.get(groupId)
      const own = ours.get(groupId)
      if (described?.errorCode !== ErrorCode.None || own?.errorCode !== ErrorCode.None) {
        reportUnread(context, queue, described?.errorCode || own?.errorCode || ErrorCode.UnknownServerError)
        continue
      }

      const inEffect = queue.hasMoved ? own : described
      const target = valueIn(inEffect, DEAD_LETTERS_TOPIC)?.trim()
      if (valueIn(inEffect, SHARE_OFFSET_RESET)?.trim().toLowerCase() === 'earliest') found.beginEarliest.add(groupId)
      if (target && queue.topics !== null) found.deadLetters.push({ groupId, target, topics: queue.topics })
      await copyConfigs(context, queue, described, own)
    }
  }
  return found
}

function queuesIn(
  { link, local }: PassContext,
  atSource: readonly SourceGroup[],
  here: ReadonlyMap<string, LocalGroup>,
  topics: readonly string[],
): Queue[] {
  const followed = new Set(topics)
  const promoted = new Set(
    local.view.topics.filter(({ state }) => state.source === link.name && !isReadOnly(state)).map(({ name }) => name),
  )
  return atSource.flatMap(({ groupId, isShareGroup, offsets }) => {
    const read = [...new Set(offsets.map(({ topic }) => topic))]
    const mirrored = read.filter((topic) => followed.has(topic))
    const hasMoved = here.get(groupId)?.hasMembers === true || read.some((topic) => promoted.has(topic))
    return isShareGroup && mirrored.length > 0 ? { groupId, topics: mirrored, hasMoved } : []
  })
}

/** A queue may fill before its first worker starts. Its group is then only configs, which say where it begins. */
async function unusedQueues(
  { source, link, remarks }: PassContext,
  atSource: readonly SourceGroup[],
  here: ReadonlyMap<string, LocalGroup>,
): Promise<Queue[]> {
  const list = (broker: Client) =>
    broker.serves({ ...listConfigResourcesApi, minVersion: 1 })
      ? listResources(broker, [RESOURCE_GROUP])
      : Promise.resolve([])
  const resources = await source.atAny(list).catch((error) => {
    if (!hasCode(error, ErrorCode.ClusterAuthorizationFailed)) throw error
    remarks.add(
      'notice',
      ALL_TOPICS,
      "without DescribeConfigs on the source's cluster, the configs of a share group that never had a worker do not follow",
    )
    return []
  })

  const matches = matcherOf(link.groups)
  const used = new Set(
    atSource.filter((each) => !each.isShareGroup || each.offsets.length > 0).map((each) => each.groupId),
  )
  return resources
    .filter(({ resourceName }) => matches(resourceName) && !used.has(resourceName) && !here.has(resourceName))
    .map(({ resourceName }) => ({ groupId: resourceName, topics: ALL_TOPICS, hasMoved: false }))
}

async function copyConfigs(
  { local, remarks, isTrial }: PassContext,
  { groupId, topics, hasMoved }: Queue,
  theirs: DescribeConfigsResult,
  ours: DescribeConfigsResult,
): Promise<void> {
  const differing = theirs.configs.flatMap(({ name, value, configSource }) => {
    const here = ours.configs.find((each) => each.name === name)
    if (value === null || here === undefined || !COPIED.includes(name)) return []
    const { type } = GROUP_CONFIGS.get(name as GroupConfigName)!
    const isEqual = canonicalText(value, type) === canonicalText(here.value ?? '', type)
    // A group without workers may be no share group at all, so it gets no defaults of the source's brokers.
    const isWanted = topics !== null || configSource === FROM_GROUP || here.configSource === FROM_GROUP
    return isWanted && !isEqual ? { name, value } : []
  })
  if (differing.length === 0) return

  const names = differing.map(({ name }) => name).join(', ')
  if (hasMoved) return remarks.add('notice', topics, `the share group ${groupId} has moved, and keeps its own ${names}`)

  // Dead letters are written with the rights of the user who has directed them, and not with the broker's.
  const setters = differing.flatMap(({ name }) => {
    const setter = SETTER_CONFIGS.get(name)
    const value = setter && valueIn(theirs, setter)
    return setter && value ? { name: setter, value } : []
  })
  const { errors, errorCode } = await local.cluster.callController((broker) =>
    setConfigs(broker, { group: groupId }, [...differing, ...setters], isTrial),
  )
  if (errorCode !== undefined)
    remarks.add(
      isRetriable(errorCode) ? 'failure' : 'gap',
      topics,
      `the configs of a share group cannot follow: ${errors[0]}`,
    )
}

function reportUnread({ remarks }: PassContext, { groupId, topics }: Queue, errorCode: number): void {
  const what = `the configs of the share group ${groupId} cannot be read`
  if (errorCode === ErrorCode.GroupAuthorizationFailed)
    remarks.add('gap', topics, `${what}: give the mirror's user DescribeConfigs on the group`)
  else remarks.addError(topics, what, new RefusedError(errorCode, null))
}

async function describeGroups(broker: Client, queues: readonly Queue[]): Promise<Map<string, DescribeConfigsResult>> {
  const resources = queues.map(({ groupId }) => ({ group: groupId }))
  return new Map((await configsOf(broker, resources, KEYS)).map((result) => [result.resourceName, result]))
}

function valueIn({ configs }: DescribeConfigsResult, name: string): string | null {
  return configs.find((config) => config.name === name)?.value ?? null
}
