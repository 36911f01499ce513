import { expect, test } from 'vitest'
import { nextTurn } from '../../../src/base/lib/timers.ts'
import { SLICE_RECORDS } from '../../../src/cluster/metadata/slices.ts'
import { MetadataTurns } from '../../../src/server/broker/threads/metadata-turns.ts'

test('short batches are applied at once, long ones in separate turns, and a later call does not overtake them', async () => {
  const turns = new MetadataTurns(() => 0)
  const history: string[] = []
  const add = (name: string, recordCount: number) => turns.run(recordCount, () => void history.push(name))
  let isDone = false
  const tasks = [add('a', 1), add('b', 1), add('c', SLICE_RECORDS), add('d', 2 * SLICE_RECORDS), add('e', 0)]
  void Promise.all(tasks).then(() => (isDone = true))
  for (; !isDone; await nextTurn()) history.push(' ')
  expect(history.join('').split(/ +/)).toEqual(['ab', 'c', 'd', 'e'])
})

test.each([
  [2, [1, 1, 1]],
  [30, [1, 3, 3]],
  [5000, [1, 20, 20]],
])('between ticks of %i ms, a backlog is applied in runs of %j slices', async (tickMs, runs) => {
  let nowMs = 0
  const turns = new MetadataTurns(() => nowMs)
  const counts = new Map<number, number>()
  const apply = () => void counts.set(nowMs, (counts.get(nowMs) ?? 0) + 1)
  for (let i = 0; i < 50; i++) void turns.run(SLICE_RECORDS, apply)
  while (counts.size < runs.length) {
    nowMs += tickMs
    for (const { size } = counts; counts.size === size;) await nextTurn()
  }
  expect([...counts.values()]).toEqual(runs)
  turns.close()
})

test('nothing is applied after a slice that has failed', async () => {
  const turns = new MetadataTurns(() => 0)
  const failed = turns.run(1, () => {
    throw new Error('corrupt')
  })
  let isApplied = false
  void turns.run(1, () => (isApplied = true))
  await expect(failed).rejects.toThrow('corrupt')
  expect(isApplied).toBe(false)
})
