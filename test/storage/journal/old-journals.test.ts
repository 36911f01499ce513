// The removal of the journals of shards that no longer exist.
import { expect, test } from 'vitest'
import { loadNative } from '../../../src/base/native/load.ts'
import { journalPath } from '../../../src/storage/journal/checkpoint.ts'
import { removeOldJournals } from '../../../src/storage/journal/files.ts'
import { expectedJournal, requireFiles } from '../../../src/storage/journal/manifest.ts'
import { FakeDisk } from '../../cluster/raft/fake-disk.ts'

test('a kill during the removal leaves nothing that looks like a lost file when the shard comes back', async () => {
  const disk = new FakeDisk()
  await disk.makeDirectory('data')
  const paths = [0, 1, 2, 3].map((number) => journalPath('data', 1, number))
  for (const path of [...paths, 'data/millrace-shard-1.checkpoint-0']) await (await disk.open(path, 'write')).close()
  const killed: FakeDisk[] = []
  disk.watch = () => {
    killed.push(disk.afterProcessKill())
  }

  await removeOldJournals(disk, 'data', () => true)

  disk.watch = null
  const checksum = loadNative().crc32c
  expect(await disk.list('data')).toEqual([])
  expect(killed.length).toBeGreaterThan(paths.length)
  for (const left of killed) {
    const place = { disk: left, directory: 'data', shard: 1, checksum }
    await expect(requireFiles(place, await expectedJournal(place, 7))).resolves.toBeUndefined()
  }
})
