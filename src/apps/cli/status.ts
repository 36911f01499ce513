// `millrace status`: prints the health of the cluster, which client/admin/health/ determines.
//
// Exit code 0: nothing is wrong. 1: something is wrong or unknown, or the cluster is unreachable.

import type { Command } from 'commander'
import { statusOf } from '../../client/admin/health/health.ts'
import type { Quorum, Status } from '../../client/admin/health/report.ts'
import { summaryOf } from '../../client/admin/health/unhealthy-partitions.ts'
import { topicsOf } from '../../client/admin/topics.ts'
import { balanceLine, moveLines } from './cluster/balance.ts'
import { COMMAND_FEATURES } from './features.ts'
import { type RemoteOptions, remote, runRemote, usingCluster } from './remote.ts'
import { type Cell, shownText, table } from './table.ts'
import type { Terminal } from './terminal.ts'
import { timeoutOption } from './timeout-option.ts'

const MOVES_SHOWN = 10

export function addStatusCommand(parent: Command, terminal: Terminal): void {
  const command = parent
    .command('status')
    .description('Check the health of the cluster: quorum, nodes, partitions and hanging transactions.')
    .addOption(timeoutOption())
  remote(command).action((options: RemoteOptions & { readonly timeout: number }) => {
    const timeoutMs = Math.round(options.timeout * 1000)
    return runRemote({ ...options, timeoutMs }, terminal, async (client) => {
      const status = await usingCluster(client, timeoutMs, (cluster) =>
        statusOf(client, cluster, () => topicsOf(client, null)),
      )
      if (!status.isWell) terminal.setExitCode(1)
      return { json: status, text: textOf(status) }
    })
  })
}

function textOf(status: Status): string {
  const { clusterId, isWell, problems, advice, quorum, topics, partitionCount, moving, lacking } = status
  return [
    `cluster ${clusterId}: ${isWell ? 'all is well' : 'something is wrong'}`,
    ...problems.map((problem) => `  - ${shownText(problem)}`),
    quorumLine(quorum),
    [
      `topics: ${topics} with ${partitionCount} partitions`,
      ...(lacking.length > 0 ? [summaryOf(lacking)] : []),
      ...(moving ? [`${moving} being reassigned`] : []),
      ...(quorum === null ? ['as last known'] : []),
    ].join(', '),
    ...COMMAND_FEATURES.flatMap((feature) => feature.statusLines?.(status) ?? []),
    '',
    nodeTable(status),
    ...unhealthyTable(status),
    ...(status.balance?.moves.length
      ? ['', balanceLine(status.balance), ...moveLines(status.balance, MOVES_SHOWN)]
      : []),
    ...advice.flatMap((text) => ['', `advice: ${shownText(text)}`]),
  ].join('\n')
}

function quorumLine(quorum: Quorum | null): string {
  if (quorum === null) return 'controllers: no active controller is known'
  const ids = quorum.voters.map(({ node }) => node)
  const voters = ids.sort((a, b) => a - b).join(', ')
  return `controllers: node ${quorum.leader} is active in epoch ${quorum.epoch}; voters are ${voters}`
}

function nodeTable({ nodes, brokers }: Status): string {
  return table(
    ['NODE', 'ROLES', 'STATE', 'ADDRESS', 'METADATA LAG'],
    nodes.map(({ node, roles, state, behind }): Cell[] => {
      const address = brokers.find((each) => each.node === node)?.address ?? ''
      return [node, roles.join(','), state, address, behind ?? 'unknown']
    }),
  )
}

function unhealthyTable({ lackingTopics, lackingTopicCount }: Status): string[] {
  if (lackingTopicCount === 0) return []
  const rows = lackingTopics.map(({ topic, summary, partition, leader, replicas, inSync, reasons = [] }): Cell[] => [
    ...[topic, summary, partition, leader ?? 'none', replicas.join(','), inSync.join(','), reasons.join('; ')],
  ])
  const left = lackingTopicCount - rows.length
  return [
    '',
    table(['TOPIC', 'PARTITIONS', 'WORST', 'LEADER', 'REPLICAS', 'ISR', 'REASON'], rows),
    ...(left > 0 ? [`${left} more topics are not shown: --json has all partitions`] : []),
  ]
}
