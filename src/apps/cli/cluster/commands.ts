// The commands of `millrace cluster` for a real cluster: they reassign partitions, drain and decommission nodes, and
// recover a lost quorum.
//
// Exit code 0: the assignment is as requested, and all replicas are in sync. 1: something blocks it, and the cause is
// on stderr. The commands can be run again at any time, and resume.

import { setTimeout as sleep } from 'node:timers/promises'
import { Argument, type Command, InvalidArgumentError, Option } from 'commander'
import type { SettingsError } from '../../../base/config/settings.ts'
import { requireAllTopics } from '../../../client/admin/hidden.ts'
import type { Client } from '../../../client/client.ts'
import type { TopicPartition } from '../../../client/partitions.ts'
import { collect, integerParser, parseTopicChoice } from '../arguments.ts'
import { Polling } from '../polling.ts'
import { type Amount, showingProgress } from '../progress.ts'
import { type RemoteOptions, type Result, remote, runInView, runRemote } from '../remote.ts'
import type { Terminal } from '../terminal.ts'
import { timeoutOption } from '../timeout-option.ts'
import { drain, pauseBalancer, resumeBalancer, showBalance, undrain } from './balance.ts'
import { canStop } from './can-stop.ts'
import { listConnections } from './connections.ts'
import { awaitMoves, beginMove, cancelMoves, listMoves } from './moves.ts'
import { type RunOptions, runReassignments } from './reassignment-run.ts'
import { removeNode } from './remove-node.ts'

const AT_ONCE = 20

export interface ReassignOptions extends RemoteOptions {
  readonly atOnce: number
  readonly replicationFactor?: number
  readonly keepMore?: boolean
  readonly acceptLoss?: boolean
}

export function addReplicaCommands(cluster: Command, terminal: Terminal): void {
  remote(
    cluster
      .command('balance')
      .description("Show each broker's load, the balancer's moves with their reasons, and what blocks it."),
  )
    .addArgument(
      new Argument('[action]', 'keep the balancer from beginning moves, or let it again').choices(['pause', 'resume']),
    )
    .action((action: 'pause' | 'resume' | undefined, options: RemoteOptions) => {
      const actions = { show: showBalance, pause: pauseBalancer, resume: resumeBalancer }
      return runRemote(options, terminal, actions[action ?? 'show'])
    })
  remote(
    cluster
      .command('can-stop')
      .description('Say whether a node can be stopped now, with every partition still writable and the quorum intact.'),
  )
    .argument('<node>', 'its node.id', parseNode)
    .option(
      '--wait <seconds>',
      'wait up to this long for other nodes to return or catch up',
      integerParser(0, 999_999),
      0,
    )
    .addOption(timeoutOption())
    .action((node: number, options: RemoteOptions & { readonly wait: number; readonly timeout: number }) => {
      const times = { waitMs: 1000 * options.wait, timeoutMs: Math.round(1000 * options.timeout) }
      return runRemote(options, terminal, (client) => canStop(client, node, times))
    })
  remote(
    cluster
      .command('drain')
      .description(
        'Move all leaderships off a broker, for maintenance. It keeps its replicas, and never counts as lost.',
      ),
  )
    .argument('<node>', 'its node.id', parseNode)
    .action((node: number, options: RemoteOptions) =>
      runRemote(options, terminal, () => drain(node, failingOver(options.bootstrap, node, terminal))),
    )
  remote(cluster.command('undrain').description('End the drain or the removal of a broker.'))
    .argument('<node>', 'its node.id', parseNode)
    .action((node: number, options: RemoteOptions) => runRemote(options, terminal, (client) => undrain(node, client)))
  remote(
    cluster
      .command('connections')
      .description('List the connections to the brokers, with their client, user and traffic.'),
  ).action((options: RemoteOptions) => runInView(options, terminal, listConnections))
  withReassignOptions(
    'every partition',
    cluster
      .command('spread')
      .description(
        'Reassign partitions to balance replicas and leaders over the brokers. Can also change the replication factor.',
      ),
  )
    .option('--keep-more', 'take no replica from a partition that has more than --replication-factor')
    .action((options: ReassignOptions) => runRemote(options, terminal, (client) => spread(client, options, terminal)))
  withReassignOptions(
    "the node's partitions",
    cluster
      .command('remove')
      .description(
        'Decommission a node, running or dead: reassign its replicas, remove it from the quorum, and unregister it.',
      ),
  )
    .argument('<node>', 'its node.id', parseNode)
    .option(
      '--accept-loss',
      'give up the records that only this dead node has, so that its offline partitions can move',
    )
    .action((node: number, options: ReassignOptions) =>
      runRemote(options, terminal, () => showingReassignments(options, terminal, node, (run) => removeNode(node, run))),
    )
  cluster
    .command('rescue')
    .description(
      'Make a stopped controller the only voter, after the others are permanently lost. Metadata that only they had is lost.',
    )
    .argument('<server.properties>', 'the settings file of the controller')
    .option('-o, --override <key=value>', 'override a setting of the file; may be repeated', collect, [])
    .action((file: string, { override }: { override: readonly string[] }) => rescueNode(file, override, terminal))
  remote(cluster.command('reassign').description('Begin to move one partition to these brokers, which may be stopped.'))
    .argument('<partition>', 'as topic:partition', parsePartition)
    .argument('<nodes>', 'their ids, separated by commas; the first is the preferred leader', parseNodes)
    .option('--allow-fewer', 'allow the partition to have fewer replicas than now')
    .action((partition: TopicPartition, nodes: number[], options: RemoteOptions & { allowFewer?: boolean }) =>
      runRemote(options, terminal, (client) => beginMove(client, partition, nodes, options.allowFewer === true)),
    )
  remote(cluster.command('moves').description('List the partition reassignments in progress.'))
    .addOption(new Option('--cancel', 'cancel all reassignments').conflicts('wait'))
    .option('--wait', 'wait until all reassignments are complete')
    .action((options: RemoteOptions & { cancel?: boolean; wait?: boolean }) =>
      runRemote(options, terminal, (client) => {
        if (options.cancel) return cancelMoves(client)
        return options.wait ? awaitMoves(failingOver(options.bootstrap, null, terminal), terminal) : listMoves(client)
      }),
    )
}

async function rescueNode(file: string, overrides: readonly string[], terminal: Terminal): Promise<void> {
  try {
    // It is loaded lazily, so that the other commands do not need the add-on.
    const { rescue } = await import('../offline/rescuing.ts')
    const { path, node, records } = await rescue({ file, overrides, environment: process.env })
    terminal.writeOut(
      `node ${node} is the only controller now, with ${records} records of metadata in ${path}: start it`,
    )
  } catch (error) {
    // `instanceof` would fail: the loaded module is bundled separately, with its own copy of the class.
    const { message, problems = [message] } = error as Error & Partial<Pick<SettingsError, 'problems'>>
    for (const problem of problems) terminal.writeError(`millrace: ${problem}`)
    terminal.setExitCode(1)
  }
}

function withReassignOptions(partitions: string, command: Command): Command {
  return remote(command)
    .option(
      '-r, --replication-factor <count>',
      `the new replication factor of ${partitions} (default: unchanged)`,
      parseCount,
    )
    .option('--at-once <partitions>', 'the number of partitions to reassign at a time', parseCount, AT_ONCE)
}

function parseCount(text: string): number {
  const count = Number(text)
  if (!/^\d+$/.test(text) || count < 1 || count > 32_767) throw new InvalidArgumentError('It must be 1 to 32767.')
  return count
}

function parsePartition(text: string): TopicPartition {
  const { topic, partitions } = parseTopicChoice(text)
  if (partitions?.length !== 1) throw new InvalidArgumentError('It is not topic:partition.')
  return { topic, partition: partitions[0]! }
}

function parseNodes(text: string): number[] {
  return text.split(',').map(parseNode)
}

function parseNode(text: string): number {
  const node = Number(text)
  if (!/^\d+$/.test(text) || node > 2 ** 31 - 1) throw new InvalidArgumentError('It is not a node id.')
  return node
}

function failingOver(
  bootstrap: RemoteOptions['bootstrap'],
  leaving: number | null,
  terminal: Terminal,
): RunOptions['withBroker'] {
  const polling = new Polling(bootstrap, leaving)
  return (action) => polling.retry(action, (message) => terminal.writeError(`millrace: ${message}`))
}

/** `leaving` is the node that must lose all its replicas, or null. */
function showingReassignments<Found>(
  {
    bootstrap,
    atOnce,
    replicationFactor,
    keepMore = false,
    acceptLoss = false,
    json,
  }: Partial<ReassignOptions> & Pick<ReassignOptions, 'bootstrap' | 'atOnce'>,
  terminal: Terminal,
  leaving: number | null,
  action: (run: RunOptions) => Promise<Found>,
): Promise<Found> {
  let amount: Amount | null = null
  const run: RunOptions = {
    clock: { nowMs: () => performance.now(), sleep: (ms: number) => sleep(ms) },
    withBroker: failingOver(bootstrap, leaving, terminal),
    goal: { replicationFactor: replicationFactor ?? null, keepsMore: keepMore, leaving },
    atOnce,
    acceptsLoss: acceptLoss,
    prompt: (line: string) => (json ? terminal.writeError(`millrace: ${line}`) : terminal.writeOut(line)),
    print: json ? () => undefined : (line: string) => terminal.writeOut(line),
    onProgress: (now) => {
      amount = now
    },
  }
  return showingProgress(
    terminal,
    () => amount,
    () => action(run),
  )
}

async function spread(client: Client, options: ReassignOptions, terminal: Terminal): Promise<Result> {
  await requireAllTopics(client, 'spreading')
  const { partitions, hindrances } = await showingReassignments(options, terminal, null, runReassignments)
  return {
    json: { partitions, isDone: hindrances.length === 0, hindrances },
    text: hindrances.length === 0 ? `${partitions} partitions are spread, and all their replicas are in sync` : '',
    errors: hindrances,
  }
}
