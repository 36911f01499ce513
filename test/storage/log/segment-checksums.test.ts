// The block checksums of a sealed segment detect the corruption of any byte.
import { expect, test } from 'vitest'
import { loadNative } from '../../../src/base/native/load.ts'
import {
  BlockSums,
  decodeChecksums,
  differences,
  encodeChecksums,
} from '../../../src/storage/log/segment/segment-checksums.ts'
import { batchOf } from '../../kit/batches.ts'
import { seededRandom } from '../../kit/random.ts'

const SEGMENT_BYTES = 64 << 10
const { crc32c } = loadNative()

/** The last batch is partial, which does not matter to checksums. */
function segment(): Uint8Array {
  const batch = batchOf(['a', 'b'.repeat(700), 'c'])
  const bytes = new Uint8Array(SEGMENT_BYTES)
  for (let at = 0; at < bytes.length; at += batch.length) bytes.set(batch.subarray(0, bytes.length - at), at)
  return bytes
}

function sumsOf(bytes: Uint8Array): Uint32Array {
  const sums = new BlockSums(bytes.length, crc32c)
  sums.take(bytes, 0)
  return sums.blocks
}

const checksumsOf = (bytes: Uint8Array) => ({
  segmentBytes: bytes.length,
  modifiedMs: 1_700_000_000_123,
  checkedMs: 1_700_000_111_456,
  blocks: sumsOf(bytes),
})

test('every byte of a segment that changes is found, in its block', () => {
  const bytes = segment()
  const checksums = checksumsOf(bytes)
  expect(differences(checksums, sumsOf(bytes))).toEqual([])
  const random = seededRandom(1)
  const missed: number[] = []
  for (let position = 0; position < bytes.length; position++) {
    const flipped = (random() % 255) + 1
    bytes[position]! ^= flipped
    const found = differences(checksums, sumsOf(bytes))
    if (found.length !== 1 || found[0]!.from > position || found[0]!.to <= position) missed.push(position)
    bytes[position]! ^= flipped
  }
  expect(missed).toEqual([])
})

test('pieces of any length, some of them read twice, give the same checksums', () => {
  const bytes = segment().subarray(0, SEGMENT_BYTES - 1234)
  const random = seededRandom(2)
  for (let run = 0; run < 50; run++) {
    const sums = new BlockSums(bytes.length, crc32c)
    for (let end = 0; end < bytes.length;) {
      const from = Math.max(0, end - (random() % 3000))
      end = Math.min(bytes.length, end + 1 + (random() % 40_000))
      sums.take(bytes.subarray(from, end), from)
    }
    expect(sums.blocks).toEqual(sumsOf(bytes))
  }
})

test('the file is read back as written, and any change invalidates it', () => {
  const checksums = checksumsOf(segment())
  const bytes = encodeChecksums(checksums, crc32c)
  expect(decodeChecksums(bytes, crc32c)).toEqual(checksums)
  for (let position = 0; position < bytes.length; position++) {
    bytes[position]! ^= 1
    expect(decodeChecksums(bytes, crc32c), `${position}`).toBeNull()
    bytes[position]! ^= 1
  }
  expect(decodeChecksums(bytes.subarray(0, bytes.length - 1), crc32c)).toBeNull()
  expect(decodeChecksums(bytes.subarray(0, 3), crc32c)).toBeNull()
})
