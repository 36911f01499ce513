import { expect, test } from 'vitest'
import { spaceIn, spaceOf } from '../../../src/base/lib/file-system-space.ts'

const COUNTS = { type: 0, bsize: 1 << 20, blocks: 100, bfree: 30, bavail: 20 }

test('a file system without a size is not full', async () => {
  expect((await spaceOf('/proc')).freeBytes).toBeGreaterThan(2 ** 40)
  expect(spaceIn({ ...COUNTS, bfree: 0, bavail: 0 }, '/').freeBytes).toBe(0)
})

test('blocks are counted in fragments, which only FUSE has to be asked for', () => {
  expect(spaceIn({ ...COUNTS, frsize: 10 }, '/')).toEqual({ totalBytes: 1000, usedBytes: 700, freeBytes: 200 })
  expect(spaceIn(COUNTS, '/proc').freeBytes).toBe(20 << 20)
  expect(spaceIn({ ...COUNTS, type: 0x65735546 }, '/proc').freeBytes).toBeLessThan(20 << 20)
})
