// A read of a segment's file races with the deletion or the compaction of that segment.
import { expect, test, vi } from 'vitest'
import type { PartitionLog } from '../../../src/storage/log/partition-log.ts'
import { HIGH_WATERMARK } from '../../../src/storage/log/read/commit-limit.ts'
import { LogReader } from '../../../src/storage/log/read/reader.ts'
import { Segment } from '../../../src/storage/log/segment/segment.ts'
import { FakeDisk } from '../../cluster/raft/fake-disk.ts'
import { batchOf } from '../../kit/batches.ts'

const IDENTITY = { topic: 't', topicId: 'id', partition: 0, directory: '/t-0' }
const nothing = () => undefined

function readerOf(disk: FakeDisk, openToRead: (segment: Segment) => Promise<object>, tables: object): LogReader {
  const files = { openToRead, holderOf: nothing }
  const holds = { hold: nothing, release: nothing }
  return new LogReader(disk, files as never, tables as never, holds as never, null as never, null as never)
}

test('a read whose records are all deleted meanwhile does not claim that more follow', async () => {
  const disk = new FakeDisk()
  const segment = new Segment(IDENTITY, 0, 0)
  const file = await disk.open(segment.path, 'write')
  const bytes = batchOf(['a'])
  await file.write(bytes, segment.append(0, { baseOffset: 0, length: bytes.length, maxTimestamp: 0 }, 4096))
  segment.drainedBytes = bytes.length

  const ends = { highWatermark: 1, drainedOffset: 1, logStartOffset: 0, localStartOffset: 0 }
  const undamaged = { damage: null, readableFrom: (offset: number) => offset }
  const log = { ...ends, ...undamaged, active: segment, tail: null, segmentOf: () => log.active }
  const openToRead = async () => {
    Object.assign(log, { active: new Segment(IDENTITY, 1, 0), logStartOffset: 1, localStartOffset: 1 })
    return file
  }
  const tables = { begin: () => true, addFile: nothing, end: nothing, hasMore: true }
  const reader = readerOf(disk, openToRead, tables)

  expect(await reader.readFile(log as unknown as PartitionLog, 0, 1 << 20, HIGH_WATERMARK, nothing)).toBe(true)
  expect(tables.hasMore).toBe(false)
})

test('a read skips no segment that the cleaner merges into the one that it is reading', async () => {
  const disk = new FakeDisk()
  const emptied = new Segment(IDENTITY, 0, 0)
  const emptiedFile = await disk.open('/emptied', 'write')
  const merged = new Segment(IDENTITY, 0, 0)
  const mergedFile = await disk.open('/merged', 'write')
  const bytes = Buffer.from(batchOf(['of the second segment']))
  bytes.writeBigInt64BE(1n)
  await mergedFile.write(bytes, merged.append(1, { baseOffset: 1, length: bytes.length, maxTimestamp: 0 }, 4096))
  merged.drainedBytes = bytes.length

  const active = new Segment(IDENTITY, 2, 0)
  const log = {
    highWatermark: 2,
    drainedOffset: 2,
    logStartOffset: 0,
    localStartOffset: 0,
    segments: [emptied, new Segment(IDENTITY, 1, 0), active],
    active,
    tail: null,
    hasGaps: true,
    damage: null,
    readableFrom: (offset: number) => offset,
    readableUpTo: () => Number.POSITIVE_INFINITY,
    segmentOf: (offset: number): Segment => log.segments.findLast(({ baseOffset }) => baseOffset <= offset)!,
  }
  const openToRead = async (segment: Segment) => {
    if (segment === merged) return mergedFile
    emptied.isGone = true
    log.segments = [merged, active]
    return emptiedFile
  }
  const tables = { begin: () => true, addFile: vi.fn(), end: nothing }

  const reader = readerOf(disk, openToRead, tables)
  expect(await reader.readFile(log as unknown as PartitionLog, 0, 1 << 20, HIGH_WATERMARK, nothing)).toBe(true)
  expect(tables.addFile.mock.calls).toEqual([[mergedFile.descriptor, undefined, 0, bytes.length]])
})
