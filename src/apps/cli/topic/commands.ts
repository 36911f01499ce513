// `millrace topic`: lists, describes, creates, alters and deletes topics, and deletes their records.

import { type Command, InvalidArgumentError, Option } from 'commander'
import { ErrorCode } from '../../../base/model/error-codes.ts'
import type { AcceptLossOptions } from '../../../client/admin/losses.ts'
import {
  createTopic,
  deleteTopicsNamed,
  existingTopics,
  type NewTopic,
  topicsOf,
} from '../../../client/admin/topics.ts'
import type { Client } from '../../../client/client.ts'
import { throwIfError } from '../../../client/client.ts'
import type { TopicChoice } from '../../../client/partitions.ts'
import { accessAtBrokers } from '../../node-api/needs/config-access.ts'
import { checkCount, meetAskedConfigs } from '../../node-api/needs/existing-topic.ts'
import { collectConfig, parseOffset, parseTopicChoice } from '../arguments.ts'
import { COMMAND_FEATURES } from '../features.ts'
import {
  changing,
  type RemoteOptions,
  type Result,
  remote,
  resultOf,
  runInCluster,
  runInView,
  runRemote,
} from '../remote.ts'
import { table } from '../table.ts'
import type { Terminal } from '../terminal.ts'
import { acceptLossesOf } from './accept-loss.ts'
import { deleteRecordsOf, expectedDeletion } from './delete-records.ts'
import { describeTopics } from './describe.ts'
import { showHotSpots } from './hot.ts'
import { addPartitionsUnlessHarmful } from './new-partitions.ts'

const IF_EXISTS = ['--if-exists', 'skip a topic that does not exist'] as const

interface CreateOptions extends RemoteOptions, NewTopic {
  readonly ifNotExists?: boolean
}

interface ExistsOptions extends RemoteOptions {
  readonly ifExists?: boolean
}

interface DeleteRecordsOptions extends RemoteOptions {
  readonly before?: number
  readonly all?: boolean
}

export function addTopicCommands(parent: Command, terminal: Terminal): void {
  const topic = parent.command('topic').description('Create, inspect, alter and delete topics.')
  remote(topic.command('list').description('List topics.')).action((options: RemoteOptions) =>
    runRemote(options, terminal, listTopics),
  )
  remote(topic.command('describe').description('Show the leader, replicas, ISR and offsets of each partition.'))
    .argument('[topics...]', 'the topics to describe (default: all)')
    .option(...IF_EXISTS)
    .action((names: string[], options: ExistsOptions) =>
      runRemote(options, terminal, async (client) => {
        const chosen = await chosenOf(client, names, options)
        return chosen.length === 0 && names.length > 0 ? { json: [], text: '' } : describeTopics(client, chosen)
      }),
    )
  remote(topic.command('hot').description('Show the partitions and keys that take most of the recent records.'))
    .argument('<topic>')
    .option('--minutes <count>', 'how far to look back', parseCount, 5)
    .action((name: string, options: RemoteOptions & { minutes: number }) =>
      runInView(options, terminal, (cluster) => showHotSpots(cluster, name, options.minutes)),
    )
  changing(topic.command('create').description('Create a topic.'))
    .argument('<topic>')
    .option('-p, --partitions <count>', "the number of partitions (default: the broker's num.partitions)", parseCount)
    .option(
      '-r, --replication-factor <count>',
      "replicas per partition (default: the controller's default.replication.factor, or one per broker up to 3)",
      parseCount,
    )
    .option('-c, --config <name=value>', 'a topic config; may be repeated', collectConfig)
    .option('--if-not-exists', 'succeed if the topic exists with at least these partitions and replicas')
    .action((name: string, options: CreateOptions) =>
      runRemote(options, terminal, (client) => create(client, name, options)),
    )
  changing(topic.command('alter').description('Add partitions to a topic, without keeping its keys in order.'))
    .argument('<topic>')
    .requiredOption('-p, --partitions <count>', 'the new total number of partitions', parseCount)
    .option('--force', 'do so although the topic has keys')
    .option(...IF_EXISTS)
    .action((name: string, options: ExistsOptions & { partitions: number; force?: boolean }) =>
      runRemote(options, terminal, async (client) => {
        const { partitions } = options
        if ((await chosenOf(client, [name], options)).length === 0) return skipped(name, 'does not exist')
        return resultOf(
          await addPartitionsUnlessHarmful(client, name, partitions, options),
          () => `altered ${name}: partitions ${partitions}`,
        )
      }),
    )
  for (const feature of COMMAND_FEATURES) feature.addTopicCommands?.(topic, terminal)
  const deleting = topic.command('delete-records').description('Permanently delete the oldest records of partitions.')
  changing(deleting)
    .argument('<topic[:partition,...]>', 'a topic, or some of its partitions', parseTopicChoice)
    .addOption(
      new Option('--before <offset>', 'delete the records before this offset').argParser(parseOffset).conflicts('all'),
    )
    .option('--all', 'delete all records up to the high watermark')
    .action((choice: TopicChoice, options: DeleteRecordsOptions) => {
      const before = options.all ? 'everything' : options.before
      if (before === undefined) return deleting.error("error: one of '--before <offset>' and '--all' must be given")
      return runInCluster(options, terminal, (cluster) =>
        options.dryRun ? expectedDeletion(cluster, choice, before) : deleteRecordsOf(terminal, cluster, choice, before),
      )
    })
  const accepting: Command = changing(
    topic.command('accept-loss').description('Give up records that a disk has lost, and that no replica has.'),
  )
    .argument('[topic[:partition,...]]', 'a topic, or some of its partitions', parseTopicChoice)
    .option('--all', 'do so in every topic')
    .option('--force', 'do so although a replica that is down or unverified may have them')
    .action(
      (choice: TopicChoice | undefined, options: RemoteOptions & AcceptLossOptions & { readonly all?: boolean }) => {
        if ((choice === undefined) !== (options.all === true))
          return accepting.error("error: either a topic or '--all' must be given")
        return runInCluster(options, terminal, (cluster) => acceptLossesOf(cluster, choice ?? null, options))
      },
    )
  changing(topic.command('delete').description('Delete topics and their records.'))
    .argument('<topics...>')
    .option(...IF_EXISTS)
    .action((names: string[], options: ExistsOptions) =>
      runRemote(options, terminal, async (client) =>
        resultOf(
          await deleteTopicsNamed(client, await chosenOf(client, names, options), options.dryRun),
          ({ deleted }) => deleted.map((name) => `deleted ${name}`).join('\n'),
        ),
      ),
    )
}

async function chosenOf(client: Client, names: string[], { ifExists }: ExistsOptions): Promise<string[]> {
  return ifExists ? existingTopics(client, names) : names
}

function skipped(topic: string, reason: string): Result {
  return { json: { topic, isSkipped: true }, text: `${topic} ${reason}` }
}

async function create(client: Client, name: string, options: CreateOptions): Promise<Result> {
  const outcome = await createTopic(client, name, options, options.dryRun)
  if (options.ifNotExists && outcome.errorCode === ErrorCode.TopicAlreadyExists)
    return fitExisting(client, name, options)
  return resultOf(outcome, ({ partitions, replicationFactor, topicId }) => {
    const id = options.dryRun ? '' : `, id ${topicId}`
    return `created ${name}: partitions ${partitions}, replication factor ${replicationFactor}${id}`
  })
}

async function fitExisting(client: Client, name: string, options: CreateOptions): Promise<Result> {
  const { errorCode, partitions } = (await topicsOf(client, [name]))[0]!
  throwIfError(errorCode)
  checkCount(name, 'partitions', partitions.length, options.partitions)
  for (const { replicaNodes } of partitions)
    checkCount(name, 'replicas', replicaNodes.length, options.replicationFactor)

  const warnings: string[] = []
  const access = accessAtBrokers((_, send) => send(client), options.dryRun)
  const notify = (text: string) => void warnings.push(text)
  const applied = await meetAskedConfigs({ access, audience: 'flag' }, name, options.config ?? [], notify)
  const added = applied.map((each) => `, and has got ${each.name}=${each.value}`).join('')
  return { ...skipped(name, `exists${added}`), warnings }
}

async function listTopics(client: Client): Promise<Result> {
  const topics = (await topicsOf(client, null)).map(({ name, topicId, partitions, isInternal }) => ({
    topic: name ?? '',
    partitions: partitions.length,
    replicationFactor: partitions[0]?.replicaNodes.length ?? 0,
    topicId,
    isInternal,
  }))
  return {
    json: topics,
    text: table(
      ['TOPIC', 'PARTITIONS', 'REPLICATION FACTOR', 'ID'],
      topics.map(({ topic, partitions, replicationFactor, topicId }) => [
        topic,
        partitions,
        replicationFactor,
        topicId,
      ]),
    ),
  }
}

function parseCount(text: string): number {
  const count = Number(text)
  if (!/^\d+$/.test(text) || count < 1 || count > 2 ** 31 - 1) throw new InvalidArgumentError('It is not a count.')
  return count
}
