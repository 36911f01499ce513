// Opening a log after a crash: truncations are durable, and segments after a gap are not trusted.
import { expect, test } from 'vitest'
import { topicSettings } from '../../../src/base/config/topic-configs.ts'
import { loadNative } from '../../../src/base/native/load.ts'
import type { PartitionCheckpoint } from '../../../src/storage/journal/checkpoint-row.ts'
import { FakeDisk } from '../../cluster/raft/fake-disk.ts'
import { batchOf } from '../../kit/batches.ts'
import { seededRandom } from '../../kit/random.ts'
import { IDENTITY, pathOf, recover } from './recover.ts'

/** Creates durable segments with one batch at each of these offsets. */
async function diskWith(...segments: number[][]): Promise<FakeDisk> {
  const disk = new FakeDisk()
  for (const offsets of segments) {
    await disk.open(pathOf(offsets[0]!), 'write')
    disk.setBytes(pathOf(offsets[0]!), Buffer.concat(offsets.map((baseOffset) => batchOf(['v'], { baseOffset }))))
  }
  disk.syncNames()
  return disk
}

test('records beyond the row are removed durably', async () => {
  const disk = await diskWith([0, 1, 2, 3], [4, 5])
  const segmentBytes = batchOf(['v']).length * 2
  const checkpointRow: PartitionCheckpoint = {
    topicId: IDENTITY.topicId,
    partition: 0,
    logStartOffset: 0,
    drainedOffset: 2,
    highWatermark: 2,
    segmentBaseOffset: 0,
    segmentBytes,
    segmentFirstTimestamp: 1,
    segmentLargestTimestamp: 1,
    segmentLargestTimestampOffset: 0,
    leaderEpochs: [],
  }
  expect((await recover(disk, { checkpointRow })).endOffset).toBe(2)
  for (let seed = 1; seed < 9; seed++) {
    const left = disk.afterPowerCut(seededRandom(seed))
    expect([left.names.has(pathOf(4)), left.bytesOf(pathOf(0)).length]).toEqual([false, segmentBytes])
  }
})

test("a log that a truncation took out of its row's segment loses what it has added to the segment before", async () => {
  const disk = await diskWith([0, 1, 5, 6])
  const checkpointRow: PartitionCheckpoint = {
    topicId: IDENTITY.topicId,
    partition: 0,
    logStartOffset: 0,
    drainedOffset: 2,
    highWatermark: 2,
    segmentBaseOffset: 2,
    segmentBytes: 0,
    segmentFirstTimestamp: -1,
    segmentLargestTimestamp: -1,
    segmentLargestTimestampOffset: 0,
    leaderEpochs: [],
  }
  const { endOffset, segments } = await recover(disk, { checkpointRow, truncationOffset: 2 })
  expect([endOffset, segments.length, disk.bytesOf(pathOf(0)).length]).toEqual([2, 1, 2 * batchOf(['v']).length])
})

test('a log without a row is truncated again, since the journal has what came after', async () => {
  const segmentsOf = async (truncationOffset: number) => {
    const disk = await diskWith([0, 1, 2], [3, 4])
    const { endOffset } = await recover(disk, { truncationOffset })
    return [
      endOffset,
      ...[...disk.names.keys()].filter((path) => path.endsWith('.log')).map((path) => Number(path.slice(-6, -4))),
    ]
  }
  expect([await segmentsOf(4), await segmentsOf(3), await segmentsOf(1), await segmentsOf(0)]).toEqual([
    [4, 0, 3],
    [3, 0],
    [1, 0],
    [0],
  ])
})

test('a log without a row that was truncated before its first segment continues in a segment that begins there', async () => {
  const { endOffset, segments } = await recover(await diskWith([4, 5]), { truncationOffset: 2 })
  expect([endOffset, ...segments.map(({ baseOffset }) => baseOffset)]).toEqual([2, 2])
})

test('a gap ends a log, unless another broker has compacted it', async () => {
  const ends = async (mayHaveGaps: boolean) =>
    (await recover(await diskWith([0, 1, 2], [5, 6]), { mayHaveGaps })).endOffset
  expect([await ends(false), await ends(true)]).toEqual([3, 7])
})

test('recovery removes nothing of a sealed segment, whichever byte is corrupt', async () => {
  const disk = await diskWith([0, 1], [2, 3])
  disk.setBytes(pathOf(0), new Uint8Array(64 << 10))
  const sealed = disk.bytesOf(pathOf(0))
  const checkpointRow: PartitionCheckpoint = {
    topicId: IDENTITY.topicId,
    partition: 0,
    logStartOffset: 0,
    drainedOffset: 4,
    highWatermark: 4,
    segmentBaseOffset: 2,
    segmentBytes: disk.bytesOf(pathOf(2)).length,
    segmentFirstTimestamp: 1,
    segmentLargestTimestamp: 1,
    segmentLargestTimestampOffset: 0,
    leaderEpochs: [],
  }
  for (let position = 0; position < sealed.length; position++) {
    sealed[position]! ^= 0xff
    const { endOffset, segments } = await recover(disk, { checkpointRow })
    if (endOffset !== 4 || segments[0]!.drainedBytes !== sealed.length || disk.bytesOf(pathOf(0)) !== sealed) {
      expect.fail(`byte ${position}`)
    }
    sealed[position] = 0
  }
})

test('recovery truncates nothing that another broker had fsynced, whichever bit is flipped', async () => {
  const native = loadNative()
  const bases = [0, 3, 6]
  const disk = await diskWith([0, 1, 2], [3, 4, 5], [6, 7])
  const whole = new Map(bases.map((base) => [base, Uint8Array.from(disk.bytesOf(pathOf(base)))]))
  const lengths = () => bases.map((base) => disk.names.get(pathOf(base))?.live.length)
  const expected = lengths()
  let accepted = 0
  for (const mayHaveGaps of [false, true]) {
    for (const [base, bytes] of whole) {
      for (let bit = 0; bit < bytes.length * 8; bit++) {
        const corrupt = bytes.slice()
        corrupt[bit >> 3]! ^= 1 << (bit & 7)
        disk.setBytes(pathOf(base), corrupt)
        const end = await recover(disk, { mayHaveGaps, syncedOffset: 8, isForeign: true, crc32c: native.crc32c }).then(
          ({ endOffset }) => endOffset,
          () => null,
        )
        const place = `bit ${bit & 7} of byte ${bit >> 3} of segment ${base}, gaps ${mayHaveGaps}`
        if (end !== null) accepted++
        if (end !== null && end !== 8) expect.fail(`${place}: it ends at ${end}`)
        if (`${lengths()}` !== `${expected}`) expect.fail(`${place}: ${lengths()} bytes are left of ${expected}`)
      }
      disk.setBytes(pathOf(base), bytes)
    }
  }
  // Flips in leader epochs go unnoticed, since no CRC covers them.
  expect(accepted).toBe(2 * 8 * 32)
})

test('a missing segment of another broker does not cause the later ones to be removed', async () => {
  const disk = await diskWith([0, 1, 2], [6, 7])
  await expect(recover(disk, { syncedOffset: 8, isForeign: true })).rejects.toThrow(/synced up to 8/)
  expect(disk.names.has(pathOf(6))).toBe(true)
})

test('a log continues at the base offset of its only segment, even if nothing in it is intact, and after another crash', async () => {
  const disk = new FakeDisk()
  await disk.open(pathOf(40), 'write')
  disk.setBytes(pathOf(40), new Uint8Array(100).fill(7))
  expect(await recover(disk)).toMatchObject({ logStartOffset: 40, endOffset: 40 })
  expect(await recover(disk.afterPowerCut(seededRandom(1)))).toMatchObject({ logStartOffset: 40, endOffset: 40 })
})

test.each([
  [true, undefined],
  [false, true],
])('half a batch after a gap is an unfinished write if the log is sparse: %s', async (isSparse, isShort) => {
  const disk = await diskWith([0, 1])
  const half = batchOf(['v'.repeat(200)], { baseOffset: 9 }).subarray(0, 130)
  disk.setBytes(pathOf(0), Buffer.concat([disk.bytesOf(pathOf(0)), half]))
  const config = topicSettings(new Map([['millrace.durability', 'os']]), () => undefined)
  const { endOffset, damage } = await recover(disk, { config, isSparse, lastStop: 'kill' })
  expect([endOffset, damage?.isShort]).toEqual([2, isShort])
})

test.each([
  [2 ** 30, 2 ** 30 + 1],
  [2 ** 40, 2],
])('after a power cut, a sparse log whose last batch has the offset %d ends at %d', async (baseOffset, expectedEnd) => {
  const disk = await diskWith([0, 1])
  disk.setBytes(pathOf(0), Buffer.concat([disk.bytesOf(pathOf(0)), batchOf(['v'], { baseOffset })]))
  const config = topicSettings(new Map([['millrace.durability', 'os']]), () => undefined)
  const { endOffset } = await recover(disk, { config, isSparse: true, lastStop: 'power cut' })
  expect(endOffset).toBe(expectedEnd)
})
