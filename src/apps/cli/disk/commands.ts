// `millrace disk`: shows a broker's log directories, and moves replicas between them.
import type { Command } from 'commander'
import { DESCRIBE_RELOCATIONS } from '../../../base/model/private-calls.ts'
import { alterLogDirs, logDirsOf, nameOf } from '../../../client/admin/disks.ts'
import { errorLines } from '../../../client/admin/errors.ts'
import { callBroker } from '../../../client/admin/private-calls.ts'
import type { Client } from '../../../client/client.ts'
import { NO_TIMEOUT } from '../../../client/routing/brokers.ts'
import { integerParser } from '../arguments.ts'
import { megabytes } from '../cluster/balance.ts'
import { changing, type RemoteOptions, type Result, remote, runRemote, usingCluster } from '../remote.ts'
import { shownText, table } from '../table.ts'
import { InputError, type Terminal } from '../terminal.ts'
import { emptyDirectory } from './empty.ts'
import { type Broker, directoryAt, moveAll, reportOf, whenEnded } from './moves.ts'

interface DiskOptions extends RemoteOptions {
  readonly broker?: number
}

const parseIndex = integerParser(0, 2 ** 31 - 1)

export function addDiskCommands(parent: Command, terminal: Terminal): void {
  const disk = parent.command('disk').description("Show a broker's log directories, and move replicas between them.")
  const run = (options: DiskOptions, action: (broker: Broker) => Promise<Result>) =>
    runRemote(options, terminal, (client) => atBroker(client, options.broker, action))
  ofBroker(remote(disk.command('list')))
    .description('Show the log directories, and the moves between them.')
    .action((options: DiskOptions) => run(options, list))
  ofBroker(remote(disk.command('move')))
    .description('Move a replica to another log directory of its broker, and wait for it.')
    .argument('<topic>')
    .argument('<partition>', 'its index', parseIndex)
    .argument('<directory>', 'a path of log.dirs')
    .action((topic: string, partition: number, path: string, options: DiskOptions) =>
      run(options, async (broker) => {
        const to = directoryAt(await logDirsOf(broker.client), path).path
        const errors = await moveAll(broker, [{ topic, partition, to, bytes: 0 }], terminal)
        const text = errors.length === 0 ? `${topic}-${partition} is in ${to}` : ''
        return { json: { broker: broker.id, topic, partition, to, isMoved: errors.length === 0 }, text, errors }
      }),
    )
  ofBroker(changing(disk.command('empty')))
    .description('Cordon a log directory, move all its replicas to the others of its broker, and wait for them.')
    .argument('<directory>', 'a path of log.dirs')
    .option('--no-cordon', 'let the directory go on taking new partitions')
    .action((path: string, options: DiskOptions & { cordon: boolean }) =>
      run(options, (broker) => emptyDirectory(broker, path, options, terminal)),
    )
  ofBroker(remote(disk.command('cancel')))
    .description("Cancel all moves between a broker's log directories.")
    .action((options: DiskOptions) => run(options, (broker) => cancel(broker, terminal)))
}

function ofBroker(command: Command): Command {
  return command.option('-n, --broker <id>', 'the broker, unless there is only one', parseIndex)
}

/** No other broker lists one that is fenced, so that is reached only as the bootstrap server. */
async function atBroker(
  client: Client,
  wanted: number | undefined,
  action: (broker: Broker) => Promise<Result>,
): Promise<Result> {
  return usingCluster(client, NO_TIMEOUT, async (cluster) => {
    const { brokerIds } = cluster
    const ownId = (await callBroker(client, DESCRIBE_RELOCATIONS, {}))?.nodeId
    const isAlone = brokerIds.every((each) => each === (ownId ?? brokerIds[0]))
    const id = wanted ?? (isAlone ? (ownId ?? brokerIds[0]) : undefined)
    if (id === undefined) throw new InputError('the cluster has several brokers: name one with --broker')
    if (id === ownId) return action({ id, client })
    if (brokerIds.includes(id)) return cluster.call(id, (broker) => action({ id, client: broker }))
    throw new InputError(`broker ${id} is not running, or is fenced. If it runs, give its address with --bootstrap`)
  })
}

async function list(broker: Broker): Promise<Result> {
  const { relocations: moves, count, failures, warnings } = await reportOf(broker)
  const directories = (await logDirsOf(broker.client)).map(({ replicas, futures, ...directory }) => ({
    ...directory,
    replicaCount: replicas.length,
    sizeBytes: replicas.reduce((sum, { bytes }) => sum + bytes, 0),
  }))
  const rows = directories.map(({ path, isOffline, isCordoned, replicaCount, sizeBytes, usableBytes }) => [
    path,
    isOffline ? 'offline' : isCordoned ? 'cordoned' : 'online',
    ...(isOffline ? ['', '', ''] : [replicaCount, megabytes(sizeBytes), megabytes(usableBytes)]),
  ])
  const moveRows = moves.map(({ topic, partition, to, copiedBytes, state, reason }) => {
    return [topic, partition, to, megabytes(copiedBytes), reason === null ? state : `${state}: ${reason}`]
  })
  const parts = [
    table(['DIRECTORY', 'STATE', 'REPLICAS', 'MB', 'FREE MB'], rows),
    moves.length === 0 ? '' : table(['TOPIC', 'PARTITION', 'TO', 'COPIED MB', 'STATE'], moveRows),
    count > moves.length ? `and ${count - moves.length} more` : '',
  ]
  const failed = failures.map((each) => `${nameOf(each)} has not moved to ${each.to}: ${each.reason}`)
  return {
    json: { broker: broker.id, directories, moves, moveCount: count, failures, warnings },
    text: parts.filter((part) => part !== '').join('\n\n'),
    warnings: [...warnings, ...failed].map(shownText),
  }
}

/** A move that is in its switch ends only after it, and may have to be undone. So the command waits. */
async function cancel(broker: Broker, terminal: Terminal): Promise<Result> {
  await reportOf(broker)
  const directories = await logDirsOf(broker.client)
  const moving = new Set(directories.flatMap(({ futures }) => futures.map(nameOf)))
  const stays = directories.flatMap(({ path, replicas }) =>
    replicas.filter((each) => moving.has(nameOf(each))).map(({ topic, partition }) => ({ topic, partition, to: path })),
  )
  const codes = await alterLogDirs(broker.client, stays)
  const accepted = stays.filter((_, i) => codes[i] === 0).map((each) => ({ ...each, bytes: 0 }))
  const failed = await whenEnded(broker, accepted, terminal, 'has not moved back')
  const cancelled = accepted.filter((each) => !failed.has(each)).map(({ topic, partition }) => ({ topic, partition }))
  return {
    json: { broker: broker.id, cancelled },
    text: `${cancelled.length} moves are cancelled`,
    errors: [...stays.flatMap((each, i) => errorLines(nameOf(each), codes[i]!, null)), ...failed.values()],
  }
}
