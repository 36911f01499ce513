// A scan separates the intact batches of a segment from its damage, and accounts for every byte and every offset.
import { expect, test } from 'vitest'
import { crc32c } from '../../../src/base/lib/crc32c.ts'
import { DiskError } from '../../../src/base/lib/env.ts'
import { batchBaseOffset, batchLastOffset } from '../../../src/base/wire/record-batch.ts'
import { scanSegment } from '../../../src/storage/log/read/segment-scan.ts'
import { batchOf } from '../../kit/batches.ts'

const FIRST_OFFSET = 1000
const RECORDS = 3

/** Builds a segment whose batches have these sizes of values, with `gap` offsets missing before each. */
function segmentOf(valueBytes: readonly number[], gap = 0) {
  let offset = FIRST_OFFSET
  let position = 0
  const batches = valueBytes.map((length) => {
    const bytes = batchOf(['a', 'b', 'c'.repeat(length)])
    bytes.writeBigInt64BE(BigInt(offset + gap))
    const batch = { bytes, position, from: offset + gap }
    offset += gap + RECORDS
    position += bytes.length
    return batch
  })
  return { batches, bytes: Buffer.concat(batches.map(({ bytes }) => bytes)), endOffset: offset, hasGaps: gap > 0 }
}

type TestSegment = ReturnType<typeof segmentOf>

async function scan({ bytes: whole, endOffset, hasGaps }: TestSegment, bytes: Buffer, badSector = -1) {
  const read = async (into: Uint8Array, position: number) => {
    const isBad = badSector >= 0 && position < badSector + 4096 && position + into.length > badSector
    if (isBad) throw new DiskError('read', 'segment', 'EIO')
    return position >= bytes.length ? 0 : bytes.copy(into, 0, position)
  }
  const offsets = { from: FIRST_OFFSET, to: endOffset }
  const intact: number[] = []
  const missing: [number, number][] = []
  let end = 0
  await scanSegment(
    { read },
    { crc32c, position: 0, size: whole.length, offsets, mayLack: () => hasGaps },
    {
      onBatch: (batch, view, at, position) => {
        expect([position, batchLastOffset(view, at)]).toEqual([end, batchBaseOffset(view, at) + RECORDS - 1])
        intact.push(batchBaseOffset(view, at))
        end += batch.length
      },
      onDamage: (damage) => {
        expect(damage.bytes.from).toBe(end)
        missing.push([damage.offsets.from, damage.offsets.to])
        end = damage.bytes.to
      },
    },
  )
  expect(end).toBe(whole.length)
  return { intact, missing }
}

test.each([0, 5])('an intact segment with gaps of %i offsets has no damage', async (gap) => {
  const segment = segmentOf([10, 600_000, 10, 300_000], gap)
  expect(await scan(segment, segment.bytes)).toEqual({ intact: segment.batches.map(({ from }) => from), missing: [] })
})

test('any flipped bit costs its own batch and no other', async () => {
  const segment = segmentOf([5, 9, 7])
  for (const { position, bytes, from } of segment.batches) {
    const others = segment.batches.map((batch) => batch.from).filter((offset) => offset !== from)
    for (let bit = 0; bit < bytes.length * 8; bit++) {
      const byte = bit >> 3
      // Only the epoch cache can judge the leader epoch.
      if (byte >= 12 && byte < 16) continue
      const damaged = Buffer.from(segment.bytes)
      damaged[position + byte]! ^= 1 << (bit & 7)
      const found = await scan(segment, damaged)
      expect(found, `bit ${bit} of offset ${from}`).toEqual({ intact: others, missing: [[from, from + RECORDS]] })
    }
  }
})

test('in a compacted segment, a base offset that overtakes the next batch is never taken', async () => {
  const segment = segmentOf([5, 5, 5, 5, 5, 5], 4)
  const { position, from } = segment.batches[1]!
  const damaged = Buffer.from(segment.bytes)
  damaged.writeBigInt64BE(BigInt(from + 16), position)
  const { intact, missing } = await scan(segment, damaged)
  const [first, , , ...rest] = segment.batches.map((batch) => batch.from)
  expect(intact).toEqual([first, ...rest])
  expect(missing).toEqual([[first! + RECORDS, rest[0]]])
})

test.each(['zeros', 'EIO'])('a sector that reads as %s costs the batches that touch it', async (kind) => {
  const segment = segmentOf(Array.from({ length: 12 }, (_, i) => 900 * i + 50))
  for (let sector = 0; sector < segment.bytes.length; sector += 4096) {
    const zeroed = Buffer.from(segment.bytes).fill(0, sector, Math.min(sector + 4096, segment.bytes.length))
    const isTouched = ({ position, bytes }: TestSegment['batches'][number]) =>
      position < sector + 4096 && position + bytes.length > sector
    const touched = segment.batches.filter(isTouched)
    expect(await (kind === 'EIO' ? scan(segment, segment.bytes, sector) : scan(segment, zeroed))).toEqual({
      intact: segment.batches.filter((batch) => !isTouched(batch)).map(({ from }) => from),
      missing: [[touched[0]!.from, touched.at(-1)!.from + RECORDS]],
    })
  }
})

test.each([0, 4])('a batch whose base offset a bad sector has lowered is not taken, with gaps of %i', async (gap) => {
  const lengths = Array.from({ length: 512 }, (_, length) => length)
  const segment = lengths
    .map((length) => segmentOf([length, 5, 5, 5], gap))
    .find(({ batches }) => batches[1]!.position === 504)!
  const damaged = Buffer.from(segment.bytes).fill(0, 0, 512)
  // Zeros are what a segment at offset 0 expects there.
  damaged.writeBigInt64BE(BigInt(FIRST_OFFSET), 504)
  const rest = segment.batches.slice(2).map(({ from }) => from)
  expect(await scan(segment, damaged)).toEqual({ intact: rest, missing: [[FIRST_OFFSET, rest[0]]] })
})

test('a short file lacks everything after its last whole batch', async () => {
  const segment = segmentOf([5, 9, 7])
  for (let length = 0; length < segment.bytes.length; length++) {
    const whole = segment.batches.filter(({ position, bytes }) => position + bytes.length <= length)
    expect(await scan(segment, segment.bytes.subarray(0, length))).toEqual({
      intact: whole.map(({ from }) => from),
      missing: [[FIRST_OFFSET + whole.length * RECORDS, segment.endOffset]],
    })
  }
})

test('a batch within the value of a damaged one is not taken for a record of the log', async () => {
  const inner = batchOf(['x', 'y', 'z'])
  inner.writeBigInt64BE(BigInt(FIRST_OFFSET + 1))
  const outer = batchOf(['a', { value: Buffer.concat([inner, Buffer.alloc(100, 1)]) }, 'c'])
  outer.writeBigInt64BE(BigInt(FIRST_OFFSET))
  const after = segmentOf([5, 5, 5]).batches.slice(1)
  const bytes = Buffer.concat([outer, ...after.map((batch) => batch.bytes)])
  const segment = { batches: [], bytes, endOffset: FIRST_OFFSET + 3 * RECORDS, hasGaps: false }
  expect(await scan(segment, Buffer.from(bytes).fill(0, 0, 30))).toEqual({
    intact: after.map(({ from }) => from),
    missing: [[FIRST_OFFSET, FIRST_OFFSET + RECORDS]],
  })
})
