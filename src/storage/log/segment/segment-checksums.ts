// The sidecar of a sealed segment, `<base offset>.checksums`: a checksum for each block, which also detects corruption
// of the bytes that a batch's CRC does not cover. Little-endian:
//
//    0  u32  magic "MSUM"                        24  i64  when the segment's file was last changed, ms since 1970
//    4  u32  CRC-32C of all that follows         32  i64  when it was last read and found intact
//    8  u32  version                             40  u32  CRC-32C of each block
//   12  u32  bytes of a block
//   16  u64  bytes of the segment
//
// Like an index, it is written without fsync, and rebuilt if it is torn or describes another file. Apache Kafka ignores
// files with this extension.
import type { Crc32c } from '../../../base/lib/crc32c.ts'
import type { Disk } from '../../../base/lib/env.ts'
import { getInt64Little, setInt64Little } from '../../../base/lib/int64.ts'
import { type CorruptRange, type Segment, segmentPath } from './segment.ts'

const MAGIC = 0x4d55534d
const VERSION = 1
const HEADER_BYTES = 40
const CRC_FROM = 8
export const BLOCK_BYTES = 16 << 10

export interface SegmentChecksums {
  readonly segmentBytes: number
  readonly modifiedMs: number
  readonly checkedMs: number
  readonly blocks: Uint32Array
}

export function checksumsBytes(segmentBytes: number): number {
  return HEADER_BYTES + Math.ceil(segmentBytes / BLOCK_BYTES) * 4
}

export function encodeChecksums(checksums: SegmentChecksums, crc32c: Crc32c): Uint8Array {
  const { segmentBytes, modifiedMs, checkedMs, blocks } = checksums
  const bytes = new Uint8Array(checksumsBytes(segmentBytes))
  const view = new DataView(bytes.buffer)
  view.setUint32(0, MAGIC, true)
  view.setUint32(8, VERSION, true)
  view.setUint32(12, BLOCK_BYTES, true)
  setInt64Little(view, 16, segmentBytes)
  setInt64Little(view, 24, modifiedMs)
  setInt64Little(view, 32, checkedMs)
  for (const [i, block] of blocks.entries()) view.setUint32(HEADER_BYTES + i * 4, block, true)
  view.setUint32(4, crc32c(bytes, CRC_FROM, bytes.length - CRC_FROM, 0), true)
  return bytes
}

export function checksumsPath({ identity, baseOffset }: Segment): string {
  return segmentPath(identity.directory, baseOffset, 'checksums')
}

/**
 * Resolves to null if there are no checksums for the segment's current file, whose modification time is `modifiedMs`.
 */
export async function readChecksums(
  disk: Disk,
  segment: Segment,
  modifiedMs: number,
  crc32c: Crc32c,
): Promise<SegmentChecksums | null> {
  const path = checksumsPath(segment)
  if (!(await disk.exists(path))) return null
  const file = await disk.open(path, 'read')
  try {
    // One extra byte detects a file that is too long.
    const bytes = new Uint8Array(checksumsBytes(segment.drainedBytes) + 1)
    const checksums = decodeChecksums(bytes.subarray(0, await file.read(bytes, 0)), crc32c)
    return checksums?.modifiedMs === modifiedMs && checksums.segmentBytes === segment.drainedBytes ? checksums : null
  } finally {
    await file.close()
  }
}

/** Returns null if the file is torn or corrupt, or has another version. */
export function decodeChecksums(bytes: Uint8Array, crc32c: Crc32c): SegmentChecksums | null {
  if (bytes.length < HEADER_BYTES) return null
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length)
  const segmentBytes = getInt64Little(view, 16)
  const isIntact =
    view.getUint32(0, true) === MAGIC &&
    view.getUint32(8, true) === VERSION &&
    view.getUint32(12, true) === BLOCK_BYTES &&
    bytes.length === checksumsBytes(segmentBytes) &&
    view.getUint32(4, true) === crc32c(bytes, CRC_FROM, bytes.length - CRC_FROM, 0)
  if (!isIntact) return null
  const blocks = new Uint32Array((bytes.length - HEADER_BYTES) / 4)
  for (let i = 0; i < blocks.length; i++) blocks[i] = view.getUint32(HEADER_BYTES + i * 4, true)
  return { segmentBytes, modifiedMs: getInt64Little(view, 24), checkedMs: getInt64Little(view, 32), blocks }
}

/**
 * Computes the block checksums of a segment that is read from its beginning, in pieces of any length that may overlap.
 */
export class BlockSums {
  readonly blocks: Uint32Array
  readonly #segmentBytes: number
  readonly #crc32c: Crc32c
  #end = 0

  constructor(segmentBytes: number, crc32c: Crc32c) {
    this.blocks = new Uint32Array(Math.ceil(segmentBytes / BLOCK_BYTES))
    this.#segmentBytes = segmentBytes
    this.#crc32c = crc32c
  }

  take(bytes: Uint8Array, position: number): void {
    const end = Math.min(position + bytes.length, this.#segmentBytes)
    while (this.#end >= position && this.#end < end) {
      const block = Math.floor(this.#end / BLOCK_BYTES)
      const length = Math.min((block + 1) * BLOCK_BYTES, end) - this.#end
      this.blocks[block] = this.#crc32c(bytes, this.#end - position, length, this.blocks[block]!)
      this.#end += length
    }
  }
}

/** Returns the ranges of blocks whose checksums differ from the expected ones. */
export function differences(expected: SegmentChecksums, blocks: Uint32Array): CorruptRange[] {
  const ranges: CorruptRange[] = []
  for (const [i, block] of blocks.entries()) {
    if (block === expected.blocks[i]) continue
    const from = i * BLOCK_BYTES
    const to = Math.min(from + BLOCK_BYTES, expected.segmentBytes)
    const last = ranges.at(-1)
    if (last?.to === from) ranges[ranges.length - 1] = { from: last.from, to }
    else ranges.push({ from, to })
  }
  return ranges
}
