// Builds and decodes small logs, for tests of compaction.

import { crc32c } from '../../../src/base/lib/crc32c.ts'
import {
  batchAttributes,
  batchBaseOffset,
  batchBaseTimestamp,
  batchBytes,
  batchLastOffset,
  DELETE_HORIZON,
  TRANSACTIONAL,
} from '../../../src/base/wire/record-batch.ts'
import { type BatchOptions, RecordBatchBuilder } from '../../../src/base/wire/record-batch-builder.ts'
import { RecordCursor } from '../../../src/base/wire/record-cursor.ts'
import { KeyHash } from '../../../src/storage/cleaner/key-hash.ts'
import type { LogIdentity } from '../../../src/storage/log/identity.ts'
import { FakeDisk, fakeEnv } from '../../cluster/raft/fake-disk.ts'

export const IDENTITY: LogIdentity = {
  topic: 't',
  topicId: 'AAAAAAAAAAAAAAAAAAAAEQ',
  partition: 0,
  directory: 'data/t-0',
}
export const hash = new KeyHash(fakeEnv(new FakeDisk(), 1).random)

const builder = new RecordBatchBuilder(crc32c)

/** `'a=1'`, or `'a'` for a tombstone, or `'=1'` for a record without a key. */
export function batch(baseOffset: number, records: readonly string[], options: BatchOptions & { atMs?: number } = {}) {
  const { atMs = 1000, ...header } = options
  builder.begin({ baseOffset, ...header })
  for (const [i, record] of records.entries()) {
    const [key, value] = record.split('=')
    builder.add({
      timestampMs: atMs + i,
      key: key === '' ? null : Buffer.from(key!),
      value: value === undefined ? null : Buffer.from(value),
    })
  }
  return builder.finish().slice()
}

export function transactional(baseOffset: number, producerId: number, records: readonly string[]): Uint8Array {
  return batch(baseOffset, records, { producerId, producerEpoch: 0, baseSequence: 0, attributes: TRANSACTIONAL })
}

export function marker(baseOffset: number, producerId: number, type: number): Uint8Array {
  builder.begin({ baseOffset, producerId, producerEpoch: 0, attributes: TRANSACTIONAL })
  return builder.addControl(type, 1000, new Uint8Array(6)).finish().slice()
}

export interface Left {
  baseOffset: number
  lastOffset: number
  /** The records in the form that `batch` takes, with their offsets. */
  records: string[]
  horizonMs: number | null
  timesMs: number[]
}

/** Decodes a sequence of uncompressed batches. */
export function batchesIn(bytes: Uint8Array): Left[] {
  const found: Left[] = []
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength)
  const cursor = new RecordCursor()
  const text = (offset: number, length: number) => Buffer.from(bytes.subarray(offset, offset + length)).toString()
  for (let at = 0; at < bytes.length; at += batchBytes(view, at)) {
    const baseOffset = batchBaseOffset(view, at)
    const baseMs = batchBaseTimestamp(view, at)
    const hasHorizon = (batchAttributes(view, at) & DELETE_HORIZON) !== 0
    const left: Left = {
      baseOffset,
      lastOffset: batchLastOffset(view, at),
      records: [],
      horizonMs: hasHorizon ? baseMs : null,
      timesMs: [],
    }
    cursor.reset(bytes, view, at, bytes.length)
    while (cursor.next()) {
      const key = cursor.keyLength < 0 ? '' : text(cursor.keyOffset, cursor.keyLength)
      const value = cursor.valueLength < 0 ? '' : `=${text(cursor.valueOffset, cursor.valueLength)}`
      left.records.push(`${baseOffset + cursor.offsetDelta}:${key}${value}`)
      left.timesMs.push(baseMs + cursor.timestampDelta)
    }
    found.push(left)
  }
  return found
}
