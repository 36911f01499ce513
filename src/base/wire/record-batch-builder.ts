// Builds uncompressed record batches, for the metadata log, coordinators, transaction markers and tests. One thread
// owns it, and its memory is reused for the next batch.

import { assert } from '../lib/assert.ts'
import type { Crc32c } from '../lib/crc32c.ts'
import {
  BATCH_CRC_FROM,
  BATCH_HEADER_BYTES,
  type BatchHeader,
  CONTROL,
  emptyBatchHeader,
  NO_TIMESTAMP,
  setBatchCrc,
  setBatchHeader,
} from './record-batch.ts'
import { encodeText } from './text.ts'
import { Writer } from './writer.ts'

export interface RecordToAppend {
  timestampMs: number
  key?: Uint8Array | null
  value?: Uint8Array | null
  /** `keyBytes` is the name as it is stored, if that is not UTF-8. */
  headers?: readonly { key: string; keyBytes?: Uint8Array; value: Uint8Array | null }[]
}

export type BatchOptions = Partial<
  Pick<BatchHeader, 'baseOffset' | 'leaderEpoch' | 'attributes' | 'producerId' | 'producerEpoch' | 'baseSequence'>
>

const CONTROL_KEY_VERSION = 0

export class RecordBatchBuilder {
  private readonly crc32c: Crc32c
  private readonly batch = new Writer()
  private readonly record = new Writer()
  private readonly header: BatchHeader = emptyBatchHeader()

  constructor(crc32c: Crc32c) {
    this.crc32c = crc32c
  }

  get recordCount(): number {
    return this.header.recordCount
  }

  /** The size of the batch so far. */
  get bytes(): number {
    return this.batch.mark
  }

  begin(options: BatchOptions = {}): this {
    Object.assign(this.header, emptyBatchHeader(), options)
    this.batch.rewind()
    this.batch.reserve(BATCH_HEADER_BYTES)
    return this
  }

  add(record: RecordToAppend): this {
    const body = this.#beginRecord(record.timestampMs, record.key ?? null)
    writeBytes(body, record.value ?? null)
    const headers = record.headers ?? []
    body.writeVarint(headers.length)
    for (const { key, keyBytes, value } of headers) {
      writeBytes(body, keyBytes ?? encodeText(key))
      writeBytes(body, value)
    }
    writeBytes(this.batch, body.written())
    return this
  }

  /** Adds a record of another batch. `rest` has its value and headers, as they are encoded there. */
  addEncoded(timestampMs: number, key: Uint8Array | null, rest: Uint8Array): this {
    const body = this.#beginRecord(timestampMs, key)
    body.writeRaw(rest)
    writeBytes(this.batch, body.written())
    return this
  }

  /** Returns the record's body, which is written up to its key. */
  #beginRecord(timestampMs: number, key: Uint8Array | null): Writer {
    const { header, record: body } = this
    if (header.recordCount === 0) header.baseTimestamp = timestampMs
    header.maxTimestamp = Math.max(header.maxTimestamp, timestampMs)
    header.lastOffsetDelta = header.recordCount

    body.rewind()
    body.writeInt8(0)
    body.writeVarlong(timestampMs - header.baseTimestamp)
    body.writeVarint(header.recordCount++)
    writeBytes(body, key)
    return body
  }

  /** Adds a control record, which makes the batch a control batch. */
  addControl(type: number, timestampMs: number, value: Uint8Array): this {
    this.header.attributes |= CONTROL
    const key = Uint8Array.of(0, CONTROL_KEY_VERSION, type >> 8, type)
    return this.add({ timestampMs, key, value })
  }

  /** Returns the finished batch, whose bytes are valid until the next `begin`. */
  finish(): Uint8Array {
    const { batch, header } = this
    assert(header.recordCount > 0, 'a batch has a record')
    const { bytes, view, start } = batch
    setBatchHeader(view, start, batch.mark, 0, header)
    setBatchCrc(view, start, this.crc32c(bytes, start + BATCH_CRC_FROM, batch.mark - BATCH_CRC_FROM, 0))
    return batch.written()
  }
}

/** Writes bytes as a record holds them: after a varint length, which is -1 for null. */
function writeBytes(writer: Writer, bytes: Uint8Array | null): void {
  writer.writeVarint(bytes === null ? -1 : bytes.length)
  if (bytes !== null) writer.writeRaw(bytes)
}

/** Builds a batch without records, as compaction leaves one, which takes a reader beyond `offset`. */
export function emptyBatchAt(
  offset: number,
  leaderEpoch: number,
  crc32c: Crc32c,
  maxTimestamp = NO_TIMESTAMP,
): Uint8Array {
  const bytes = new Uint8Array(BATCH_HEADER_BYTES)
  const view = new DataView(bytes.buffer)
  setBatchHeader(view, 0, bytes.length, 0, {
    ...emptyBatchHeader(),
    baseOffset: offset,
    lastOffsetDelta: 0,
    leaderEpoch,
    maxTimestamp,
  })
  setBatchCrc(view, 0, crc32c(bytes, BATCH_CRC_FROM, bytes.length - BATCH_CRC_FROM, 0))
  return bytes
}
