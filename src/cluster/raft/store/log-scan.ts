// Scans a segment of the metadata log at a start, batch by batch, and tells a torn tail from corruption.
//
// Each batch is written and fsynced before the next is begun. So whatever precedes a valid batch was once whole on
// disk: if it is invalid now, it is corrupt, and truncating there would lose acknowledged records. Only an invalid
// batch with nothing valid after it may be one that a crash interrupted. Any of several batches that were written
// together may be torn, so for them "after" means after all of them (written-together.ts).
//
// The control thread runs this. Its memory is one window, which grows to the largest batch.
import type { Crc32c } from '../../../base/lib/crc32c.ts'
import type { DiskFile } from '../../../base/lib/env.ts'
import { readAround } from '../../../base/lib/read-around.ts'
import { SECTOR_BYTES } from '../../../base/lib/units.ts'
import {
  BATCH_HEADER_BYTES,
  BATCH_MAGIC,
  batchBaseOffset,
  batchBytes,
  batchCompression,
  batchLastOffset,
  batchLastOffsetDelta,
  batchLeaderEpoch,
  batchMagic,
  batchRecordCount,
  isBatchIntact,
} from '../../../base/wire/record-batch.ts'

const WINDOW_BYTES = 1024 * 1024
const BASE_OFFSET_BYTES = 8

/** The log differs from what was written. The error names file and position, and is never repaired by truncation. */
export class CorruptLogError extends Error {
  override name = 'CorruptLogError'
  readonly file: string
  readonly position: number

  constructor(file: string, position: number, what: string) {
    super(`${file} is corrupt at position ${position}: ${what}`)
    this.file = file
    this.position = position
  }
}

export interface ScanState {
  /** The offset that the next batch must have. */
  nextOffset: number
  lastEpoch: number
  /** No batch can have a later epoch, since quorum-state has each epoch on disk before any batch does. */
  readonly epochMax: number
  /** The scan stops at this offset. */
  readonly endMax?: number
  /** The bytes that are scanned in one turn of the event loop. */
  readonly windowBytes?: number
}

export type OnBatch = (bytes: Uint8Array, view: DataView, at: number) => void

/** Returns the position at which the valid batches end, and advances `state`. */
export async function scanSegment(file: DiskFile, state: ScanState, crc32c: Crc32c, onBatch: OnBatch): Promise<number> {
  const size = await file.size()
  const window = new Window(file, size, state.windowBytes)
  const endMax = state.endMax ?? Number.POSITIVE_INFINITY
  let position = 0
  while (position < size && state.nextOffset < endMax) {
    const at = await window.show(position, BATCH_HEADER_BYTES)
    if (at < 0) break
    const length = batchBytes(window.view, at)
    if (length < BATCH_HEADER_BYTES || length > size - position) break
    const start = await window.show(position, length)
    if (!isBatchIntact(window.bytes.subarray(start, start + length), crc32c)) break
    const offset = batchBaseOffset(window.view, start)
    if (offset !== state.nextOffset && spansSectors(position, BASE_OFFSET_BYTES)) break
    const contradiction = contradictionOf(window.view, start, state)
    if (contradiction !== null) throw new CorruptLogError(file.path, position, contradiction)
    onBatch(window.bytes, window.view, start)
    state.nextOffset = batchLastOffset(window.view, start) + 1
    state.lastEpoch = batchLeaderEpoch(window.view, start)
    position += length
  }
  return position
}

/** Whether the bytes are intact batches without a gap, of which the first holds `offset`. */
export function areConsecutiveBatches(bytes: Uint8Array, offset: number, crc32c: Crc32c): boolean {
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length)
  let nextOffset = offset
  for (let at = 0; at < bytes.length; at += batchBytes(view, at)) {
    const length = bytes.length - at < BATCH_HEADER_BYTES ? 0 : batchBytes(view, at)
    if (length < BATCH_HEADER_BYTES || length > bytes.length - at) return false
    const baseOffset = batchBaseOffset(view, at)
    const isNext = at === 0 ? baseOffset <= offset && offset <= batchLastOffset(view, at) : baseOffset === nextOffset
    if (!isNext || !isBatchIntact(bytes.subarray(at, at + length), crc32c)) return false
    nextOffset = batchLastOffset(view, at) + 1
  }
  return true
}

/** Returns the position of an intact batch at or after `from` that begins with `offsetMin` or later, or -1. */
export async function findLaterBatch(file: DiskFile, from: number, offsetMin: number, crc32c: Crc32c): Promise<number> {
  const size = await file.size()
  const window = new Window(file, size)
  for (let position = from; position + BATCH_HEADER_BYTES <= size; position++) {
    const at = await window.show(position, BATCH_HEADER_BYTES)
    if (batchMagic(window.view, at) !== BATCH_MAGIC || batchBaseOffset(window.view, at) < offsetMin) continue
    const length = batchBytes(window.view, at)
    if (length < BATCH_HEADER_BYTES || length > size - position) continue
    const start = await window.show(position, length)
    if (isBatchIntact(window.bytes.subarray(start, start + length), crc32c)) return position
  }
  return -1
}

/**
 * The CRC does not cover the base offset and the leader epoch. If the CRC is right, and so is the length, which lies
 * between those two, then a torn write can only have lost the first bytes of the offset, and only if a sector ends
 * within it.
 */
function contradictionOf(view: DataView, at: number, state: ScanState): string | null {
  const offset = batchBaseOffset(view, at)
  const epoch = batchLeaderEpoch(view, at)
  if (offset !== state.nextOffset) return `a batch has the offset ${offset} instead of ${state.nextOffset}`
  if (epoch < state.lastEpoch || epoch > state.epochMax) {
    return `a batch has the epoch ${epoch}, which is not between ${state.lastEpoch} and ${state.epochMax}`
  }
  if (batchRecordCount(view, at) !== batchLastOffsetDelta(view, at) + 1) return 'a batch has offsets without a record'
  return batchCompression(view, at) === 0 ? null : 'a batch is compressed, as none in this log is'
}

function spansSectors(position: number, length: number): boolean {
  return Math.floor(position / SECTOR_BYTES) !== Math.floor((position + length - 1) / SECTOR_BYTES)
}

/** A part of the file in memory that moves forward with the reader. */
class Window {
  bytes: Uint8Array
  view: DataView
  private readonly file: DiskFile
  private readonly fileSize: number
  private from = 0
  private filled = 0

  constructor(file: DiskFile, fileSize: number, byteLength = WINDOW_BYTES) {
    this.bytes = new Uint8Array(byteLength)
    this.view = new DataView(this.bytes.buffer)
    this.file = file
    this.fileSize = fileSize
  }

  /** Loads `length` bytes from `position` into `bytes`. Returns their index there, or -1 if the file is too short. */
  async show(position: number, length: number): Promise<number> {
    if (position + length > this.fileSize) return -1
    if (position < this.from || position + length > this.from + this.filled) {
      if (length > this.bytes.length) {
        this.bytes = new Uint8Array(length)
        this.view = new DataView(this.bytes.buffer)
      }
      this.from = position
      this.filled = await readAround(this.file, this.bytes, position)
      if (this.filled < length) return -1
    }
    return position - this.from
  }
}
