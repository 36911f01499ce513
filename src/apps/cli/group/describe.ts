// `millrace group describe`: prints the committed offsets and lag of groups, or their members.

import type { Cluster } from '../../../client/admin/cluster.ts'
import { dataLossLines } from '../../../client/admin/data-loss.ts'
import type { WaitingGroup } from '../../../client/admin/group-waits.ts'
import { describeWithWaits } from '../../../client/admin/group-waits.ts'
import { waitInWords } from '../../../client/admin/parent-wait.ts'
import { connectionFailuresOf, UNKNOWN, unknownLines } from '../../../client/admin/unknown-offsets.ts'
import { forEachNamed, type Result } from '../remote.ts'
import { NONE, shownText, table } from '../table.ts'

export async function describeGroupsOf(
  cluster: Cluster,
  groups: readonly string[],
  { members = false, offsets = !members }: { readonly members?: boolean; readonly offsets?: boolean },
): Promise<Result> {
  const { results, errors } = await forEachNamed(groups, (group) => describeWithWaits(cluster, group))
  const unknown = results.flatMap((result) => result.unknown)
  const notes = [...results.flatMap(({ waits = [] }) => waits.map(waitInWords)), ...dataLossLines(results)]
  const tables = [
    ...(offsets ? [[offsetsTables(results), ...unknownLines(unknown), ...notes.map(shownText)].join('\n')] : []),
    ...(members ? [membersTable(results)] : []),
  ]
  return {
    json: results.map(({ offsets, unknown: _, ...group }) => ({
      ...group,
      offsets: offsets.map(({ member, ...position }) => ({ ...position, memberId: member?.memberId ?? null })),
    })),
    text: tables.join('\n\n'),
    errors: [...errors, ...connectionFailuresOf(unknown)],
  }
}

/** Share groups have a table of their own. */
function offsetsTables(groups: readonly WaitingGroup[]): string {
  const shared = groups.filter(({ isShareGroup }) => isShareGroup)
  const others = groups.filter(({ isShareGroup }) => !isShareGroup)
  if (shared.length === 0) return offsetsTable(others)
  return others.length === 0 ? shareTable(shared) : `${offsetsTable(others)}\n\n${shareTable(shared)}`
}

function shareTable(groups: readonly WaitingGroup[]): string {
  return table(
    ['GROUP', 'TOPIC', 'PARTITION', 'START OFFSET', 'LAG', 'IN FLIGHT', 'WAITING', 'REDELIVERIES', 'DEAD LETTERS'],
    groups.flatMap(({ group, offsets }) =>
      offsets.map(({ topic, partition, currentOffset, lag, problem, records }) => [
        ...[group, topic, partition],
        ...[currentOffset, lag].map((value) => value ?? (problem === undefined ? NONE : UNKNOWN)),
        ...[records!.inFlight, records!.waiting, records!.redeliveries, records!.deadLetters].map(
          (count) => count ?? UNKNOWN,
        ),
      ]),
    ),
  )
}

function offsetsTable(groups: readonly WaitingGroup[]): string {
  return table(
    [
      'GROUP',
      'TOPIC',
      'PARTITION',
      'CURRENT OFFSET',
      'LOG END OFFSET',
      'LAG',
      'RETENTION HOLD',
      'MEMBER',
      'HOST',
      'CLIENT',
    ],
    groups.flatMap(({ group, offsets }) =>
      offsets.map(({ topic, partition, currentOffset, logEndOffset, lag, isWaitedFor, member }) => [
        group,
        topic,
        partition,
        currentOffset ?? NONE,
        logEndOffset ?? UNKNOWN,
        lag ?? (logEndOffset === null ? UNKNOWN : NONE),
        isWaitedFor ? 'yes' : NONE,
        member?.memberId ?? NONE,
        member?.host ?? NONE,
        member?.clientId ?? NONE,
      ]),
    ),
  )
}

function membersTable(groups: readonly WaitingGroup[]): string {
  return table(
    ['GROUP', 'STATE', 'MEMBER', 'INSTANCE', 'HOST', 'CLIENT', 'ASSIGNMENT'],
    groups.flatMap(({ group, state, members }) =>
      members.map(({ memberId, instanceId, host, clientId, assignment }) => [
        group,
        state,
        memberId,
        instanceId ?? NONE,
        host,
        clientId,
        assignment?.map(({ topic, partitions }) => `${topic}:${partitions.join(',')}`).join(' ') || NONE,
      ]),
    ),
  )
}
