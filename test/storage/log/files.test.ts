// Segment files and partition directories: few slots, holds, deletions, and a topic that is recreated under its name.
import { describe, expect, test } from 'vitest'
import { createDescriptorHoldsMemory, DescriptorHolds } from '../../../src/base/memory/descriptor-holds.ts'
import { Segment } from '../../../src/storage/log/segment/segment.ts'
import { SegmentFiles } from '../../../src/storage/log/segment/segment-files.ts'
import { clearOtherTopic, LogDirectories } from '../../../src/storage/shard-storage/disk/log-directories.ts'
import { removeDeletedDirectories } from '../../../src/storage/shard-storage/disk/renamed-directories.ts'
import { settleStrays } from '../../../src/storage/shard-storage/disk/stray-directories.ts'
import { FakeDisk, type FakeFile } from '../../cluster/raft/fake-disk.ts'

const idOf = (incarnation: number) => `AAAAAAAAAAAAAAAAAAAAA${'ABCDEFGH'[incarnation]}`
const identityOf = (incarnation: number, topic = 't') => ({
  topic,
  topicId: idOf(incarnation),
  partition: 0,
  directory: `data/${topic}-0`,
})

function filesWith(slots: number) {
  const disk = new FakeDisk()
  const failures: Error[] = []
  const holds = new DescriptorHolds(createDescriptorHoldsMemory(2, slots))
  const files = new SegmentFiles({
    disk,
    prepare: async () => undefined,
    holds,
    firstHolder: slots,
    slots,
    sleep: () => new Promise((resolve) => setImmediate(resolve)),
    onSyncFailed: (error) => failures.push(error),
  })
  const segments = Array.from({ length: 10 }, (_, i) => new Segment(identityOf(0), i * 10, 0))
  return { disk, holds, files, segments, failures }
}

describe('open files', () => {
  test('the least recently used file is closed, and held ones stay open', async () => {
    const { holds, files, segments } = filesWith(3)
    const [a, b, c, d, e] = segments
    const opened = (await Promise.all([a!, b!, c!].map((segment) => files.open(segment)))) as FakeFile[]
    expect(files.fileOf(a!)).toBe(opened[0])
    holds.hold(files.holderOf(b!))
    await files.open(d!)
    expect(opened.map(({ isClosed }) => isClosed)).toEqual([false, false, true])
    await files.open(e!)
    expect(opened.map(({ isClosed }) => isClosed)).toEqual([true, false, true])
    expect([a!, b!, c!, d!, e!].map(({ slot }) => slot >= 0)).toEqual([false, true, false, true, true])
  })

  test('a caller without a file descriptor has the least recently used file fsynced and closed, but no held one', async () => {
    const { disk, holds, files, segments } = filesWith(3)
    const [a, b] = segments
    const opened = [await files.open(a!), await files.open(b!)] as FakeFile[]
    await opened[0]!.write(new Uint8Array([1]), 0)
    a!.drainedBytes = 1
    holds.hold(files.holderOf(b!))
    // Their opener has had the time to hold them.
    await new Promise((resolve) => setImmediate(resolve))
    expect([await files.closeOldest(), await files.closeOldest()]).toEqual([true, false])
    expect(opened.map(({ isClosed }) => isClosed)).toEqual([true, false])
    expect([disk.syncs, a!.slot >= 0]).toEqual([1, false])
    expect(await files.open(a!)).not.toBeNull()
  })

  test('two concurrent opens share one file', async () => {
    const { files, segments, disk } = filesWith(3)
    const [one, other] = await Promise.all([files.open(segments[0]!), files.open(segments[0]!)])
    expect(one).toBe(other)
    expect(disk.files).toHaveLength(1)
  })

  test('a file is fsynced before it is evicted', async () => {
    const { disk, files, segments } = filesWith(1)
    const file = (await files.open(segments[0]!))!
    await file.write(new Uint8Array([1, 2, 3]), 0)
    segments[0]!.appendedBytes = 3
    segments[0]!.drainedBytes = 3
    expect(disk.syncs).toBe(0)
    await files.open(segments[1]!)
    expect(disk.syncs).toBe(1)
  })

  test('a failed fsync on eviction is reported, whichever caller needed the slot', async () => {
    const { disk, files, segments, failures } = filesWith(1)
    const file = (await files.open(segments[0]!))!
    await file.write(new Uint8Array([1, 2, 3]), 0)
    segments[0]!.drainedBytes = 3
    disk.fault = (operation) => (operation === 'fdatasync' ? 'EIO' : null)
    // Its opener has had the time to hold it.
    await new Promise((resolve) => setImmediate(resolve))
    await expect(files.openToRead(segments[1]!)).rejects.toMatchObject({ code: 'EIO' })
    expect(failures).toMatchObject([{ code: 'EIO', path: segments[0]!.path }])
  })

  test('responses hold at most half of the slots; while all are held, the next open waits', async () => {
    const { holds, files, segments } = filesWith(4)
    for (const segment of segments.slice(0, 2)) {
      expect(await files.openToRead(segment)).not.toBeNull()
      holds.hold(files.holderOf(segment))
    }
    expect(await files.openToRead(segments[2]!)).toBeNull()
    // A response may not hold a file that the drain has opened either.
    await files.open(segments[2]!)
    expect([0, 1, 2].map((i) => files.mayHold(segments[i]!))).toEqual([true, true, false])
    expect(await files.openToRead(segments[0]!)).not.toBeNull()
    for (const segment of segments.slice(2, 4)) {
      await files.open(segment)
      holds.hold(files.holderOf(segment))
    }
    let isOpen = false
    const opening = files.open(segments[5]!).then(() => {
      isOpen = true
    })
    for (let i = 0; i < 10; i++) await new Promise((resolve) => setImmediate(resolve))
    expect(isOpen).toBe(false)
    holds.release(files.holderOf(segments[3]!))
    await opening
    expect([2, 3, 5].map((i) => segments[i]!.slot >= 0)).toEqual([true, false, true])
  })

  test('the limit also holds for responses that all start before the first file is open', async () => {
    const { holds, files, segments } = filesWith(4)
    const opened = await Promise.all(
      segments.map(async (segment) => {
        const file = await files.openToRead(segment)
        if (file !== null) holds.hold(files.holderOf(segment))
        return file
      }),
    )
    expect(opened.filter((file) => file !== null)).toHaveLength(2)
    expect(await files.open(segments.at(-1)!)).not.toBeNull()
  })

  test('a slot stays with its opener while the evicted file is fsynced and closed', async () => {
    const { disk, holds, files, segments } = filesWith(2)
    for (const segment of segments.slice(0, 2)) {
      await (await files.open(segment))!.write(new Uint8Array([1]), 0)
      segment.drainedBytes = 1
    }
    // Each opener acts as a write does: it holds the file as soon as it is open, and for a while.
    const write = async (segment: Segment) => {
      const file = (await files.open(segment)) as FakeFile
      expect(files.fileOf(segment)).toBe(file)
      const holder = files.holderOf(segment)
      holds.hold(holder)
      await new Promise((resolve) => setImmediate(resolve))
      expect([file.isClosed, files.holderOf(segment)]).toEqual([false, holder])
      holds.release(holder)
    }
    await Promise.all(segments.slice(2).map(write))
    expect(disk.syncs).toBe(2)
  })

  test('a deleted segment closes after its last response, and is not opened again', async () => {
    const { holds, files, segments } = filesWith(2)
    const segment = segments[0]!
    const file = (await files.open(segment)) as FakeFile
    const holder = files.holderOf(segment)
    holds.hold(holder)
    segment.isGone = true
    await files.forget(segment)
    await files.sweep()
    expect([file.isClosed, await files.open(segment)]).toEqual([false, null])
    holds.release(holder)
    await files.sweep()
    expect(file.isClosed).toBe(true)
  })

  test('a segment that is deleted while it is opened is closed again', async () => {
    const { disk, files, segments } = filesWith(2)
    const opening = files.open(segments[0]!)
    segments[0]!.isGone = true
    await files.forget(segments[0]!)
    expect(await opening).toBeNull()
    expect(disk.files.every(({ isClosed }) => isClosed)).toBe(true)
  })
})

describe('directories', () => {
  const metadataOf = (disk: FakeDisk) => new TextDecoder().decode(disk.bytesOf('data/t-0/partition.metadata'))

  test('are created once, durably, with their topic id', async () => {
    const disk = new FakeDisk()
    const directories = new LogDirectories(disk, 'data')
    await Promise.all([directories.ensure(identityOf(0)), directories.ensure(identityOf(0))])
    expect(metadataOf(disk)).toBe(`version: 0\ntopic_id: ${idOf(0)}\ncrc32: 0c81bbc0\n`)
    expect([...disk.durableNames.keys()]).toEqual(['data/t-0/partition.metadata'])
    expect(disk.files).toHaveLength(1)
  })

  test('a recreated topic waits until its predecessors are removed, however many there are', async () => {
    const disk = new FakeDisk()
    const directories = new LogDirectories(disk, 'data')
    await directories.ensure(identityOf(0))
    await (await disk.open('data/t-0/old.log', 'write')).write(new Uint8Array(5), 0)
    directories.leave(identityOf(0))
    let isMade = false
    const second = directories.ensure(identityOf(1)).then(() => {
      isMade = true
    })
    for (let i = 0; i < 20; i++) await Promise.resolve()
    expect(isMade).toBe(false)
    // The second is deleted too, and a third comes, before the first is out of the way.
    directories.leave(identityOf(1))
    const removals = [directories.remove(identityOf(1))]
    const third = directories.ensure(identityOf(2))
    expect(metadataOf(disk)).toContain(idOf(0))
    removals.push(directories.remove(identityOf(0)))
    await Promise.all([second, third, ...removals])
    expect(metadataOf(disk)).toContain(idOf(2))
    expect([...disk.names.keys()]).toEqual(['data/t-0/partition.metadata'])
  })

  test('a directory with a name of the maximum length is deleted too', async () => {
    const disk = new FakeDisk()
    const directories = new LogDirectories(disk, 'data')
    const identity = identityOf(0, 'n'.repeat(249))
    await directories.ensure(identity)
    directories.leave(identity)
    const renamed: string[] = []
    const rename = disk.rename.bind(disk)
    disk.rename = (from, to) => {
      renamed.push(to)
      return rename(from, to)
    }
    await directories.remove(identity)
    expect(renamed[0]!.length - 'data/'.length).toBe(255)
    expect(renamed[0]).toMatch(/^data\/n+-0\.A+-delete$/)
    expect(disk.names.size).toBe(0)
  })

  test('startup removes the directories of an earlier topic, and those renamed for deletion', async () => {
    const disk = new FakeDisk()
    await new LogDirectories(disk, 'data').ensure(identityOf(0))
    await disk.open('data/t-0/00000000000000000000.log', 'write')
    await disk.open('data/u-7.abc-delete/00000000000000000000.log', 'write')
    await clearOtherTopic(disk, identityOf(0))
    expect(disk.names.size).toBe(3)
    await removeDeletedDirectories(disk, 'data')
    expect(await disk.list('data')).toEqual(['t-0'])
    // Only metadata knows whether it was deleted.
    await clearOtherTopic(disk, identityOf(1))
    expect(await disk.list('data')).toEqual([expect.stringMatching(/^t-0\.A+-stray$/)])
  })

  test('startup removes the directory of an unknown topic, if it has a topic id', async () => {
    const disk = new FakeDisk()
    const directories = new LogDirectories(disk, 'data')
    for (const topic of ['gone', 'kept']) await directories.ensure(identityOf(0, topic))
    for (const other of ['notes-1/a.txt', '__cluster_metadata-0/partition.metadata', 'meta.properties']) {
      await disk.open(`data/${other}`, 'write')
    }
    const removed = await settleStrays(disk, 'data', {
      has: (topic, partition) => topic === 'kept' && partition === 0,
      pathOf: () => null,
      isDeleted: () => true,
      onUnknown: () => undefined,
    })
    expect(removed).toBe(1)
    expect(await disk.list('data')).toEqual(['__cluster_metadata-0', 'kept-0', 'meta.properties', 'notes-1'])
  })

  test('a stray directory without a topic id is removed, unless it has records', async () => {
    const disk = new FakeDisk()
    for (const name of ['empty-0.abc-stray/partition.metadata', 'full-0.abc-stray/partition.metadata']) {
      const file = await disk.open(`data/${name}`, 'write')
      await file.write(new Uint8Array(21), 0)
      await file.close()
    }
    await disk.open('data/full-0.abc-stray/00000000000000000000.log', 'write')
    await settleStrays(disk, 'data', {
      has: () => false,
      pathOf: () => null,
      isDeleted: () => false,
      onUnknown: () => undefined,
    })
    expect(await disk.list('data')).toEqual(['full-0.abc-stray'])
  })
})
