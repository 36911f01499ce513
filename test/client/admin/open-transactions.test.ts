// A transaction is called hanging only if that is certain: an operator aborts it on that word.
import { expect, test } from 'vitest'
import type { Cluster } from '../../../src/client/admin/cluster.ts'
import { openTransactionsIn } from '../../../src/client/admin/open-transactions.ts'

const AT = { topic: 'orders', partition: 0 }

/** No coordinator knows a transaction. The partition says in turn that one begins at these offsets; -1 is none. */
function clusterWith(startOffsets: number[], gaps: string[] = []): Cluster {
  const producers = async () => [
    { ...AT, errorCode: 0, producers: [{ producerId: 7, currentTxnStartOffset: startOffsets.shift() }] },
  ]
  return { producers, eachCoordinator: async () => gaps } as unknown as Cluster
}

test('a transaction hangs if it is still open after no coordinator has known it', async () => {
  expect((await openTransactionsIn(clusterWith([3, 3]), [AT])).open).toMatchObject([{ startOffset: 3, owner: null }])
})

test.each([-1, 9])('one that has ended meanwhile does not hang: the partition then says %i', async (next) => {
  expect((await openTransactionsIn(clusterWith([3, next]), [AT])).open).toEqual([])
})

test('while a coordinator is missing, nobody knows', async () => {
  const gap = '1 partitions of __transaction_state have no leader'
  await expect(openTransactionsIn(clusterWith([3, 3], [gap]), [AT])).rejects.toThrow(gap)
})
