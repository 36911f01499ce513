import { expect, test } from 'vitest'
import { freeIfAlone, joinAndFree } from '../../../src/base/lib/free-now.ts'
import { Frames } from '../../../src/client/frames.ts'

const LARGE = 1 << 17

test('joined pieces are freed, unless other bytes share their memory', () => {
  const own = Buffer.alloc(LARGE, 1)
  const shared = Buffer.alloc(LARGE, 2)
  const pooled = Buffer.from([3])
  const joined = joinAndFree([own, shared.subarray(1), pooled])
  expect([joined.length, joined[0], joined[LARGE], joined.at(-1)]).toEqual([2 * LARGE, 1, 2, 3])
  expect([own.length, shared.length, pooled.length]).toEqual([0, LARGE, 1])
})

test.each([0, 2, 100])('a freed frame leaves the next one whole, of which %i bytes came with it', (early) => {
  const stream = Buffer.alloc(2 * LARGE, 7)
  for (const at of [0, LARGE]) stream.writeInt32BE(LARGE - 4, at)
  const frames = new Frames()
  const seen = [] as boolean[]
  const cuts = [0, 70_000, LARGE + early, 2 * LARGE]
  for (let i = 1; i < cuts.length; i++) {
    frames.take(Buffer.from(stream.subarray(cuts[i - 1], cuts[i])), (frame) => {
      seen.push(frame.equals(stream.subarray(4, LARGE)))
      freeIfAlone(frame, 4)
    })
  }
  expect(seen).toEqual([true, true])
})
