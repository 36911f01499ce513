// The console's group endpoints: a paged list with each group's lag, and the details of one group.

import { ErrorCode, errorName } from '../../base/model/error-codes.ts'
import { LATEST } from '../../base/model/offset-marks.ts'
import type { Cluster } from '../../client/admin/cluster.ts'
import { dataLossLines } from '../../client/admin/data-loss.ts'
import { describeWithWaits } from '../../client/admin/group-waits.ts'
import { describeAt, historyOf, listAllGroups, progressOf } from '../../client/admin/groups.ts'
import { pastRebalance } from '../../client/admin/rebalances.ts'
import { shareOffsetsAt } from '../../client/admin/share-groups.ts'
import { unknownLines } from '../../client/admin/unknown-offsets.ts'
import { type Client, RefusedError } from '../../client/client.ts'
import { fetchOffsets } from '../../client/offset-requests.ts'
import { nameOf, type TopicPartition } from '../../client/partitions.ts'
import { unknownOf } from '../../client/routing/brokers.ts'
import type { Link } from './broker-link.ts'
import { pageOf } from './listing.ts'
import type { Query } from './query.ts'
import type { GroupResponse, GroupRow, Page } from './responses.ts'
import { describeTopic } from './topics.ts'

/** The size of a page is limited, because each group costs a few requests. */
const GROUPS_MAX = 50
/** The groups of a topic are found among this many. */
const SEARCHED_MAX = 10_000
const MEMBERS_MAX = 200
const OFFSETS_MAX = 500

interface Listed {
  readonly group: string
  readonly state: string
  readonly type: string
  readonly coordinator: number
}

/** The coordinator of a share group gives the lag itself, or null if it is unknown. */
type Committed = TopicPartition & { readonly offset: number; readonly lag?: number | null }

type Described = { readonly members: number; readonly offsets: readonly Committed[] }

/** With a `topic`, only the groups that have committed offsets in it are listed, and their lag is that in the topic. */
export async function groupsOf({ client, cluster }: Link, query: Query): Promise<Page<GroupRow>> {
  const topic = query.text('topic')
  if (topic !== '') await describeTopic(client, topic)
  const all = await listAllGroups(cluster)
  const every = all.listed.map(({ groupId: group, groupState: state, groupType: type, coordinator }) => ({
    group,
    state,
    type,
    coordinator,
  }))
  const listed = topic === '' ? every : await readersOf(cluster, every, topic, all.errors)
  const sort = query.choice('sort', ['group', 'state'])
  const isDescending = query.choice('order', ['up', 'down']) === 'down'
  const page = pageOf(
    listed,
    query.text('search'),
    ({ group }) => group,
    (row) => row[sort],
    isDescending,
    query.part(GROUPS_MAX),
  )
  const { rows, problems } = await withLags(cluster, page.rows, topic)
  return { ...page, rows, problems: [...all.errors, ...problems] }
}

async function readersOf(
  cluster: Cluster,
  listed: readonly Listed[],
  topic: string,
  problems: string[],
): Promise<Listed[]> {
  const readers = new Set<string>()
  if (listed.length > SEARCHED_MAX) problems.push(`only ${SEARCHED_MAX} of ${listed.length} groups were searched`)
  await atCoordinators(cluster, listed.slice(0, SEARCHED_MAX), problems, async (coordinator, groups) => {
    for (const [group, offsets] of await committedAt(coordinator, groups, problems))
      if (offsets.some((each) => each.topic === topic)) readers.add(group)
  })
  return listed.filter(({ group }) => readers.has(group))
}

/** Calls each coordinator with its groups, a page at a time. */
async function atCoordinators(
  cluster: Cluster,
  listed: readonly Listed[],
  problems: string[],
  send: (coordinator: Client, groups: Listed[]) => Promise<void>,
): Promise<void> {
  const calls = Array.from(new Set(listed.map(({ coordinator }) => coordinator)), async (nodeId) => {
    const groups = listed.filter(({ coordinator }) => coordinator === nodeId)
    try {
      while (groups.length > 0) await cluster.call(nodeId, (client) => send(client, groups.splice(0, GROUPS_MAX)))
    } catch (error) {
      problems.push(`the groups of broker ${nodeId} are unknown: ${unknownOf(error).unknown}`)
    }
  })
  await Promise.all(calls)
}

/** An empty `topic` stands for all. */
async function withLags(
  cluster: Cluster,
  listed: readonly Listed[],
  topic: string,
): Promise<{ rows: GroupRow[]; problems: string[] }> {
  const described = new Map<string, Described>()
  const problems: string[] = []
  await atCoordinators(cluster, listed, problems, async (coordinator, groups) => {
    const members = new Map(
      (
        await describeAt(
          coordinator,
          groups.map(({ group }) => group),
        )
      ).map(({ group, members }) => [group, members.length]),
    )
    for (const [group, committed] of await committedAt(coordinator, groups, problems)) {
      const offsets = committed.filter((each) => topic === '' || each.topic === topic)
      described.set(group, { members: members.get(group) ?? 0, offsets })
    }
  })
  const partitions = new Map(
    [...described.values()].flatMap(({ offsets }) => offsets).map((each) => [nameOf(each), each]),
  )
  const found = partitions.size === 0 ? [] : await cluster.offsets([...partitions.values()], LATEST)
  const ends = new Map(found.map((each) => [nameOf(each), each.offset]))
  const lagOf = ({ offset, lag, ...each }: Committed) => {
    const end = ends.get(nameOf(each))!
    if (lag !== undefined) return lag
    return end < 0 ? null : Math.max(0, end - offset)
  }
  const rows = listed.map(({ group, state, type }): GroupRow => {
    const { members = null, offsets } = described.get(group) ?? {}
    const isLagUnknown = offsets === undefined || offsets.some((each) => lagOf(each) === null)
    const lags = isLagUnknown ? [] : offsets.map((each) => lagOf(each)!)
    return {
      group,
      state,
      type,
      members,
      isLagUnknown,
      topics: offsets === undefined ? null : new Set(offsets.map(({ topic }) => topic)).size,
      lag: lags.length === 0 ? null : lags.reduce((sum, lag) => sum + lag, 0),
    }
  })
  return { rows, problems: [...problems, ...unknownLines(found)] }
}

async function committedAt(
  coordinator: Client,
  listed: readonly Listed[],
  problems: string[],
): Promise<Map<string, Committed[]>> {
  const idsOf = (isShare: boolean) => listed.flatMap(({ group, type }) => ((type === 'share') === isShare ? group : []))
  const shared = idsOf(true)
  const others = idsOf(false)
  const committed = new Map<string, Committed[]>()
  const add = (groupId: string, errorCode: number, offsets: Committed[]) => {
    if (errorCode === ErrorCode.None) committed.set(groupId, offsets)
    else problems.push(`the committed offsets of ${groupId} are unknown: ${errorName(errorCode)}`)
  }
  for (const { groupId, errorCode, offsets } of shared.length === 0 ? [] : await shareOffsetsAt(coordinator, shared)) {
    const started = offsets.filter((each) => each.offset >= 0 || each.errorCode !== ErrorCode.None)
    add(groupId, errorCode, started)
  }
  if (others.length === 0) return committed
  for (const { groupId, errorCode, offsets } of await fetchOffsets(coordinator, others))
    add(groupId, errorCode, offsets)
  return committed
}

export async function groupOf({ cluster }: Link, query: Query): Promise<GroupResponse> {
  const described = await describeWithWaits(cluster, query.required('group'))
  const { group, state, protocol, members, offsets, unknown, isShareGroup = false, waits = [] } = described
  const atMs = performance.now()
  const history = await historyOf(cluster, group).catch((error) => {
    if (error instanceof RefusedError) return null
    throw error
  })
  // A sum without some partitions would look like progress.
  const sumOf = (values: readonly (number | null)[]) =>
    unknown.length > 0 ? null : values.reduce<number>((sum, value) => sum + (value ?? 0), 0)
  // A partition without a committed offset has no lag, and would look as if it had just been consumed.
  const read = offsets.filter(({ currentOffset, logEndOffset }) => currentOffset !== null && logEndOffset !== null)
  return {
    group,
    state,
    protocol,
    isShareGroup,
    atMs,
    problems: unknownLines(unknown),
    dataLoss: dataLossLines([{ group, offsets }]),
    lag: sumOf(read.map(({ lag }) => Math.max(0, lag ?? 0))),
    committed: sumOf(read.map(progressOf)),
    written: sumOf(read.map(({ logEndOffset }) => logEndOffset)),
    members: members.slice(0, MEMBERS_MAX).map(({ memberId, instanceId, host, clientId, assignment }) => ({
      memberId,
      instanceId,
      host,
      clientId,
      partitions: assignment?.reduce((sum, { partitions }) => sum + partitions.length, 0) ?? null,
    })),
    memberCount: members.length,
    rebalances: history?.map(pastRebalance).reverse() ?? null,
    offsets: offsets
      .map(({ topic, partition, currentOffset, logEndOffset, lag, member, records }) => ({
        topic,
        partition,
        currentOffset,
        logEndOffset,
        ...(records && { records }),
        lag: lag === null ? null : Math.max(0, lag),
        clientId: member?.clientId ?? null,
      }))
      .sort(
        (a, b) => Number(b.logEndOffset === null) - Number(a.logEndOffset === null) || (b.lag ?? -1) - (a.lag ?? -1),
      )
      .slice(0, OFFSETS_MAX),
    offsetCount: offsets.length,
    ...(waits.length > 0 && { waits: waits.slice(0, OFFSETS_MAX) }),
  }
}
