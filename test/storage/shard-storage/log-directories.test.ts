// Partition directories: nothing is written into one before it exists.
import { expect, test } from 'vitest'
import type { PartitionLog } from '../../../src/storage/log/partition-log.ts'
import { LogDirectories } from '../../../src/storage/shard-storage/disk/log-directories.ts'
import { FakeDisk } from '../../cluster/raft/fake-disk.ts'

test('storing leader epochs waits for a directory that is being created', async () => {
  const disk = new FakeDisk()
  const done: string[] = []
  let made = (): void => undefined
  disk.makeDirectory = (path) =>
    new Promise((resolve) => {
      made = () => {
        done.push(`made ${path}`)
        resolve()
      }
    })
  const rename = disk.rename.bind(disk)
  disk.rename = async (from, to) => {
    done.push(`stored ${to}`)
    await rename(from, to)
  }
  const directories = new LogDirectories(disk, 'data')
  const identity = { topic: 't', topicId: 'AAAAAAAAAAAAAAAAAAAAEQ', partition: 0, directory: 'data/t-0' }
  const leaderEpochs = { count: 1, storedCount: 0, encode: () => new Uint8Array(1) }
  const making = directories.ensure(identity)
  const storing = directories.storeLeaderEpochs({ identity, leaderEpochs } as unknown as PartitionLog)
  await new Promise((resolve) => setImmediate(resolve))
  expect(done).toEqual([])
  made()
  await Promise.all([making, storing])
  expect(done).toEqual(['made data/t-0', 'stored data/t-0/leader-epoch-checkpoint'])
})

test('a checkpoint does not wait for the partition that still has the path', async () => {
  const directories = new LogDirectories(new FakeDisk(), 'data')
  const identity = (topicId: string) => ({ topic: 't', topicId, partition: 0, directory: 'data/t-0' })
  const before = identity('AAAAAAAAAAAAAAAAAAAAEQ')
  const next = identity('AAAAAAAAAAAAAAAAAAAAIg')
  await directories.ensure(before)
  directories.leave(before)
  const making = directories.ensure(next)
  const leaderEpochs = { count: 1, storedCount: 0, encode: () => new Uint8Array(1) }
  await directories.storeLeaderEpochs({ identity: next, leaderEpochs } as unknown as PartitionLog)
  expect(leaderEpochs.storedCount).toBe(0)
  await directories.remove(before)
  await making
  await directories.storeLeaderEpochs({ identity: next, leaderEpochs } as unknown as PartitionLog)
  expect(leaderEpochs.storedCount).toBe(1)
})

test('a recreated topic does not inherit the files of the earlier one', async () => {
  const disk = new FakeDisk()
  const identity = (topicId: string) => ({ topic: 't', topicId, partition: 0, directory: 'data/t-0' })
  await new LogDirectories(disk, 'data').ensure(identity('AAAAAAAAAAAAAAAAAAAAEQ'))
  const segment = await disk.open('data/t-0/00000000000000000000.log', 'write')
  await segment.write(new Uint8Array(100), 0)
  await segment.close()
  await new LogDirectories(disk, 'data').ensure(identity('AAAAAAAAAAAAAAAAAAAAIg'))
  expect(await disk.list('data/t-0')).toEqual(['partition.metadata'])
})

test.each([
  ['a flipped bit', 'AAAAAAAAAAAAAAAAAAAAEP'],
  ['a cut', 'AAAAAAAAAAAA'],
])('%s in the topic id of a directory does not make it the directory of another topic', async (_, written) => {
  const disk = new FakeDisk()
  const identity = (topicId: string) => ({ topic: 't', topicId, partition: 0, directory: 'data/t-0' })
  await new LogDirectories(disk, 'data').ensure(identity(written))
  const segment = await disk.open('data/t-0/00000000000000000000.log', 'write')
  await segment.write(new Uint8Array(100), 0)
  await segment.close()
  await new LogDirectories(disk, 'data').ensure(identity('AAAAAAAAAAAAAAAAAAAAEQ'))
  expect(await disk.list('data/t-0')).toContain('00000000000000000000.log')
})
