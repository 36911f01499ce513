// Reads the groups of a source: their committed offsets, and whether they have members.

import { someOf } from '../backup/state.ts'
import { describeGroups } from '../client/apis.ts'
import { type Client, RefusedError, throwIfError } from '../client/client.ts'
import type { TopicPartition } from '../client/partitions.ts'
import { forEachLimited } from '../lib/limited.ts'
import { offsetFetchApi } from '../wire/generated/09-offset-fetch.ts'
import { type ListedGroup, listGroupsApi } from '../wire/generated/16-list-groups.ts'
import type { Remarks } from './local.ts'
import { firstLineOf, matcherOf, type Source, type SourceMetadata } from './source.ts'

const AT_ONCE = 32
/** These versions ask for all topics of one group, and every source has one of them. */
const FETCH_OFFSETS = { ...offsetFetchApi, minVersion: 2, maxVersion: 7 }
const WITHOUT_MEMBERS = /^(empty|dead)$/i

export interface Commit extends TopicPartition {
  readonly offset: number
  readonly metadata: string
}

export interface SourceGroup {
  readonly groupId: string
  /** A source before Apache Kafka 2.6 is asked only for a final reading. */
  readonly hasMembers: boolean
  readonly commits: readonly Commit[]
}

/** A final reading takes no offset that an open transaction may replace. Whatever is missed becomes a problem. */
export async function sourceGroups(
  source: Source,
  metadata: SourceMetadata,
  pattern: string,
  isFinal: boolean,
  { problems, notices }: Remarks,
): Promise<SourceGroup[]> {
  const [matches, found, shared] = [matcherOf(pattern), [] as SourceGroup[], [] as string[]]
  const missed = (what: string) => (error: unknown) =>
    problems.push(`the offsets of ${what} cannot be read: ${firstLineOf(error)}`)
  if (metadata.topics.get('__consumer_offsets')?.partitions.some(({ leaderId }) => leaderId < 0))
    problems.push('some groups have no coordinator in the source')
  const readAt = async (id: number) => {
    const { errorCode, groups } = await source.at(id, (broker) =>
      broker.request(listGroupsApi, { statesFilter: [], typesFilter: [] }),
    )
    throwIfError(errorCode)
    await forEachLimited(
      groups.filter(({ groupId }) => matches(groupId)),
      AT_ONCE,
      async (listed) => {
        if (listed.protocolType === 'share') return shared.push(listed.groupId)
        return source
          .at(id, async (broker) => found.push(await readGroup(broker, listed, isFinal)))
          .catch((error) =>
            error instanceof RefusedError ? missed(`the group ${listed.groupId}`)(error) : Promise.reject(error),
          )
      },
    )
  }
  await Promise.all(metadata.brokerIds.map((id) => readAt(id).catch(missed(`the groups on broker ${id}`))))
  if (shared.length > 0) notices.push(`the state of share groups is not copied: ${someOf(shared.sort())}`)
  return found
}

/** Rejects unless every group was read. */
export async function completeGroups(
  source: Source,
  metadata: SourceMetadata,
  pattern: string,
): Promise<SourceGroup[]> {
  const remarks: Remarks = { problems: [], notices: [] }
  const groups = await sourceGroups(source, metadata, pattern, true, remarks)
  if (remarks.problems.length > 0) throw new Error(remarks.problems[0])
  return groups
}

/** A group that has committed nothing yet may read any topic. */
export function activeGroupsOf(groups: readonly SourceGroup[], topics: readonly { readonly name: string }[]): string[] {
  const names = new Set(topics.map(({ name }) => name))
  const mayRead = ({ commits }: SourceGroup) => commits.length === 0 || commits.some(({ topic }) => names.has(topic))
  return groups.flatMap((group) => (group.hasMembers && mayRead(group) ? group.groupId : [])).sort()
}

/** The state is read first, so that a group without members has made its last commit. */
async function readGroup(
  broker: Client,
  { groupId, groupState, protocolType }: ListedGroup,
  isFinal: boolean,
): Promise<SourceGroup> {
  const state = groupState || (isFinal ? await stateOf(broker, groupId) : 'Empty')
  // Connect's workers and schema registries have groups that read nothing.
  const hasMembers = ['consumer', 'streams'].includes(protocolType) && !WITHOUT_MEMBERS.test(state)
  const { errorCode, topics } = await broker.request(FETCH_OFFSETS, {
    groupId,
    topics: null,
    groups: [],
    requireStable: isFinal && !hasMembers,
  })
  throwIfError(errorCode)
  const commits = topics.flatMap(({ name: topic, partitions }) =>
    partitions.flatMap(({ partitionIndex: partition, committedOffset: offset, metadata, errorCode }) => {
      throwIfError(errorCode)
      return offset < 0 ? [] : { topic, partition, offset, metadata: metadata ?? '' }
    }),
  )
  return { groupId, hasMembers, commits }
}

async function stateOf(broker: Client, groupId: string): Promise<string> {
  const [group] = (await broker.request(describeGroups, { groups: [groupId], includeAuthorizedOperations: false }))
    .groups
  throwIfError(group!.errorCode)
  return group!.groupState
}
