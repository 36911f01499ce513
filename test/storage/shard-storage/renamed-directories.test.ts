import { expect, test } from 'vitest'
import { type Disk, DiskError } from '../../../src/base/lib/env.ts'
import { removeDirectory } from '../../../src/storage/shard-storage/disk/renamed-directories.ts'

function diskThatCannotRemove(code: string, renamed: string[]): Disk {
  const remove = (path: string) => Promise.reject(new DiskError('remove', path, code))
  return { rename: async (_: string, to: string) => void renamed.push(to), remove } as unknown as Disk
}

test("a deleted partition whose files are another user's is renamed, and stops nothing", async () => {
  const renamed: string[] = []
  await removeDirectory(diskThatCannotRemove('EACCES', renamed), 'data/t-0', 'id')
  expect(renamed).toEqual(['data/t-0.id-delete'])
  await expect(removeDirectory(diskThatCannotRemove('EMFILE', []), 'data/t-0', 'id')).rejects.toThrow('EMFILE')
})
