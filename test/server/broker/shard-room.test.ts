// A limit of the machine gives a log directory fewer shards, and one log line.
import { expect, test } from 'vitest'
import { loadSettings } from '../../../src/base/config/settings.ts'
import type { Machine } from '../../../src/base/lib/machine.ts'
import { MIB } from '../../../src/base/lib/units.ts'
import { ShardRoom } from '../../../src/server/broker/scaling/shard-room.ts'

const GIB = 1024 * MIB
const DEMAND = { path: 'data', count: 32, journals: 1, elsewhere: 0 }

function roomOn(limits: Partial<Machine>, freeBytes = 1000 * GIB) {
  const lines: string[] = []
  const room = new ShardRoom({
    settings: loadSettings({ overrides: ['millrace.arena.bytes=268435456'] }).settings,
    disk: { freeBytes: async () => freeBytes },
    machine: () => ({ coreCount: 64, ...limits }) as Machine,
    log: { warn: (_: object, text: string) => lines.push(text) } as never,
  })
  return { room, lines }
}

test('a large host has room for all, and nothing is logged', async () => {
  const { room, lines } = roomOn({ memoryBytes: 256 * GIB, descriptors: 1 << 20, threads: 4915 })
  expect([await room.fit(DEMAND), lines]).toEqual([32, []])
})

test.each([
  ['memory', { memoryBytes: 2 * GIB }, undefined],
  ['file descriptors', { descriptors: 1024 }, undefined],
  ['address space', { addressBytes: 8 * GIB }, undefined],
  ['the data segment', { dataBytes: 2 * GIB }, undefined],
  ['threads', { threads: 200 }, undefined],
  ['disk space', {}, 2 * GIB],
])('the limit on %s is named once', async (resource, limits, freeBytes) => {
  const { room, lines } = roomOn(limits, freeBytes)
  const count = await room.fit(DEMAND)
  expect(count).toBeGreaterThan(1)
  expect(count).toBeLessThan(DEMAND.count)
  expect(await room.fit(DEMAND)).toBe(count)
  expect(lines).toEqual([`the limit on ${resource} allows this log directory only ${count} shards`])
})

test("other directories' shards count against the process's limits, and a directory always has one", async () => {
  const { room } = roomOn({ threads: 200 })
  expect(await room.fit({ ...DEMAND, elsewhere: 2 })).toBe((await room.fit(DEMAND)) - 2)
  expect(await room.fit({ ...DEMAND, elsewhere: 100 })).toBe(1)
})
