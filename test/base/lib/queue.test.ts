import { expect, test } from 'vitest'
import { Queue } from '../../../src/base/lib/queue.ts'
import { seededRandom } from '../../kit/random.ts'

test('gives what it got, in order, as an array would', () => {
  const random = seededRandom(1)
  const queue = new Queue<number>()
  const expected: number[] = []
  let next = 0
  for (let round = 0; round < 200; round++) {
    for (let count = random() % 100; count > 0; count--) {
      queue.push(next)
      expected.push(next++)
    }
    for (let count = random() % 100; count > 0; count--) expect(queue.shift()).toBe(expected.shift())
    expect(queue.length).toBe(expected.length)
  }
  while (expected.length > 0) expect(queue.shift()).toBe(expected.shift())
  expect(queue.shift()).toBeUndefined()
})
