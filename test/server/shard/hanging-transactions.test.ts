// Partitions with open transactions that the coordinators do or do not know.
import { expect, test } from 'vitest'
import type { Log } from '../../../src/base/observe/log.ts'
import { metadataApi } from '../../../src/base/wire/generated/03-metadata.ts'
import type { TransactionState } from '../../../src/base/wire/generated/65-describe-transactions.ts'
import type { MetadataImage } from '../../../src/cluster/metadata/image.ts'
import { HangingTransactions } from '../../../src/server/shard/transactions/hanging-transactions.ts'
import { TransactionOwners } from '../../../src/server/shard/transactions/transaction-owners.ts'
import type { PartitionLog } from '../../../src/storage/log/partition-log.ts'
import type { TransactionalProducer } from '../../../src/storage/log/producers/transactions.ts'

const SECOND_MS = 1000

function stage({ leader = 1 } = {}) {
  const open: Partial<TransactionalProducer>[] = []
  const logs = [
    {
      identity: { topic: 'orders', partition: 0, topicId: 'id' },
      config: { isCopy: false },
      policies: [],
      transactions: { open },
    },
  ]
  const world = { owners: [] as Partial<TransactionState>[] | null, lines: [] as string[], nowMs: 0 }
  const held = new HangingTransactions({
    nodeId: 1,
    image: { topics: { byId: () => ({ partitions: [{ leader }] }) } } as unknown as MetadataImage,
    logs: () => logs as unknown as PartitionLog[],
    owners: { of: async () => world.owners as TransactionState[] | null },
    log: { warn: (_: object, line: string) => world.lines.push(line) } as unknown as Log,
  })
  /** Lets time pass, and returns what the metrics show. */
  const after = async (seconds: number) => {
    for (const endMs = world.nowMs + seconds * SECOND_MS; world.nowMs < endMs;) {
      world.nowMs += SECOND_MS
      held.run(world.nowMs)
      await new Promise(setImmediate)
    }
    return held.partitions(world.nowMs, 10).map(({ startOffset, state, ms }) => `${startOffset} ${state} ${ms / 1000}`)
  }
  return { world, open, after, held }
}

const ofProducer = (producerId: number, firstOffset: number) => ({ producerId, epoch: 0, firstOffset })
const ownerOf = (producerId: number, partitions = [0]) => ({
  producerId,
  transactionalId: 'till',
  transactionState: 'Ongoing',
  topics: [{ topic: 'orders', partitions }],
})

test('a transaction that its coordinator knows is reported after half a minute, and is not logged', async () => {
  const { world, open, after } = stage()
  world.owners = [ownerOf(7), ownerOf(8)]
  open.push(ofProducer(7, 3), ofProducer(8, 5))
  expect(await after(20)).toEqual([])
  expect(await after(21)).toEqual(['3 Ongoing 40'])
  // The oldest transaction ends, so consumers have made progress.
  open.shift()
  expect(await after(20)).toEqual([])
  expect(world.lines).toEqual([])
})

test('a hanging transaction is logged once, with the command that aborts it', async () => {
  const { world, open, after } = stage()
  // The producer's current transaction is in another partition.
  world.owners = [ownerOf(7, [1])]
  open.push(ofProducer(7, 3))
  expect(await after(2)).toEqual(['3 Hanging 1'])
  expect(await after(59)).toEqual(['3 Hanging 60'])
  expect(world.lines).toEqual([
    'read_committed consumers wait for a transaction that no coordinator will end. This aborts it: ' +
      'millrace transaction abort --topic orders:0 --start-offset 3',
  ])
  open.shift()
  expect(await after(10)).toEqual([])
})

test('the state is Unknown while a broker does not respond, and nothing is logged', async () => {
  const { world, open, after } = stage()
  world.owners = null
  open.push(ofProducer(7, 3))
  expect(await after(41)).toEqual(['3 Unknown 40'])
  expect(world.lines).toEqual([])
})

test('only the leader reports', async () => {
  const { open, after } = stage({ leader: 2 })
  open.push(ofProducer(7, 3))
  expect(await after(60)).toEqual([])
})

test('a shard sets a deadline only while a transaction is open', async () => {
  const { open, after, held } = stage()
  await after(10)
  expect(held.nextDeadlineMs()).toBe(Number.POSITIVE_INFINITY)
  open.push(ofProducer(7, 3))
  await after(10)
  expect(held.nextDeadlineMs()).toBeLessThan(Number.POSITIVE_INFINITY)
  open.shift()
  await after(10)
  expect(held.nextDeadlineMs()).toBe(Number.POSITIVE_INFINITY)
})

const ON_ONE = { leaderId: 1, leaderEpoch: 4 }
const ON_TWO = { leaderId: 2, leaderEpoch: 5 }

// By its own metadata, broker 1 leads the partition, and broker 2 coordinates. Broker 2 gives its view twice.
test.each([
  ['is evidence if all agree on the leaders', [ON_TWO, ON_TWO], ON_ONE, []],
  ['is none while the coordinator does not know of its election', [ON_ONE, ON_ONE], ON_ONE, null],
  ['is none if the coordinator has learnt of it only since', [ON_ONE, ON_TWO], ON_ONE, null],
  ['is none if the partition has another leader by now', [ON_TWO, ON_TWO], ON_TWO, null],
])('that no broker lists a transaction %s', async (_, coordinators, leader, owners) => {
  const views = coordinators.map((coordinator) => [
    { name: '__transaction_state', partitions: [{ partitionIndex: 0, ...coordinator }] },
    { name: 'orders', partitions: [{ partitionIndex: 0, ...leader }] },
  ])
  const partitionsOf = (name: string) => [
    name === 'orders' ? { leader: 1, leaderEpoch: 4 } : { leader: 2, leaderEpoch: 5 },
  ]
  const image = {
    topics: {
      partitionCountOf: () => 1,
      internalPartitions: partitionsOf,
      byName: (name: string) => ({ partitions: partitionsOf(name) }),
    },
    brokers: { all: () => [{ id: 1 }, { id: 2 }], isAlive: () => true },
  }
  const send = async (_broker: number, { key }: { key: number }) =>
    key === metadataApi.key ? { topics: views.shift() } : { errorCode: 0, transactionStates: [] }
  const lookup = new TransactionOwners({ nodeId: 1, image, brokerRequests: { send } } as never)
  expect(await lookup.of([{ topic: 'orders', partition: 0, producerId: 7 }])).toEqual(owners)
})
