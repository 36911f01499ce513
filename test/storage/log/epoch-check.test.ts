// Which batches count as having a wrong leader epoch. Each batch has one offset, and epoch 2 begins at offset 3.
import { expect, test } from 'vitest'
import { LeaderEpochs } from '../../../src/cluster/replication/leader-epochs.ts'
import { EpochCheck } from '../../../src/storage/log/segment/epoch-check.ts'

test.each([
  ['none of an intact log', [0, 0, 0, 2, 2, 2], []],
  ['one among its neighbours', [0, 8, 0, 2, 2, 2], [1]],
  ['the first of an epoch that names the one before', [0, 0, 0, 0, 2, 2], [3]],
  ['the last of an epoch that names the next', [0, 0, 2, 2, 2, 2], [2]],
  ['none of an epoch that the cache lacks', [0, 1, 1, 2, 2, 2], []],
])('%s', (_, epochs, wrong) => {
  const check = new EpochCheck(LeaderEpochs.decode('0\n2\n0 0\n2 3\n'))
  for (const [offset, epoch] of epochs.entries()) check.onBatch(offset, offset, epoch)
  expect([...check.end()]).toEqual(wrong)
})
