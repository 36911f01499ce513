// `millrace group`: lists, describes, watches and deletes consumer groups, and changes their committed offsets.
import { type Command, InvalidArgumentError, Option } from 'commander'
import { EARLIEST, LATEST } from '../../../base/model/offset-marks.ts'
import type { Cluster } from '../../../client/admin/cluster.ts'
import { throwIfGroupError } from '../../../client/admin/errors.ts'
import { deleteOffsets, type NewOffset, type OffsetReset, resetOffsets } from '../../../client/admin/group-offsets.ts'
import { listAllGroups } from '../../../client/admin/groups.ts'
import { deleteGroups } from '../../../client/apis.ts'
import { nameOf, type TopicChoice } from '../../../client/partitions.ts'
import { parseDatetime, parseOffset, parseTopicChoice } from '../arguments.ts'
import { bootstrapped } from '../bootstrap.ts'
import {
  changing,
  forEachNamed,
  type RemoteOptions,
  type Result,
  remote,
  reportingErrors,
  resultOf,
  routerOf,
  runInCluster,
  runInView,
} from '../remote.ts'
import { table } from '../table.ts'
import type { Terminal } from '../terminal.ts'
import { describeGroupsOf } from './describe.ts'
import { checkGroupDeletion, expectedOffsetDeletion } from './expected.ts'
import { showHistory } from './history.ts'
import { Redrive, type RedriveOptions } from './redrive.ts'
import { watchGroups } from './watch.ts'

const INTERVAL_SECONDS = 2

interface ListOptions extends RemoteOptions {
  readonly state?: readonly string[]
  readonly type?: readonly string[]
}

interface DescribeOptions extends RemoteOptions {
  readonly members?: boolean
  readonly offsets?: boolean
}

interface WatchOptions extends RemoteOptions {
  readonly interval: number
}

interface TopicOptions extends RemoteOptions {
  readonly topic: readonly TopicChoice[]
}

interface ResetOptions extends TopicOptions {
  readonly toEarliest?: boolean
  readonly toLatest?: boolean
  readonly toOffset?: number
  readonly shiftBy?: number
  readonly toDatetime?: number
  readonly share?: boolean
}

export function addGroupCommands(parent: Command, terminal: Terminal): void {
  const group = parent.command('group').description('Inspect consumer groups, and manage their committed offsets.')
  remote(group.command('list').description('List groups of every type.'))
    .option('-s, --state <state,...>', 'list only groups in these states', parseList)
    .option('-t, --type <type,...>', 'list only groups of these types', parseList)
    .action((options: ListOptions) => runInView(options, terminal, (cluster) => listAll(cluster, options)))
  remote(group.command('describe').description('Show the committed offsets, consumer lag and members of groups.'))
    .argument('<groups...>')
    .option('-m, --members', 'show members and their assignments instead of offsets')
    .option('-o, --offsets', 'show committed offsets and lag (the default)')
    .action((groups: string[], options: DescribeOptions) =>
      runInView(options, terminal, (cluster) => describeGroupsOf(cluster, groups, options)),
    )
  remote(group.command('history').description('Show the last rebalances of a group, and who caused each.'))
    .argument('<group>')
    .action((groupId: string, options: RemoteOptions) =>
      runInView(options, terminal, (cluster) => showHistory(cluster, groupId)),
    )
  bootstrapped(group.command('watch').description('Watch the consumer lag of groups until Ctrl-C.'))
    .argument('<groups...>')
    .option('-i, --interval <seconds>', 'the refresh interval', parseInterval, INTERVAL_SECONDS)
    .action((groups: string[], options: WatchOptions) =>
      reportingErrors(terminal, () => watchGroups(groups, options, terminal.streams!)),
    )
  const reset: Command = remote(
    group.command('reset-offsets').description('Reset the committed offsets of a group that has no members.'),
  )
    .argument('<group>')
    .addOption(topicOption())
    .option('--to-earliest', 'reset to the log start offset')
    .option('--to-latest', 'reset to the end of the log')
    .option('--to-offset <offset>', 'reset to this offset, or the nearest valid one', parseOffset)
    .option('--shift-by <count>', 'shift by this many offsets; a negative count goes back', parseShift)
    .option(
      '--to-datetime <datetime>',
      'reset to the first record at or after this time (ISO 8601, UTC by default)',
      parseDatetime,
    )
    .option('--share', 'if the group does not exist, create it as a share group')
    .option('--dry-run', 'show the new offsets without committing them')
    .action((groupId: string, options: ResetOptions) => {
      const [to, ...others] = newOffsetsOf(options)
      if (to === undefined || others.length > 0) {
        reset.error(
          "error: one of '--to-earliest', '--to-latest', '--to-offset <offset>', '--shift-by <count>' and " +
            "'--to-datetime <datetime>' must be given",
        )
      }
      const { topic, dryRun = false, share } = options
      // The table of a dry run is the same as that of a reset.
      return runInCluster({ ...options, dryRun: false }, terminal, async (cluster) =>
        resultOf(await resetOffsets(cluster, groupId, topic, to, dryRun, share), resetTable),
      )
    })
  changing(group.command('redrive').description("Return a group's dead letters to their topics and partitions."))
    .argument('<group>')
    .option('--from <topic>', "the dead-letter topic (default: those in the group's configs or commits)")
    .option('--skip-lost', 'pass over dead letters that cannot be returned')
    .option('--trust-copies', 'return the copies in the letters, whoever has written them')
    .action((groupId: string, options: RedriveOptions) =>
      runInCluster(options, terminal, (cluster) =>
        new Redrive(cluster, groupId, options, routerOf(options, terminal)).run(),
      ),
    )
  changing(group.command('delete').description('Delete groups that have no members, with their committed offsets.'))
    .argument('<groups...>')
    .action((groups: string[], options: RemoteOptions) =>
      runInCluster(options, terminal, (cluster) => deleteAll(cluster, groups, options)),
    )
  changing(group.command('delete-offsets').description('Delete the committed offsets of a group.'))
    .argument('<group>')
    .addOption(topicOption())
    .action((groupId: string, options: TopicOptions) =>
      runInCluster(options, terminal, async (cluster) =>
        resultOf(
          await (options.dryRun ? expectedOffsetDeletion : deleteOffsets)(cluster, groupId, options.topic),
          ({ deleted }) => deleted.map((each) => `deleted the offset of ${nameOf(each)}`).join('\n'),
        ),
      ),
    )
}

async function listAll(cluster: Cluster, { state = [], type = [] }: ListOptions): Promise<Result> {
  const { listed: found, errors } = await listAllGroups(cluster, [...state], [...type])
  found.sort((a, b) => (a.groupId < b.groupId ? -1 : 1))
  return {
    json: found.map(({ groupId, groupState, groupType, protocolType }) => ({
      group: groupId,
      state: groupState,
      type: groupType,
      protocolType,
    })),
    text: table(
      ['GROUP', 'STATE', 'TYPE', 'PROTOCOL'],
      found.map(({ groupId, groupState, groupType, protocolType }) => [groupId, groupState, groupType, protocolType]),
    ),
    errors,
  }
}

async function deleteAll(cluster: Cluster, groups: readonly string[], { dryRun }: RemoteOptions): Promise<Result> {
  const { results: deleted, errors } = await forEachNamed(groups, async (groupId) => {
    if (dryRun) return checkGroupDeletion(cluster, groupId).then(() => groupId)
    const coordinator = await cluster.coordinatorOf(groupId)
    const { results } = await coordinator.request(deleteGroups, { groupsNames: [groupId] })
    throwIfGroupError(results[0]!.errorCode)
    return groupId
  })
  return { json: { deleted }, text: deleted.map((groupId) => `deleted ${groupId}`).join('\n'), errors }
}

function resetTable({ partitions }: { readonly partitions: readonly OffsetReset[] }): string {
  const rows = partitions.map((each) => [each.topic, each.partition, each.currentOffset ?? '-', each.newOffset])
  return table(['TOPIC', 'PARTITION', 'CURRENT OFFSET', 'NEW OFFSET'], rows)
}

function newOffsetsOf({ toEarliest, toLatest, toOffset, shiftBy, toDatetime }: ResetOptions): NewOffset[] {
  return [
    ...(toEarliest ? [{ timestamp: EARLIEST }] : []),
    ...(toLatest ? [{ timestamp: LATEST }] : []),
    ...(toOffset === undefined ? [] : [{ offset: toOffset }]),
    ...(shiftBy === undefined ? [] : [{ shift: shiftBy }]),
    ...(toDatetime === undefined ? [] : [{ timestamp: toDatetime }]),
  ]
}

function topicOption(): Option {
  return new Option('-t, --topic <topic[:partition,...]>', 'a topic, or some of its partitions; may be repeated')
    .makeOptionMandatory()
    .argParser(collectTopic)
}

function collectTopic(text: string, earlier: readonly TopicChoice[] = []): TopicChoice[] {
  return [...earlier, parseTopicChoice(text)]
}

function parseInterval(text: string): number {
  if (!/^\d{1,5}(\.\d+)?$/.test(text) || Number(text) === 0)
    throw new InvalidArgumentError('It must be a number of seconds above 0, and below 100000.')
  return Number(text)
}

function parseList(text: string, earlier: readonly string[] = []): string[] {
  return [...earlier, ...text.split(',')]
}

function parseShift(text: string): number {
  if (!/^[+-]?\d+$/.test(text) || !Number.isSafeInteger(Number(text))) {
    throw new InvalidArgumentError('It is not a count.')
  }
  return Number(text)
}
