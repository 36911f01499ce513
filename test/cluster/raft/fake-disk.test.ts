// The simulations find two writers of one file only if their disk objects to them.
import { expect, test } from 'vitest'
import { replaceSmallFile } from '../../../src/base/lib/files.ts'
import { FakeDisk } from './fake-disk.ts'
import { WriteConflict } from './fake-writers.ts'

const BYTE = new Uint8Array(1)

test.each<[string, (disk: FakeDisk) => Promise<unknown>]>([
  ['opens it for writing', (disk) => disk.open('t-0/0.index', 'write')],
  ['removes it', (disk) => disk.remove('t-0/0.index')],
  ['renames its directory', (disk) => disk.rename('t-0', 't-0.gone')],
])('a file is being written, and another task %s', async (_, change) => {
  const disk = new FakeDisk()
  await disk.open('t-0/0.index', 'write')
  await disk.open('t-0/0.index', 'read')
  await expect(change(disk)).rejects.toThrow(WriteConflict)
  expect(disk.afterProcessKill().conflict).toBeInstanceOf(WriteConflict)
})

test('two replacements of a small file may follow each other, and may not overlap', async () => {
  const disk = new FakeDisk()
  const replace = () => replaceSmallFile(disk, 'data/state', 'text')
  await replace()
  await replace()
  await expect(Promise.all([replace(), replace()])).rejects.toThrow('open data/state.tmp: another task')
})

test('a segment may be open twice, but the writes of two descriptors may not interleave', async () => {
  const disk = new FakeDisk()
  const first = await disk.open('t-0/0.log', 'write')
  await first.write(BYTE, 0)
  const second = await disk.open('t-0/0.log', 'write')
  await second.truncate(0)
  await expect(first.write(BYTE, 1)).rejects.toThrow(WriteConflict)
})
