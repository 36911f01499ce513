// `millrace mirror status`: the lag and the state of each mirror topic. It exits with 1 if something is stopped or
// fails.

import type { Cluster } from '../../../client/admin/cluster.ts'
import { mirrorStatuses } from '../../../client/admin/health/mirrors.ts'
import type { MirrorStatus } from '../../../client/admin/health/report.ts'
import { queryMirrors, viewMirrors } from '../../../client/admin/mirrors.ts'
import type { Client } from '../../../client/client.ts'
import type { Result } from '../remote.ts'
import { shownText, table } from '../table.ts'
import { InputError } from '../terminal.ts'

export async function mirrorStatus(client: Client, cluster: Cluster, name: string | undefined): Promise<Result> {
  const all = mirrorStatuses(await viewMirrors(cluster, await queryMirrors(client, 'stored')))
  const chosen = all.filter(({ source }) => (name ?? source) === source)
  if (name !== undefined && chosen.length === 0) throw new InputError(`there is no mirror ${name}`)
  const lines = (of: (each: MirrorStatus) => readonly string[]) =>
    chosen.flatMap((each) => of(each).map((line) => shownText(`${each.source}: ${line}`)))
  return {
    json: chosen,
    text: chosen.map(textOf).join('\n\n') || 'there are no mirrors',
    warnings: lines(({ notices }) => notices),
    errors: lines(({ findings, problems }) => [...findings, ...problems]),
  }
}

export function mirrorLine(status: MirrorStatus): string {
  const { source, topics, stoppedCount, isFollowing, problems } = status
  const count = topics.filter(({ state }) => state !== 'writable').length
  return [
    `mirror ${source}: ${count} topics`,
    ...(count > 0 ? [`lag ${lagText(status)}`] : []),
    ...(stoppedCount > 0 ? [`${stoppedCount} partitions are stopped`] : []),
    ...(problems.length > 0 ? ['failing'] : []),
    ...(isFollowing ? [] : ['new topics do not follow']),
  ].join('; ')
}

export function lagText({ lagRecords, lagSeconds }: Pick<MirrorStatus, 'lagRecords' | 'lagSeconds'>): string {
  return `${lagRecords ?? 'unknown'} records, ${lagSeconds ?? 'unknown'} seconds`
}

function textOf(status: MirrorStatus): string {
  const rows = status.topics.map(
    ({ topic, state, isFailing, partitionCount, lagRecords, lagSeconds, stoppedCount }) => [
      ...[topic, isFailing ? 'failing' : state, partitionCount],
      ...(state === 'writable' ? ['', '', ''] : [lagRecords ?? 'unknown', lagSeconds ?? 'unknown', stoppedCount]),
    ],
  )
  return `${mirrorLine(status)}\n${table(['TOPIC', 'STATE', 'PARTITIONS', 'LAG', 'SECONDS', 'STOPPED'], rows)}`
}
