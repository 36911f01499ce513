// A compaction pass on a fake disk, and the clean offset that it reports.
import { afterEach, expect, test, vi } from 'vitest'
import { crc32c } from '../../../src/base/lib/crc32c.ts'
import { TRANSACTIONAL } from '../../../src/base/wire/record-batch.ts'
import { RecordBatchBuilder } from '../../../src/base/wire/record-batch-builder.ts'
import { cleanLog } from '../../../src/storage/cleaner/clean-log.ts'
import { CleanedSegment } from '../../../src/storage/cleaner/cleaned-segment.ts'
import { KeyHash } from '../../../src/storage/cleaner/key-hash.ts'
import { NOTHING_HELD } from '../../../src/storage/log/retention-hold.ts'
import { segmentPath } from '../../../src/storage/log/segment/segment.ts'
import { FakeDisk, fakeEnv } from '../../cluster/raft/fake-disk.ts'

const IDENTITY = { topic: 't', topicId: 'AAAAAAAAAAAAAAAAAAAAEQ', partition: 0, directory: 'data/t-0' }
const BASES = [0, 10, 20]
const TRANSACTION = { producerId: 7, producerEpoch: 0, baseSequence: 0, attributes: TRANSACTIONAL }
const disk = new FakeDisk()

afterEach(() => vi.restoreAllMocks())

/** Each segment has one record, of the same key. */
async function clean(dirtyOffset: number, transactionalOffset = -1) {
  const swapped: number[] = []
  const segments = []
  for (const baseOffset of BASES) {
    const builder = new RecordBatchBuilder(crc32c).begin({
      baseOffset,
      ...(baseOffset === transactionalOffset && TRANSACTION),
    })
    builder.add({ timestampMs: 1, key: Buffer.from('a'), value: Buffer.from(`${baseOffset}`) })
    const bytes = builder.finish().slice()
    const file = await disk.open(segmentPath(IDENTITY.directory, baseOffset, 'log'), 'write')
    await file.write(bytes, 0)
    await file.close()
    segments.push({ baseOffset, bytes: bytes.length })
  }
  const job = {
    identity: IDENTITY,
    segments,
    dirtyOffset,
    endOffset: 30,
    producers: null,
    timeMs: 1e12,
    deleteRetentionMs: 0,
    hold: NOTHING_HELD,
    keepsTombstones: false,
    indexIntervalBytes: 4096,
    // One segment at a time.
    segmentBytes: 1,
    segmentIndexBytes: 1e6,
  }
  const report = await cleanLog(job, {
    disk,
    crc32c,
    hash: new KeyHash(fakeEnv(new FakeDisk(), 1).random),
    sieve: null,
    memory: { mapBytes: 24 << 10, mapLoadFactor: 0.9, bufferBytes: 8 << 10 },
    throttle: async () => undefined,
    swapIn: async ({ baseOffset }) => {
      swapped.push(baseOffset)
      await disk.remove(segmentPath(IDENTITY.directory, baseOffset, 'log'))
      return true
    },
    signal: new AbortController().signal,
  })
  return { cleanOffset: report!.cleanOffset, swapped }
}

test('the whole range is clean if every segment can be rewritten', async () => {
  expect(await clean(0)).toEqual({ cleanOffset: 30, swapped: [0, 10] })
})

test('a transaction that only the clean part has is looked for in no segment that was replaced', async () => {
  expect(await clean(20, 10)).toEqual({ cleanOffset: 30, swapped: [0, 10] })
})

test('the clean offset stops at a segment that would be too long, which keeps records that later tombstones delete', async () => {
  const { append } = CleanedSegment.prototype
  vi.spyOn(CleanedSegment.prototype, 'append').mockImplementation(function (this: CleanedSegment, batch, isSame) {
    append.call(this, batch, isSame)
    this.isTooLong = this.segment.baseOffset === 10
  })
  expect(await clean(0)).toEqual({ cleanOffset: 10, swapped: [0] })
  expect(await clean(15)).toEqual({ cleanOffset: 15, swapped: [0] })
})
