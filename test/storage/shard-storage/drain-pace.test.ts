// When evenly loaded logs are drained, which all fill up in the same moment.
import { expect, test } from 'vitest'
import { DrainPace } from '../../../src/storage/shard-storage/write/drain-pace.ts'

const MIB = 1 << 20

/** Each journal write has `bytes` of each of twelve logs. Returns the sizes of the drains after each write. */
function drainsOf(bytes: number): number[][] {
  const pace = new DrainPace(MIB)
  const tails = new Array<number>(12).fill(0)
  return Array.from({ length: 2000 }, () => {
    pace.onJournalWrite(bytes * tails.length)
    return tails.flatMap((before, log) => {
      const isDue = pace.isDue(before + bytes)
      if (isDue) pace.onDrain()
      tails[log] = isDue ? 0 : before + bytes
      return isDue ? [before + bytes] : []
    })
  })
}

test('under a light load drains are short, come one at a time, and keep up', () => {
  const drains = drainsOf(2000)
  expect(Math.max(...drains.map(({ length }) => length))).toBe(1)
  expect(Math.max(...drains.flat())).toBeLessThan(MIB / 4)
})

test('under a heavy load drains are long, which costs less', () => {
  expect(Math.min(...drainsOf(30_000).slice(100).flat())).toBeGreaterThanOrEqual(MIB)
})
