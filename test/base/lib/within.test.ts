import { expect, test, vi } from 'vitest'
import { within } from '../../../src/base/lib/within.ts'

function stoppedClock() {
  const { promise, resolve } = Promise.withResolvers<void>()
  return { sleep: () => promise, reachLimit: resolve }
}

test('work that ends in time gives its outcome, and is not reported later', async () => {
  const clock = stoppedClock()
  const onOverdue = vi.fn()
  expect(await within(1, Promise.resolve('done'), { clock, onOverdue })).toBe('done')
  await expect(within(1, Promise.reject(new Error('failed')), { clock, onOverdue })).rejects.toThrow('failed')
  clock.reachLimit()
  await clock.sleep()
  expect(onOverdue).not.toHaveBeenCalled()
})

test('overdue work is left behind, also if it fails later', async () => {
  const clock = stoppedClock()
  const work = Promise.withResolvers<string>()
  const waiting = within(1, work.promise, { clock })
  clock.reachLimit()
  expect(await waiting).toBeUndefined()
  work.reject(new Error('late'))
})

test('without a clock, a timer of Node ends the wait', async () => {
  const onOverdue = () => Promise.reject(new Error('overdue'))
  await expect(within(0, new Promise(() => undefined), { onOverdue, keepsAlive: true })).rejects.toThrow('overdue')
})
