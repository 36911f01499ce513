// When a log directory counts as full.
import { setImmediate } from 'node:timers/promises'
import { expect, test } from 'vitest'
import { DiskSpace } from '../../../src/storage/shard-storage/disk/disk-space.ts'

async function spaceWith(freeBytes: number) {
  const disk = { freeBytes: async () => freeBytes, isWaiting: false }
  const space = new DiskSpace({
    disk,
    queues: { isWaitingForRoom: () => false },
    reserveBytes: 80,
    undrainedBytesReserved: 64,
    onChange() {},
  } as never)
  await space.open()
  return space
}

test('batches that wait for the journal count as written, as far as the reserve has no room for them', async () => {
  const space = await spaceWith(150)
  space.run(0, 134, 134)
  expect(space.isShort).toBe(false)
  space.run(0, 135, 135)
  expect(space.isShort).toBe(true)
})

test('batches that were drained before a check are not counted again', async () => {
  const space = await spaceWith(150)
  space.run(0, 1000, 10)
  await setImmediate()
  space.run(0, 1000, 10)
  expect(space.isShort).toBe(false)
})
