// A transaction is reported as hanging only if that is certain, because an operator then aborts it.
import { expect, test } from 'vitest'
import { Cluster } from '../../../src/client/admin/cluster.ts'
import { fencingEpochOf, openTransactionsIn } from '../../../src/client/admin/open-transactions.ts'

const AT = { topic: 'orders', partition: 0 }

/** A coordinator's epoch equals its id here. */
function viewsOf(coordinators: number[]) {
  const topicsOf = (id: number) => [
    { name: '__transaction_state', partitions: [{ partitionIndex: 0, leaderId: id, leaderEpoch: id }] },
  ]
  return new Map(coordinators.map((id, i) => [i + 1, topicsOf(id)]))
}

/**
 * No coordinator knows any transaction. The partition reports these start offsets in turn, where -1 means that none is
 * open. Brokers 1 and 2 name these coordinators.
 */
function clusterWith(startOffsets: number[], gaps: string[] = [], coordinators = [1, 1]): Cluster {
  const producers = async () => [
    { ...AT, errorCode: 0, producers: [{ producerId: 7, currentTxnStartOffset: startOffsets.shift() }] },
  ]
  const leaderViews = async () => viewsOf(coordinators)
  return { producers, leaderViews, eachCoordinator: async () => gaps } as unknown as Cluster
}

test('a transaction hangs if it is still open after no coordinator has known it', async () => {
  expect((await openTransactionsIn(clusterWith([3, 3, 3, 3]), [AT])).open).toMatchObject([
    { startOffset: 3, owner: null },
  ])
})

test.each([-1, 9])(
  'a transaction that has ended meanwhile does not hang: the partition then reports %i',
  async (next) => {
    expect((await openTransactionsIn(clusterWith([3, next]), [AT])).open).toEqual([])
  },
)

test('while a coordinator is missing, the check fails instead of guessing', async () => {
  const gap = '1 partitions of __transaction_state have no leader'
  await expect(openTransactionsIn(clusterWith([3, 3], [gap]), [AT])).rejects.toThrow(gap)
})

test('while each broker takes the other for the coordinator, the check fails instead of guessing', async () => {
  await expect(openTransactionsIn(clusterWith([3, 3, 3, 3], [], [2, 1]), [AT])).rejects.toThrow('is changing')
})

test('a marker is not called fenced because one broker has an old epoch, or because none is known', async () => {
  const cluster = { leaderViews: async () => viewsOf([1, 2, 1]) }
  const epochs = await Cluster.prototype.leaderEpochsOf.call(cluster as unknown as Cluster, '__transaction_state')
  const open = (coordinatorEpoch: number) => ({ producer: { producerEpoch: 0, coordinatorEpoch } }) as never
  const owner = { transactionalId: 'till', transactionState: 'PrepareCommit', producerEpoch: 0 } as never
  expect(fencingEpochOf(open(2), owner, epochs)).toBe(null)
  expect(fencingEpochOf(open(2), owner, new Map())).toBe(null)
  expect(fencingEpochOf(open(3), owner, epochs)).toBe('coordinator epoch 3')
})
