// A read of a segment's file races with the deletion of that segment.
import { expect, test } from 'vitest'
import type { PartitionLog } from '../../../src/storage/log/partition-log.ts'
import { HIGH_WATERMARK } from '../../../src/storage/log/read/commit-limit.ts'
import { LogReader } from '../../../src/storage/log/read/reader.ts'
import { Segment } from '../../../src/storage/log/segment/segment.ts'
import { FakeDisk } from '../../cluster/raft/fake-disk.ts'
import { batchOf } from '../../kit/batches.ts'

const IDENTITY = { topic: 't', topicId: 'id', partition: 0, directory: '/t-0' }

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
  const nothing = () => undefined
  const tables = { begin: () => true, addFile: nothing, end: nothing, hasMore: true }
  const files = { openToRead, holderOf: nothing }
  const reader = new LogReader(
    disk,
    files as never,
    tables as never,
    { hold: nothing, release: nothing } as never,
    null as never,
    null as never,
  )

  expect(await reader.readFile(log as unknown as PartitionLog, 0, 1 << 20, HIGH_WATERMARK, nothing)).toBe(true)
  expect(tables.hasMore).toBe(false)
})
