// Implements `millrace mirror status`, which prints the phase and the lag of each mirror topic. It only reads, and runs
// on the command's main thread. features/mirror/admin/health.ts judges the mirrors, and this file formats the result.
// `millrace status` and failover.ts reuse parts of the format.
//
// The command exits with 1 if a mirror has a finding or a problem, so that a script can monitor it. A finding is a
// difference from the source, which stays until an operator resumes the topic. A problem is an error that is retried.

import type { Result } from '../../../apps/cli/remote.ts'
import { shownText, table } from '../../../apps/cli/table.ts'
import { InputError } from '../../../apps/cli/terminal.ts'
import type { Cluster } from '../../../client/admin/cluster.ts'
import type { Client } from '../../../client/client.ts'
import { mirrorStatuses } from '../admin/health.ts'
import { queryMirrors, viewMirrors } from '../admin/mirrors.ts'
import type { MirrorStatus } from '../model/status.ts'

/** LAG counts records. SECONDS is the longest time since a partition was caught up. STOPPED counts partitions. */
const COLUMNS = ['TOPIC', 'STATE', 'PARTITIONS', 'LAG', 'SECONDS', 'STOPPED']

type MirrorTopicStatus = MirrorStatus['topics'][number]

/** Shows the mirror of `source`, or all mirrors if that is undefined. */
export async function mirrorStatus(client: Client, cluster: Cluster, source: string | undefined): Promise<Result> {
  const stored = await queryMirrors(client, 'stored')
  const view = await viewMirrors(cluster, stored)
  const statuses = mirrorStatuses(view).filter((status) => source === undefined || status.source === source)
  if (source !== undefined && statuses.length === 0) throw new InputError(`there is no mirror ${source}`)

  return {
    json: statuses,
    text: statuses.length === 0 ? 'there are no mirrors' : statuses.map(sectionOf).join('\n\n'),
    warnings: statuses.flatMap((status) => withSourceName(status, status.notices)),
    errors: statuses.flatMap((status) => withSourceName(status, [...status.findings, ...status.problems])),
  }
}

/** Returns the summary of a mirror in one line. Its count leaves out the topics that are writable or fenced. */
export function mirrorLine(status: MirrorStatus): string {
  const { source, topics, stoppedCount, isFollowing, problems } = status
  const fencedCount = topics.filter(({ state }) => state === 'fenced').length
  const readOnlyCount = topics.filter(({ state }) => state !== 'writable').length - fencedCount

  const clauses = [`mirror ${source}: ${readOnlyCount} topics`]
  if (readOnlyCount > 0) clauses.push(`lag ${lagText(status)}`)
  if (fencedCount > 0) clauses.push(`${fencedCount} topics are fenced`)
  if (stoppedCount > 0) clauses.push(`${stoppedCount} partitions are stopped`)
  if (problems.length > 0) clauses.push('failing')
  if (!isFollowing) clauses.push('new topics do not follow')
  return clauses.join('; ')
}

export function lagText({ lagRecords, lagSeconds }: Pick<MirrorStatus, 'lagRecords' | 'lagSeconds'>): string {
  return `${lagRecords ?? 'unknown'} records, ${lagSeconds ?? 'unknown'} seconds`
}

function sectionOf(status: MirrorStatus): string {
  return `${mirrorLine(status)}\n${table(COLUMNS, status.topics.map(rowOf))}`
}

function rowOf(status: MirrorTopicStatus): (string | number)[] {
  const { topic, state, isFailing, partitionCount, lagRecords, lagSeconds, stoppedCount } = status
  const shownState = isFailing ? 'failing' : state

  // A writable or fenced topic copies nothing, so it has neither a lag nor stopped partitions.
  if (state === 'writable' || state === 'fenced') return [topic, shownState, partitionCount, '', '', '']
  return [topic, shownState, partitionCount, lagRecords ?? 'unknown', lagSeconds ?? 'unknown', stoppedCount]
}

/** The lines may have names from the source, so their control characters are escaped. */
function withSourceName({ source }: MirrorStatus, lines: readonly string[]): string[] {
  return lines.map((line) => shownText(`${source}: ${line}`))
}
