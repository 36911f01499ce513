// One history of groups, transactions and a queue is played on a broker with one shard, and on one whose shards begin,
// trade partitions and end between any two of its steps. The clients must get the same answers.
import { fileURLToPath } from 'node:url'
import { expect, onTestFinished, test } from 'vitest'
import { AcknowledgeType } from '../../src/base/model/acknowledge-type.ts'
import { ErrorCode } from '../../src/base/model/error-codes.ts'
import { errorsOf, newQueue, rangesOf, WAIT } from '../groups/share-fetch/queues.ts'
import { Client, createTopic } from '../kit/client.ts'
import { removeDirectory, temporaryDirectory } from '../kit/directories.ts'
import { commit, committed, findCoordinators, heartbeat, join, leave, sync } from '../kit/group-client.ts'
import { NodeProcess } from '../kit/node-process.ts'
import { acknowledged, type ShareSession } from '../kit/share-client.ts'
import { endTransaction, initProducer, readCommitted, write } from '../kit/transaction-client.ts'
import { until } from '../kit/until.ts'

const script = fileURLToPath(new URL('./restless-broker.mjs', import.meta.url))
const NAMES = ['billing', 'mailing', 'shipping', 'search']
const PARTITIONS = [0, 1, 2, 3]
const { Accept, Release } = AcknowledgeType

interface Stage {
  readonly port: number
  /** Resolves when partitions have gone to another shard and come back, if the broker can have another. */
  change(): Promise<unknown>
}

async function stageWith(shards: number): Promise<Stage> {
  const directory = temporaryDirectory('restless')
  const settings = [
    `millrace.shards=${shards}`,
    'millrace.journal.bytes=16777216',
    'group.initial.rebalance.delay.ms=0',
  ]
  const command = [process.execPath, script, `${directory}/data`, ...settings]
  const broker = new NodeProcess(command, { stderrPath: `${directory}/log` })
  onTestFinished(() => broker.kill().then(() => removeDirectory(directory)))
  const port = Number((await broker.waitForOutput(/port (\d+)/))[1])
  const change = async () => {
    const from = broker.log.length
    if (shards > 1) await until(() => /the load is spread.*the load is gathered/s.test(broker.log.slice(from)), 60_000)
  }
  await createTopic(await Client.connect(port), 'ledger', NAMES.length * PARTITIONS.length)
  return { port, change }
}

/** A member joins, and later leaves. The other one learns of each rebalance only after a change of shards. */
async function rebalances({ port, change }: Stage, group: string): Promise<unknown[]> {
  const first = await Client.connect(port)
  const second = await Client.connect(port)
  await until(async () => (await findCoordinators(first, [group])).coordinators[0]!.errorCode === ErrorCode.None)
  await until(async () => (await commit(first, group, 'ledger', { 0: 7 }))[0] === ErrorCode.None)
  const alone = await join(first, group)
  const answers: unknown[] = [await sync(first, group, alone, { [alone.memberId]: 'all' })]

  const joining = join(second, group)
  await until(async () => (await heartbeat(first, group, alone)) === ErrorCode.RebalanceInProgress)
  await change()
  const leader = await join(first, group, alone.memberId)
  const follower = await joining
  const syncing = sync(second, group, follower)
  await change()
  answers.push(leader.generationId, leader.members.length)
  answers.push(
    await sync(first, group, leader, { [leader.memberId]: 'even', [follower.memberId]: 'odd' }),
    await syncing,
  )

  answers.push(await leave(second, group, follower.memberId))
  await change()
  answers.push(await heartbeat(first, group, leader))
  const last = await join(first, group, leader.memberId)
  return [...answers, last.generationId, last.members.length, (await committed(first, group, 'ledger', [0])).offsets]
}

/** One transaction is committed, one is aborted, and one is fenced. Each is open during a change of shards. */
async function transactions({ port, change }: Stage, id: string): Promise<unknown[]> {
  const client = await Client.connect(port)
  const own = PARTITIONS.map((partition) => partition * NAMES.length + NAMES.indexOf(id))
  const entries = (value: string) => own.map((partition) => [partition, value] as const)
  const read = () => Promise.all(own.map((partition) => readCommitted(client, 'ledger', partition)))
  const answers: unknown[] = []
  let producer = await initProducer(client, id)
  for (const value of ['committed', 'aborted']) {
    answers.push(await write(client, producer, 'ledger', entries(value)))
    await change()
    answers.push(await write(client, producer, 'ledger', entries(value)), await read())
    const ended = await endTransaction(client, producer, value === 'committed')
    answers.push(ended.errorCode, ended.producerEpoch)
    producer = { ...producer, ...ended }
    await until(async () => (await read()).every((values) => values.length > 0))
  }

  answers.push(await write(client, producer, 'ledger', entries('fenced')))
  const successor = await initProducer(client, id)
  await change()
  answers.push(await write(client, producer, 'ledger', entries('late'), 1))
  answers.push(await write(client, successor, 'ledger', entries('last')))
  answers.push((await endTransaction(client, successor, true)).errorCode)
  await until(async () => (await read()).every((values) => values.includes('last')))
  return [...answers, await read()]
}

/** A worker keeps its jobs through a change of shards, and the one that it releases comes again after another. */
async function jobs({ port, change }: Stage): Promise<unknown[]> {
  const { member, partitions, produce } = await newQueue({ port }, { partitions: PARTITIONS.length })
  const first = await member('first')
  const second = await member('second')
  const takeAll = async (session: ShareSession) => {
    const ranges: string[] = []
    // A fetch that meets a move may end early.
    while (ranges.length < partitions.length) ranges.push(...rangesOf(await session.fetch(partitions, WAIT)))
    return ranges
  }
  const settle = async (session: ShareSession, from: number, to: number, ...types: number[]) =>
    errorsOf(await session.acknowledge(partitions.map((each) => acknowledged(each, from, to, ...types))))

  for (const partition of PARTITIONS) await produce(2, partition)
  const answers: unknown[] = [await takeAll(first)]
  await change()
  answers.push(rangesOf(await second.fetch(partitions, { maxWaitMs: 0 })), await settle(second, 0, 0, Accept))
  answers.push(await settle(first, 0, 1, Accept, Release))
  await change()
  return [...answers, await takeAll(second), await settle(second, 1, 1, Accept)]
}

async function play(shards: number) {
  const stage = await stageWith(shards)
  const [groups, producers, queue] = await Promise.all([
    Promise.all(NAMES.map((name) => rebalances(stage, name))),
    Promise.all(NAMES.map((name) => transactions(stage, name))),
    jobs(stage),
  ])
  return { groups, producers, queue }
}

test('clients get the same answers from restless shards as from one', async () => {
  const calm = await play(1)
  expect(calm.groups[0]!.slice(-4)).toEqual([ErrorCode.RebalanceInProgress, 3, 1, { 0: 7 }])
  expect(calm.producers[0]!.at(-1)).toEqual(PARTITIONS.map(() => ['committed', 'last']))
  expect(calm.queue.at(-2)).toEqual(PARTITIONS.map(() => '1-1x2'))
  expect(await play(3)).toEqual(calm)
})
