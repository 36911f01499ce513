// `millrace transaction`: lists and describes transactions, and aborts those that block read_committed consumers.
import { type Command, Option } from 'commander'
import { OPEN_TRANSACTION_STATES } from '../../../base/model/protocol-values.ts'
import { type Cluster, chosenPartitions } from '../../../client/admin/cluster.ts'
import { mayDescribeAllTransactions } from '../../../client/admin/hidden.ts'
import { listedTransactions, openTransactionsIn } from '../../../client/admin/open-transactions.ts'
import type { TopicChoice } from '../../../client/partitions.ts'
import { parseOffset, parseTopicChoice } from '../arguments.ts'
import { type RemoteOptions, type Result, remote, runInCluster } from '../remote.ts'
import { NONE, table } from '../table.ts'
import type { Terminal } from '../terminal.ts'
import { abortPartition, abortTransactions } from './abort.ts'
import { describeTransactionsOf } from './describe.ts'

interface ListOptions extends RemoteOptions {
  readonly all?: boolean
  readonly topic?: readonly TopicChoice[]
}

interface AbortOptions extends RemoteOptions {
  readonly topic?: TopicChoice
  readonly startOffset?: number
}

export function addTransactionCommands(parent: Command, terminal: Terminal): void {
  const transaction = parent.command('transaction').description('List, describe and abort transactions.')
  remote(
    transaction
      .command('list')
      .description('List transactions that are open, or whose markers are still being written.'),
  )
    .option('-a, --all', 'list every transactional id')
    .addOption(
      new Option(
        '-t, --topic <topic[:partition,...]>',
        'list the open and hanging transactions of these partitions instead; may be repeated',
      )
        .argParser((text, earlier: readonly TopicChoice[] = []) => [...earlier, parseTopicChoice(text)])
        .conflicts('all'),
    )
    .action((options: ListOptions) =>
      runInCluster(options, terminal, (cluster) =>
        options.topic === undefined ? listIds(cluster, options) : listPartitions(cluster, options.topic),
      ),
    )
  remote(
    transaction
      .command('describe')
      .description('Show the state of transactions, and the partitions that still lack their marker.'),
  )
    .argument('<transactional-ids...>')
    .action((ids: string[], options: RemoteOptions) =>
      runInCluster(options, terminal, (cluster) => describeTransactionsOf(cluster, ids)),
    )
  const abort: Command = remote(
    transaction
      .command('abort')
      .description(
        'Abort transactions and fence their producers. If a commit was already decided, it is completed instead.',
      ),
  )
    .argument('[transactional-ids...]')
    .option('-t, --topic <topic:partition>', 'abort a hanging transaction in this partition', parseTopicChoice)
    .option('--start-offset <offset>', 'the first offset of the hanging transaction', parseOffset)
    .action((ids: string[], { topic, startOffset, ...options }: AbortOptions) => {
      const partition =
        topic?.partitions?.length === 1 ? { topic: topic.topic, partition: topic.partitions[0]! } : undefined
      const isPartition = partition !== undefined && startOffset !== undefined && ids.length === 0
      const isIds = topic === undefined && startOffset === undefined && ids.length > 0
      if (!isPartition && !isIds) {
        abort.error("error: give transactional ids, or '--topic <topic:partition>' with '--start-offset <offset>'")
      }
      return runInCluster(options, terminal, (cluster) =>
        isPartition ? abortPartition(cluster, partition, startOffset) : abortTransactions(cluster, ids),
      )
    })
}

async function listIds(cluster: Cluster, { all = false }: ListOptions): Promise<Result> {
  const { listed: found, gaps } = await listedTransactions(cluster, all ? {} : { states: OPEN_TRANSACTION_STATES })
  found.sort((a, b) => (a.transactionalId < b.transactionalId ? -1 : 1))
  return {
    json: found.map(({ transactionalId, transactionState: state, producerId, coordinatorId: coordinator }) => ({
      transactionalId,
      state,
      producerId,
      coordinator,
    })),
    text: table(
      ['TRANSACTIONAL ID', 'STATE', 'PRODUCER ID', 'COORDINATOR'],
      found.map(({ transactionalId, transactionState, producerId, coordinatorId }) => [
        transactionalId,
        transactionState,
        producerId,
        coordinatorId,
      ]),
    ),
    errors: gaps.map((gap) => `transactions may be missing: ${gap}`),
  }
}

async function listPartitions(cluster: Cluster, choices: readonly TopicChoice[]): Promise<Result> {
  const { partitions, errors } = await chosenPartitions(cluster, choices)
  const found = await openTransactionsIn(cluster, partitions)
  const isAnyUnowned = found.open.some(({ owner }) => owner === null)
  const unownedState = isAnyUnowned && (await mayDescribeAllTransactions(cluster.client)) ? 'Hanging' : 'Unknown'
  const rows = found.open.map(({ owner, producer, lastRecordMs, ...place }) => ({
    ...place,
    producerId: producer.producerId,
    producerEpoch: producer.producerEpoch,
    lastRecord: new Date(lastRecordMs).toISOString(),
    transactionalId: owner?.transactionalId ?? null,
    state: owner?.transactionState ?? unownedState,
  }))
  return {
    json: rows,
    text: table(
      ['TOPIC', 'PARTITION', 'START OFFSET', 'LAST RECORD', 'PRODUCER ID', 'EPOCH', 'TRANSACTIONAL ID', 'STATE'],
      rows.map((row) => [
        row.topic,
        row.partition,
        row.startOffset,
        row.lastRecord,
        row.producerId,
        row.producerEpoch,
        row.transactionalId ?? NONE,
        row.state,
      ]),
    ),
    errors: [...errors, ...found.errors],
  }
}
