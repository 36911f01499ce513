import { expect, test } from 'vitest'
import { LeaderEpochs } from '../../../src/cluster/replication/leader-epochs.ts'

const linesOf = (epochs: LeaderEpochs): string[] => epochs.encode().trim().split('\n').slice(2)

test.each([
  [0, ['0 0', '1 50', '4 80']],
  [10, ['0 10', '1 50', '4 80']],
  [50, ['1 50', '4 80']],
  [60, ['1 60', '4 80']],
  [80, ['4 80']],
  [1000, ['4 1000']],
])('epochs that ended at or before offset %i are gone', (offset, left) => {
  const epochs = LeaderEpochs.of([
    [0, 0],
    [1, 50],
    [4, 80],
  ])
  epochs.truncateBefore(offset)
  expect(linesOf(epochs)).toEqual(left)
})

test.each([
  [1, 40, ['0 0', '1 40', '4 80']],
  [1, 60, ['0 0', '1 60', '4 80']],
  [1, 80, ['0 0', '1 50', '4 80']],
  [4, 50, ['0 0', '1 50', '4 80']],
  [3, 70, ['0 0', '1 50', '4 80']],
])('epoch %i begins at %i only if it is known, and stays between its neighbours', (epoch, offset, lines) => {
  const epochs = LeaderEpochs.decode('0\n3\n0 0\n1 50\n4 80\n')
  epochs.correctStart(epoch, offset)
  expect(linesOf(epochs)).toEqual(lines)
})
