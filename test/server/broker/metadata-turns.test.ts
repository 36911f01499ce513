import { expect, test } from 'vitest'
import { nextTurn } from '../../../src/base/lib/timers.ts'
import { SLICE_RECORDS } from '../../../src/cluster/metadata/slices.ts'
import { MetadataTurns } from '../../../src/server/broker/threads/metadata-turns.ts'

test('short batches are applied at once, long ones in separate turns, and a later call does not overtake them', async () => {
  const turns = new MetadataTurns()
  const history: string[] = []
  const add = (name: string, recordCount: number) => turns.run(recordCount, () => void history.push(name))
  let isDone = false
  const tasks = [add('a', 1), add('b', 1), add('c', SLICE_RECORDS), add('d', 2 * SLICE_RECORDS), add('e', 0)]
  void Promise.all(tasks).then(() => (isDone = true))
  for (; !isDone; await nextTurn()) history.push(' ')
  expect(history.join('').split(/ +/)).toEqual(['ab', 'c', 'd', 'e'])
})

test('nothing is applied after a slice that has failed', async () => {
  const turns = new MetadataTurns()
  const failed = turns.run(1, () => {
    throw new Error('corrupt')
  })
  let isApplied = false
  void turns.run(1, () => (isApplied = true))
  await expect(failed).rejects.toThrow('corrupt')
  expect(isApplied).toBe(false)
})
