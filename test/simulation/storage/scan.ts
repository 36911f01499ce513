// Reads the batches of a segment file. It shares only the record cursor with the node's code.
import { RecordCursor } from '../../../src/base/wire/record-cursor.ts'
import { crc32c } from '../../cluster/raft/crc32c.ts'

export interface ScannedBatch {
  readonly position: number
  readonly bytes: Uint8Array
  readonly baseOffset: number
  readonly lastOffset: number
  readonly leaderEpoch: number
  readonly maxTimestamp: number
  readonly producerId: number
  readonly producerEpoch: number
  readonly baseSequence: number
  readonly isTransactional: boolean
  /** A control batch, which has no values. */
  readonly isControl: boolean
  /** What a control batch says of its producer's transaction. */
  readonly ends: 'commit' | 'abort' | null
  /** A tombstone carries its value in a header. */
  readonly values: readonly string[]
  readonly offsets: readonly number[]
}

const HEADER_BYTES = 61
const TRANSACTIONAL = 0x10
const CONTROL = 0x20
const ABORT = 0
const text = new TextDecoder()
const cursor = new RecordCursor()
/** A cache by the bytes, which the fake disk never changes once they are fsynced. */
const scanned = new WeakMap<Uint8Array, readonly ScannedBatch[]>()

/** Throws if the file has anything but valid batches. `bytes` must never change. */
export function batchesIn(bytes: Uint8Array, path: string): readonly ScannedBatch[] {
  const known = scanned.get(bytes)
  if (known !== undefined) return known
  const batches: ScannedBatch[] = []
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length)
  for (let at = 0; at < bytes.length;) {
    const length = at + HEADER_BYTES > bytes.length ? 0 : view.getInt32(at + 8) + 12
    if (length < HEADER_BYTES || at + length > bytes.length) throw new Error(`${path}: no whole batch at ${at}`)
    if (crc32c(bytes, at + 21, length - 21, 0) !== view.getUint32(at + 17)) throw new Error(`${path}: bad CRC at ${at}`)
    const baseOffset = Number(view.getBigInt64(at))
    const values: string[] = []
    const offsets: number[] = []
    const attributes = view.getInt16(at + 21)
    const isControl = (attributes & CONTROL) !== 0
    let ends: ScannedBatch['ends'] = null
    cursor.reset(bytes, view, at, at + length)
    while (cursor.next()) {
      if (isControl) {
        ends = cursor.controlType === ABORT ? 'abort' : 'commit'
        continue
      }
      const isNull = cursor.valueLength < 0 && cursor.nextHeader()
      const from = isNull ? cursor.headerValueOffset : cursor.valueOffset
      const value = text.decode(bytes.subarray(from, from + (isNull ? cursor.headerValueLength : cursor.valueLength)))
      values.push(value.slice(0, value.indexOf(':')))
      offsets.push(baseOffset + cursor.offsetDelta)
    }
    batches.push({
      position: at,
      bytes: bytes.subarray(at, at + length),
      baseOffset,
      lastOffset: baseOffset + view.getInt32(at + 23),
      leaderEpoch: view.getInt32(at + 12),
      maxTimestamp: Number(view.getBigInt64(at + 35)),
      producerId: Number(view.getBigInt64(at + 43)),
      producerEpoch: view.getInt16(at + 51),
      baseSequence: view.getInt32(at + 53),
      isTransactional: (attributes & TRANSACTIONAL) !== 0,
      isControl,
      ends,
      values,
      offsets,
    })
    at += length
  }
  scanned.set(bytes, batches)
  return batches
}
