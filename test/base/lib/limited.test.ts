import { expect, test } from 'vitest'
import { forEachLimited, Limited } from '../../../src/base/lib/limited.ts'

test('no more than the limit run at a time, and each runs once', async () => {
  let underWay = 0
  let most = 0
  const done: number[] = []
  await forEachLimited([1, 2, 3, 4, 5, 6, 7], 3, async (item) => {
    most = Math.max(most, ++underWay)
    await new Promise((resolve) => setImmediate(resolve))
    underWay--
    done.push(item)
  })
  expect(most).toBe(3)
  expect(done.sort()).toEqual([1, 2, 3, 4, 5, 6, 7])
})

test('after a failure nothing new is begun', async () => {
  const begun: number[] = []
  const failing = forEachLimited([1, 2, 3, 4, 5], 2, async (item) => {
    begun.push(item)
    await new Promise((resolve) => setImmediate(resolve))
    if (item === 2) throw new Error('two')
  })
  await expect(failing).rejects.toThrow('two')
  await new Promise((resolve) => setImmediate(resolve))
  expect(begun).toEqual([1, 2, 3])
})

test('tasks beyond the limit wait in order, also behind failures', async () => {
  const limited = new Limited(2)
  const begun: number[] = []
  const ends: (() => void)[] = []
  const results = [0, 1, 2, 3, 4].map((item) =>
    limited.run(async () => {
      begun.push(item)
      await new Promise<void>((resolve) => ends.push(resolve))
      if (item === 1) throw new Error('one')
      return item
    }),
  )
  const settled = Promise.allSettled(results)
  for (const expected of [
    [0, 1],
    [0, 1, 2],
    [0, 1, 2, 3],
    [0, 1, 2, 3, 4],
  ]) {
    await new Promise((resolve) => setImmediate(resolve))
    expect(begun).toEqual(expected)
    ends.pop()!()
  }
  await new Promise((resolve) => setImmediate(resolve))
  for (const end of ends) end()
  expect((await settled).map(({ status }) => status)).toEqual([
    'fulfilled',
    'rejected',
    'fulfilled',
    'fulfilled',
    'fulfilled',
  ])
  expect(await limited.run(async () => 5)).toBe(5)
})
