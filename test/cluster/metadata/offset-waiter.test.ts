import { expect, test } from 'vitest'
import { nextTurn } from '../../../src/base/lib/timers.ts'
import { MetadataImage } from '../../../src/cluster/metadata/image.ts'
import { OffsetWaiter } from '../../../src/cluster/metadata/offset-waiter.ts'
import { topicRecord } from './records.ts'

const forever = () => new Promise<never>(() => undefined)
const clockOf = (sleep: (ms: number) => Promise<void>) => ({ nowMs: () => 0, wallMs: () => 0, sleep })

test('a waiter wakes when the image has all records before its offset, and not before', async () => {
  const image = new MetadataImage()
  const waiter = new OffsetWaiter(image, clockOf(forever))
  let isAwake = false
  const both = waiter.reached(Promise.resolve(3), 1000).then(() => {
    isAwake = true
  })
  const one = waiter.reached(Promise.resolve(2), 1000)
  await nextTurn()
  image.apply({ offset: 1, epoch: 1, records: [topicRecord('a', 1)] })
  await one
  await nextTurn()
  expect(isAwake).toBe(false)
  image.apply({ offset: 2, epoch: 1, records: [topicRecord('b', 2)] })
  await both
  await waiter.reached(Promise.resolve(3), 1000)
})

test.each([
  ['records that do not come', Promise.resolve(3)],
  ['an offset that nobody tells', forever()],
])('a waiter gives up on %s', async (_, end) => {
  const slept: number[] = []
  const clock = clockOf(async (ms) => {
    slept.push(ms)
  })
  await new OffsetWaiter(new MetadataImage(), clock).reached(end, 1000)
  expect(slept).toEqual([1000])
})
