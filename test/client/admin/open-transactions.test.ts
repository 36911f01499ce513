// A transaction is reported as hanging only if that is certain, because an operator then aborts it.
import { expect, test } from 'vitest'
import type { Cluster } from '../../../src/client/admin/cluster.ts'
import { openTransactionsIn } from '../../../src/client/admin/open-transactions.ts'

const AT = { topic: 'orders', partition: 0 }

/**
 * No coordinator knows any transaction. The partition reports these start offsets in turn, where -1 means that none is
 * open.
 */
function clusterWith(startOffsets: number[], gaps: string[] = []): Cluster {
  const producers = async () => [
    { ...AT, errorCode: 0, producers: [{ producerId: 7, currentTxnStartOffset: startOffsets.shift() }] },
  ]
  return { producers, eachCoordinator: async () => gaps } as unknown as Cluster
}

test('a transaction hangs if it is still open after no coordinator has known it', async () => {
  expect((await openTransactionsIn(clusterWith([3, 3]), [AT])).open).toMatchObject([{ startOffset: 3, owner: null }])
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
