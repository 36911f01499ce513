// `millrace topic`: lists, describes, creates, alters and deletes topics, and deletes their records.
import { type Command, InvalidArgumentError, Option } from 'commander'
import { errorLines } from '../../client/admin/errors.ts'
import type { TopicChoice } from '../../client/admin/partitions.ts'
import { createTopic, deleteTopicsNamed, type NewTopic, TIMEOUT_MS, topicsOf } from '../../client/admin/topics.ts'
import { createPartitions } from '../../client/apis.ts'
import type { Client } from '../../client/client.ts'
import { collectConfig, parseOffset, parseTopicChoice } from '../arguments.ts'
import { type RemoteOptions, type Result, remote, resultOf, runInCluster, runInView, runRemote } from '../remote.ts'
import { table } from '../table.ts'
import type { Terminal } from '../terminal.ts'
import { deleteRecordsOf } from './delete-records.ts'
import { describeTopics } from './describe.ts'
import { showHotSpots } from './hot.ts'

type CreateOptions = RemoteOptions & NewTopic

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
    .action((names: string[], options: RemoteOptions) =>
      runRemote(options, terminal, (client) => describeTopics(client, names)),
    )
  remote(topic.command('hot').description('Show the partitions and keys that take most of the recent records.'))
    .argument('<topic>')
    .option('--minutes <count>', 'how far to look back', parseCount, 5)
    .action((name: string, options: RemoteOptions & { minutes: number }) =>
      runInView(options, terminal, (cluster) => showHotSpots(cluster, name, options.minutes)),
    )
  remote(topic.command('create').description('Create a topic.'))
    .argument('<topic>')
    .option('-p, --partitions <count>', "the number of partitions (default: the broker's num.partitions)", parseCount)
    .option(
      '-r, --replication-factor <count>',
      "replicas per partition (default: the broker's default.replication.factor)",
      parseCount,
    )
    .option('-c, --config <name=value>', 'a topic config; may be repeated', collectConfig)
    .action((name: string, options: CreateOptions) =>
      runRemote(options, terminal, async (client) =>
        resultOf(
          await createTopic(client, name, options),
          ({ partitions, replicationFactor, topicId }) =>
            `created ${name}: partitions ${partitions}, replication factor ${replicationFactor}, id ${topicId}`,
        ),
      ),
    )
  remote(topic.command('alter').description('Add partitions to a topic.'))
    .argument('<topic>')
    .requiredOption('-p, --partitions <count>', 'the new total number of partitions', parseCount)
    .action((name: string, options: RemoteOptions & { partitions: number }) =>
      runRemote(options, terminal, (client) => alterTopic(client, name, options.partitions)),
    )
  const deleting = topic.command('delete-records').description('Permanently delete the oldest records of partitions.')
  remote(deleting)
    .argument('<topic[:partition,...]>', 'a topic, or some of its partitions', parseTopicChoice)
    .addOption(
      new Option('--before <offset>', 'delete the records before this offset').argParser(parseOffset).conflicts('all'),
    )
    .option('--all', 'delete all records up to the high watermark')
    .action((choice: TopicChoice, options: DeleteRecordsOptions) => {
      const before = options.all ? 'everything' : options.before
      if (before === undefined) return deleting.error("error: one of '--before <offset>' and '--all' must be given")
      return runInCluster(options, terminal, (cluster) => deleteRecordsOf(terminal, cluster, choice, before))
    })
  remote(topic.command('delete').description('Delete topics and their records.'))
    .argument('<topics...>')
    .action((names: string[], options: RemoteOptions) =>
      runRemote(options, terminal, async (client) =>
        resultOf(await deleteTopicsNamed(client, names), ({ deleted }) =>
          deleted.map((name) => `deleted ${name}`).join('\n'),
        ),
      ),
    )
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

async function alterTopic(client: Client, name: string, count: number): Promise<Result> {
  const { results } = await client.request(createPartitions, {
    topics: [{ name, count, assignments: null }],
    timeoutMs: TIMEOUT_MS,
    validateOnly: false,
  })
  const { errorCode, errorMessage } = results[0]!
  if (errorCode !== 0) return { json: null, text: '', errors: errorLines(name, errorCode, errorMessage) }
  return { json: { topic: name, partitions: count }, text: `altered ${name}: partitions ${count}` }
}

function parseCount(text: string): number {
  const count = Number(text)
  if (!/^\d+$/.test(text) || count < 1 || count > 2 ** 31 - 1) throw new InvalidArgumentError('It is not a count.')
  return count
}
