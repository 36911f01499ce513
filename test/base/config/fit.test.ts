// Tests the number of shards and their memory, which follow from the limits of the process.
import { expect, test } from 'vitest'
import { loadSettings } from '../../../src/base/config/settings.ts'

const MIB = 2 ** 20
const GIB = 1024 * MIB
const HOST = { hostName: 'mill', coreCount: 32, memoryBytes: 64 * GIB, descriptors: 1 << 20 }

function choose(machine: Partial<typeof HOST>, ...overrides: string[]) {
  const { settings, warnings, notes } = loadSettings({ overrides }, { ...HOST, ...machine })
  const arena = settings['millrace.arena.bytes'] / MIB
  return { shards: settings['millrace.shards'], arena, settings, warnings, notes }
}

test.each([
  { machine: {}, shards: 31, arena: 256 },
  { machine: { coreCount: 1 }, shards: 1, arena: 256 },
  { machine: { memoryBytes: 2 * GIB }, shards: 6, arena: 256 },
  { machine: { memoryBytes: 512 * MIB }, shards: 1, arena: 256 },
  { machine: { memoryBytes: 256 * MIB }, shards: 1, arena: 160 },
  { machine: { descriptors: 1024 }, shards: 11, arena: 256 },
  { machine: { descriptors: 64 }, shards: 1, arena: 256 },
])('$machine: $shards shards of $arena MB, and no warning', ({ machine, shards, arena }) => {
  expect(choose(machine)).toMatchObject({ shards, arena, warnings: [] })
})

test('one line says what was chosen, and why', () => {
  expect(choose({ coreCount: 1, memoryBytes: 512 * MIB, descriptors: 1024 }).notes).toEqual([
    '1 shard with 256 MB each for requests and recent batches: the process may use 1 core, 512 MB of memory, 1024 descriptors',
  ])
})

test('explicit settings stay as they are, with a warning if they cannot fit', () => {
  const four = choose({ memoryBytes: GIB }, 'millrace.shards=4')
  expect(four).toMatchObject({ shards: 4, arena: 208, warnings: [] })
  expect(four.settings['socket.request.max.bytes']).toBe(100 * MIB)

  const many = choose({ memoryBytes: 512 * MIB }, 'millrace.shards=32')
  expect(many.shards).toBe(32)
  expect(many.warnings).toEqual([
    expect.stringMatching(/^32 shards .* may need 3136 MB, and the process may use 512 MB:/),
  ])

  const large = choose({ memoryBytes: 512 * MIB }, 'millrace.arena.bytes=536870912')
  expect(large).toMatchObject({ shards: 1, arena: 512, warnings: [expect.stringContaining('may need 608 MB')] })

  const requests = choose({ memoryBytes: 256 * MIB }, 'socket.request.max.bytes=104857600')
  expect(requests).toMatchObject({ arena: 200, warnings: [expect.stringContaining('may need 296 MB')] })
})

test('with little memory, the limits for clients shrink too', () => {
  const small = choose({ memoryBytes: 256 * MIB }, 'millrace.shard.index.bytes.max=50000000').settings
  expect([
    small['socket.request.max.bytes'],
    small['millrace.shard.request.bytes.max'],
    small['millrace.shard.group.bytes.max'],
    small['millrace.shard.index.bytes.max'],
  ]).toEqual([80 * MIB, 96 * MIB, 48 * MIB, 50_000_000])
  const large = choose({}).settings
  expect([large['millrace.shard.request.bytes.max'], large['millrace.shard.index.bytes.max']]).toEqual([
    512 * MIB,
    128 * MIB,
  ])
})
