// A removed segment shrinks in steps on a real disk, unless something else can still read it.
import * as fs from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { setImmediate } from 'node:timers/promises'
import { expect, onTestFinished, test, vi } from 'vitest'
import { realDisk } from '../../../src/base/lib/real-env.ts'
import { loadAddon } from '../../../src/base/native/load.ts'
import { GradualRemovals } from '../../../src/storage/shard-storage/disk/gradual-removals.ts'

const MIB = 1 << 20
const { isAbandoned } = loadAddon()

function setUp(filesMax = 8) {
  const directory = fs.mkdtempSync(join(tmpdir(), 'millrace-removals-'))
  onTestFinished(() => fs.rmSync(directory, { recursive: true }))
  const folder = join(directory, 't-0.1-delete')
  const path = join(folder, '0.log')
  fs.mkdirSync(folder)
  fs.writeFileSync(path, Buffer.alloc(5 * MIB, 1))
  const { ino } = fs.statSync(path)
  /** The file as each descriptor of this process has it. */
  const held = () =>
    fs
      .readdirSync('/proc/self/fd')
      .map((name) => fs.statSync(`/proc/self/fd/${name}`, { throwIfNoEntry: false }))
      .filter((each) => each?.ino === ino && each.isFile())
  /** The MiB that the file has in each pause. */
  const sizes: number[] = []
  const clock = {
    nowMs: () => sizes.length * 1000,
    wallMs: Date.now,
    sleep: () => setImmediate(void sizes.push(held()[0]!.size / MIB)),
  }
  const space = { type: 0xef53, blocks: 100, bavail: 50 }
  const { disk } = new GradualRemovals({
    disk: realDisk,
    statfs: async () => space,
    clock,
    native: { isAbandoned },
    filesMax,
  })
  const released = (left = 0) => vi.waitUntil(() => held().length === left, { timeout: 30_000, interval: 5 })
  return { directory, folder, path, disk, space, sizes, released }
}

test.each(['path', 'folder'] as const)('the %s is gone at once, and its space follows in steps', async (which) => {
  const world = setUp()
  await world.disk.remove(world[which])
  expect(fs.existsSync(world[which])).toBe(false)
  await world.released()
  expect(world.sizes).toEqual([4, 2, 0])
})

test('a segment that compaction replaces shrinks, and its replacement does not', async () => {
  const { path, disk, sizes, released } = setUp()
  fs.writeFileSync(`${path}.swap`, 'cleaned')
  await disk.rename(`${path}.swap`, path)
  await released()
  expect([sizes, fs.readFileSync(path, 'utf8')]).toEqual([[4, 2, 0], 'cleaned'])
})

test('a segment whose replacement fails stays whole', async () => {
  const { path, disk, released } = setUp()
  await expect(disk.rename(`${path}.swap`, path)).rejects.toThrow('ENOENT')
  await released()
  expect(fs.statSync(path).size).toBe(5 * MIB)
})

test('a reader keeps all of the file', async () => {
  const { path, disk, released } = setUp()
  const reader = fs.openSync(path, 'r')
  onTestFinished(() => fs.closeSync(reader))
  await disk.remove(path)
  await released(1)
  expect(fs.fstatSync(reader).size).toBe(5 * MIB)
})

test.each([fs.linkSync, fs.symlinkSync])('another name keeps all of the file: %#', async (link) => {
  const { directory, path, disk, released } = setUp()
  link(path, join(directory, '1.log'))
  await disk.remove(join(directory, '1.log'))
  await released()
  expect(fs.statSync(path).size).toBe(5 * MIB)
})

test('space is freed at once on a disk that is nearly full, and when too many files wait', async () => {
  const full = setUp()
  const crowded = setUp(0)
  full.space.bavail = 9
  for (const { path, disk, sizes, released } of [full, crowded]) {
    await disk.remove(path)
    await released()
    expect([sizes, fs.existsSync(path)]).toEqual([[], false])
  }
})
