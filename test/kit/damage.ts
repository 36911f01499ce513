// Damages segment files as a disk does: in place, and without changing their modification time.
import { closeSync, fstatSync, futimesSync, openSync, readdirSync, readFileSync, readSync, writeSync } from 'node:fs'
import { join } from 'node:path'
import { batchBaseOffset, batchLastOffset } from '../../src/base/wire/record-batch.ts'
import { forEachBatch } from './batches.ts'

export const SECTOR_BYTES = 4096

/** The positions of some fields within a batch. The CRC covers only the last. */
export const FIELD = { baseOffset: 7, length: 10, leaderEpoch: 15, magic: 16, crc: 18, record: 70 } as const

export interface StoredBatch {
  readonly path: string
  readonly position: number
  readonly length: number
  readonly from: number
  readonly to: number
}

/** Returns the paths of a partition's segments, the oldest first. */
export function segmentsIn(directory: string): string[] {
  const names = readdirSync(directory).filter((name) => name.endsWith('.log'))
  return names.sort().map((name) => join(directory, name))
}

export function storedBatchesIn(directory: string): StoredBatch[] {
  const batches: StoredBatch[] = []
  for (const path of segmentsIn(directory)) {
    forEachBatch(readFileSync(path), (view, position, length) => {
      batches.push({
        path,
        position,
        length,
        from: batchBaseOffset(view, position),
        to: batchLastOffset(view, position) + 1,
      })
    })
  }
  return batches
}

/** Returns the batch with that offset, which must be in a segment already. */
export function storedBatchAt(directory: string, offset: number): StoredBatch {
  const batch = storedBatchesIn(directory).find(({ from, to }) => from <= offset && offset < to)
  if (batch === undefined) throw new Error(`no segment of ${directory} has offset ${offset}`)
  return batch
}

export function flipBit(path: string, position: number, mask = 0x10): void {
  change(path, position, 1, (bytes) => bytes.map((byte) => byte ^ mask))
}

/** Zeroes the sector that contains the position. */
export function zeroSector(path: string, position: number): void {
  change(path, position - (position % SECTOR_BYTES), SECTOR_BYTES, (bytes) => bytes.fill(0))
}

/** The calls are synchronous, since a broker in this process could look between them. */
function change(path: string, position: number, length: number, changed: (bytes: Uint8Array) => Uint8Array): void {
  const file = openSync(path, 'r+')
  const { atime, mtimeMs } = fstatSync(file)
  const bytes = new Uint8Array(length)
  const read = readSync(file, bytes, 0, length, position)
  writeSync(file, changed(bytes), 0, read, position)
  futimesSync(file, atime, (Math.floor(mtimeMs) + 0.5) / 1000)
  closeSync(file)
}
