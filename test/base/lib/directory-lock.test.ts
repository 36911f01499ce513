// Tests the lock of a directory that several processes want.
import { closeSync, mkdirSync, mkdtempSync, openSync, rmSync, type Stats } from 'node:fs'
import { stat } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, beforeEach, expect, test, vi } from 'vitest'
import { DirectoryInUseError, lockDirectory } from '../../../src/base/lib/directory-lock.ts'
import { realEnv } from '../../../src/base/lib/real-env.ts'
import { loadNative } from '../../../src/base/native/load.ts'
import { standIn } from '../../../src/base/native/stand-in/stand-in.ts'
import { DataDirectories } from '../../../src/server/broker/directories/data-directories.ts'

vi.mock('node:fs/promises', async (load) => {
  const real = await load<typeof import('node:fs/promises')>()
  return { ...real, stat: vi.fn(real.stat) }
})

const { lockFile } = loadNative()
let directory: string

beforeEach(() => {
  directory = mkdtempSync(join(tmpdir(), 'millrace-lock-'))
})
afterEach(() => rmSync(directory, { recursive: true }))

test('has one holder until it is released, with the add-on or without', async () => {
  for (const first of [lockFile, standIn.lockFile]) {
    const unlock = await lockDirectory(directory, first)
    for (const second of [lockFile, standIn.lockFile]) {
      await expect(lockDirectory(directory, second)).rejects.toThrow(DirectoryInUseError)
    }
    unlock()
  }
  const unlock = await lockDirectory(directory, lockFile)
  unlock()
})

test("is not granted while Kafka's lock file is locked, perhaps from another network namespace", async () => {
  const descriptor = openSync(join(directory, '.lock'), 'a')
  lockFile(descriptor)
  await expect(lockDirectory(directory, lockFile)).rejects.toThrow(DirectoryInUseError)
  closeSync(descriptor)
  const unlock = await lockDirectory(directory, lockFile)
  unlock()
})

test('a new one belongs to one of two who come at once, and keeps its id', async () => {
  const path = join(directory, 'new')
  const open = () => DataDirectories.open(realEnv(), [path], 1, loadNative())
  const opened = await Promise.allSettled(Array.from({ length: 5 }, open))
  const [first, ...others] = opened.flatMap((each) => (each.status === 'fulfilled' ? [each.value] : []))
  expect(others).toEqual([])
  const { directoryId } = first!.metadata
  first!.unlock()
  const again = await open()
  expect(again.metadata.directoryId).toBe(directoryId)
  again.unlock()
})

test('two whose inodes are one apart above 2^53 are two', async () => {
  const paths = ['first', 'second'].map((name) => join(directory, name))
  for (const [index, path] of paths.entries()) {
    mkdirSync(path)
    const ino = 2n ** 53n + BigInt(index)
    const fakeStat = async (_: unknown, options?: { bigint?: boolean }) =>
      (options?.bigint ? { dev: 1n, ino } : { dev: 1, ino: Number(ino) }) as Stats
    vi.mocked(stat).mockImplementationOnce(fakeStat as typeof stat)
  }
  const unlocks = await Promise.all(paths.map((path) => lockDirectory(path, lockFile)))
  for (const unlock of unlocks) unlock()
})
