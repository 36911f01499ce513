// Replaying a log's records (transactions, compression, corruption), and scanning the log for that.
import { describe, expect, test } from 'vitest'
import { compress } from '../../../src/base/compression/codecs.ts'
import { withFile } from '../../../src/base/lib/with-file.ts'
import { createDescriptorHoldsMemory, DescriptorHolds } from '../../../src/base/memory/descriptor-holds.ts'
import {
  BATCH_CRC_FROM,
  BATCH_HEADER_BYTES,
  BATCH_OVERHEAD_BYTES,
  ControlType,
  setBatchAttributes,
  setBatchCrc,
  TRANSACTIONAL,
} from '../../../src/base/wire/record-batch.ts'
import { type BatchOptions, RecordBatchBuilder } from '../../../src/base/wire/record-batch-builder.ts'
import type { PartitionLog } from '../../../src/storage/log/partition-log.ts'
import { LogRecords } from '../../../src/storage/log/read/log-records.ts'
import { Segment } from '../../../src/storage/log/segment/segment.ts'
import { SegmentFiles } from '../../../src/storage/log/segment/segment-files.ts'
import { BatchScan } from '../../../src/storage/shard-storage/batch-scan.ts'
import { FileChanges } from '../../../src/storage/shard-storage/disk/file-changes.ts'
import type { Drainer } from '../../../src/storage/shard-storage/write/drainer.ts'
import { crc32c } from '../../cluster/raft/crc32c.ts'
import { FakeDisk } from '../../cluster/raft/fake-disk.ts'

const text = new TextEncoder()
const builder = new RecordBatchBuilder(crc32c)
let nextOffset = 0

type Entry = readonly [key: string | null, value: string | null]

function batch(entries: readonly Entry[], options: BatchOptions = {}): Uint8Array<ArrayBuffer> {
  builder.begin({ baseOffset: nextOffset, ...options })
  for (const [key, value] of entries) {
    const bytes = (part: string | null) => (part === null ? null : text.encode(part))
    builder.add({ timestampMs: 1000 + builder.recordCount, key: bytes(key), value: bytes(value) })
  }
  nextOffset += entries.length
  return builder.finish().slice() as Uint8Array<ArrayBuffer>
}

const transactional = (producerId: number, ...entries: Entry[]) =>
  batch(entries, { producerId, producerEpoch: 0, attributes: TRANSACTIONAL })

function marker(producerId: number, type: number): Uint8Array<ArrayBuffer> {
  builder.begin({ baseOffset: nextOffset++, producerId, producerEpoch: 0, attributes: TRANSACTIONAL })
  return builder.addControl(type, 1000, new Uint8Array(6)).finish().slice() as Uint8Array<ArrayBuffer>
}

/** Returns the batch with its length and CRC corrected. */
function sealed(bytes: Uint8Array<ArrayBuffer>): Uint8Array<ArrayBuffer> {
  const view = new DataView(bytes.buffer)
  view.setInt32(8, bytes.length - BATCH_OVERHEAD_BYTES)
  setBatchCrc(view, 0, crc32c(bytes, BATCH_CRC_FROM, bytes.length - BATCH_CRC_FROM, 0))
  return bytes
}

function compressed(plain: Uint8Array<ArrayBuffer>, codec: number, records: Uint8Array): Uint8Array<ArrayBuffer> {
  const bytes = new Uint8Array(BATCH_HEADER_BYTES + records.length)
  bytes.set(plain.subarray(0, BATCH_HEADER_BYTES))
  bytes.set(records, BATCH_HEADER_BYTES)
  setBatchAttributes(new DataView(bytes.buffer), 0, codec)
  return sealed(bytes)
}

/** Shows records as `key=value`, with `producerId:` before those of a transaction, and how transactions end. */
function reader(firstOffset = 0) {
  const seen: string[] = []
  const shown = (bytes: Uint8Array | null) => (bytes === null ? 'null' : Buffer.from(bytes).toString())
  const records = new LogRecords(crc32c, firstOffset, {
    replay: (key, value) => seen.push(`${shown(key)}=${shown(value)}`),
    replayPending: (key, value, producerId) => seen.push(`${producerId}: ${shown(key)}=${shown(value)}`),
    replayEnd: (producerId, isCommit) => seen.push(`${producerId} ${isCommit ? 'commits' : 'aborts'}`),
  })
  return { seen, add: (...batches: Uint8Array[]) => records.add(new Uint8Array(Buffer.concat(batches))) }
}

test('replays records in order, except those without a key or before the log start', () => {
  nextOffset = 0
  const { seen, add } = reader(1)
  add(
    batch([['a', '0']]),
    batch([
      ['a', '1'],
      ['b', null],
      [null, 'c'],
    ]),
  )
  add(batch([['b', '4']]))
  expect(seen).toEqual(['a=1', 'b=null', 'b=4'])
})

test('distinguishes transactional records from others, and markers from other control records', () => {
  nextOffset = 0
  const { seen, add } = reader()
  add(transactional(1, ['a', '0'], ['b', null]), batch([['a', '2']]), transactional(2, ['a', '3']))
  add(marker(2, ControlType.Abort), marker(1, 7), marker(1, ControlType.Commit))
  expect(seen).toEqual(['1: a=0', '1: b=null', 'a=2', '2: a=3', '2 aborts', '1 commits'])
})

test('decompresses batches, and names the codec of a corrupt one', () => {
  nextOffset = 0
  const { seen, add } = reader()
  const plain = batch([
    ['a', '0'],
    ['b', '1'],
  ])
  for (const codec of [1, 2, 3, 4]) {
    seen.length = 0
    add(compressed(plain, codec, compress(codec, plain.subarray(BATCH_HEADER_BYTES))))
    expect(seen).toEqual(['a=0', 'b=1'])
  }
  expect(() => add(compressed(plain, 2, plain.subarray(BATCH_HEADER_BYTES)))).toThrow('snappy')
  expect(() => add(compressed(plain, 3, plain.subarray(BATCH_HEADER_BYTES)))).toThrow('lz4')
})

test('a corrupt batch is an error', () => {
  nextOffset = 5
  const { add } = reader()
  const bytes = batch([['a', 'value']])
  bytes[bytes.length - 2]! ^= 1
  expect(() => add(bytes)).toThrow('the batch at offset 5 is corrupt')
})

describe('a scan of a log', () => {
  const IDENTITY = { topic: 't', topicId: 'AAAAAAAAAAAAAAAAAAAAEQ', partition: 0, directory: 'data/t-0' }

  /** A log whose segments have these batches. */
  async function logOf(...segments: Uint8Array[][]) {
    const disk = new FakeDisk()
    const holds = new DescriptorHolds(createDescriptorHoldsMemory(1, 4))
    const files = new SegmentFiles({
      disk,
      prepare: async () => undefined,
      holds,
      firstHolder: 0,
      slots: 4,
      sleep: async () => undefined,
      onSyncFailed: (error) => {
        throw error
      },
    })
    const made = segments.map((batches, i) => {
      const bytes = Buffer.concat(batches)
      return { bytes, segment: new Segment(IDENTITY, i * 100, bytes.length) }
    })
    for (const { segment, bytes } of made) await withFile(disk, segment.path, (file) => file.write(bytes, 0), 'write')
    const log = { segments: made.map(({ segment }) => segment), durableOffset: 1, drainedOffset: 1, isClosed: false }
    const scan = new BatchScan(
      { drainTo: async () => undefined } as unknown as Drainer,
      files,
      holds,
      new FileChanges(),
    )
    const lengths = async (bytesMax: number) => {
      const found: number[] = []
      for await (const run of scan.batches(log as unknown as PartitionLog, bytesMax)) found.push(run.length)
      return found
    }
    return { log, files, scan, lengths }
  }

  test('yields whole batches over all segments, and a long batch by itself', async () => {
    nextOffset = 0
    const small = batch([['a', 'b']])
    const long = batch([['a', 'c'.repeat(1000)]])
    const { lengths } = await logOf([small, small, small, long, small], [], [small])
    const a = small.length
    const b = long.length
    expect(await lengths(2 * a + 10)).toEqual([2 * a, a, b, a, a])
    expect(await lengths(1)).toEqual([a, a, a, b, a, a])
    expect(await lengths(1 << 20)).toEqual([4 * a + b, a])
  })

  test('fails at the first invalid batch', async () => {
    nextOffset = 0
    const small = batch([['a', 'b']])
    for (const rest of [small.subarray(0, 30), small.subarray(0, small.length - 1), new Uint8Array(100)]) {
      const { lengths } = await logOf([small, rest])
      await expect(lengths(1000)).rejects.toThrow(`00.log: no batch at ${small.length}`)
    }
  })

  test('skips a segment that is deleted meanwhile, but not the later ones', async () => {
    nextOffset = 0
    const small = batch([['a', 'b']])
    const { log, files, scan } = await logOf([small, small], [small, small, small])
    const lengths: number[] = []
    for await (const run of scan.batches(log as unknown as PartitionLog, 1)) {
      lengths.push(run.length)
      if (lengths.length > 1) continue
      // The deletion happens during the next read.
      const open = files.open.bind(files)
      files.open = async (segment) => {
        log.segments[0]!.isGone = true
        return open(segment)
      }
    }
    expect(lengths).toHaveLength(4)
  })

  test('drains the tail first', async () => {
    nextOffset = 0
    const small = batch([['a', 'b']])
    const { log, lengths, files } = await logOf([small])
    log.durableOffset = 2
    const drainer = { drainTo: async (_log: unknown, offset: number) => (log.drainedOffset = offset) }
    const scan = new BatchScan(
      drainer as unknown as Drainer,
      files,
      new DescriptorHolds(createDescriptorHoldsMemory(1, 4)),
      new FileChanges(),
    )
    for await (const run of scan.batches(log as unknown as PartitionLog, 1000)) expect(run.length).toBe(small.length)
    expect(log.drainedOffset).toBe(2)
    expect(await lengths(1000)).toEqual([small.length])
  })
})
