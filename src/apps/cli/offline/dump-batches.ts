// Dumps the batches of a segment, the metadata log or a metadata snapshot, optionally with their records.

import { decompressedBatch } from '../../../base/compression/record-batches.ts'
import { withFile } from '../../../base/lib/with-file.ts'
import { Codec } from '../../../base/model/codec.ts'
import {
  batchAttributes,
  batchBaseOffset,
  batchBaseSequence,
  batchBaseTimestamp,
  batchBytes,
  batchCompression,
  batchIsControl,
  batchIsTransactional,
  batchLastOffset,
  batchLeaderEpoch,
  batchMaxTimestamp,
  batchProducerEpoch,
  batchProducerId,
  batchRecordCount,
  ControlType,
  isBatchIntact,
  LOG_APPEND_TIME,
} from '../../../base/wire/record-batch.ts'
import { RecordCursor } from '../../../base/wire/record-cursor.ts'
import { MetadataDecoder } from '../../../cluster/raft/store/record-codec.ts'
import { forEachBatch } from '../../../storage/log/read/batch-iteration.ts'
import { type DumpContext, LONGEST_BATCH_BYTES, type Row } from './dump-context.ts'
import { hiddenMetadataIn, withoutSecrets } from './hidden-secrets.ts'

const CODECS = Object.keys(Codec).map((name) => name.toLowerCase())
const CONTROLS = Object.fromEntries(Object.entries(ControlType).map(([name, type]) => [type, name]))
const decoder = new MetadataDecoder()

/** Resolves to a description of the corruption, or to null if the file is intact. */
export function dumpBatches(context: DumpContext, path: string, isMetadata: boolean): Promise<string | null> {
  return withFile(context.disk, path, async (file) => {
    const size = await file.size()
    let position = 0
    let damaged = 0
    const end = await forEachBatch(file, 0, size, {
      mayFollow: (view, at) => batchBytes(view, at) <= LONGEST_BATCH_BYTES,
      onBatch: (bytes) => {
        const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length)
        const isIntact = isBatchIntact(bytes, context.crc32c)
        if (!isIntact) damaged++
        context.emit({ ...batchRow(view, position), isIntact })
        if (context.withRecords && isIntact) dumpRecords(context, bytes, view, isMetadata)
        position += bytes.length
        return true
      },
    })
    if (end < size) return `${size - end} bytes from byte ${end} on are not a complete batch`
    return damaged === 0 ? null : `${damaged} batches are corrupt`
  })
}

/** Describes the batch at the start of `view`. */
export function batchRow(view: DataView, position: number): Row {
  return {
    position,
    baseOffset: batchBaseOffset(view, 0),
    lastOffset: batchLastOffset(view, 0),
    records: batchRecordCount(view, 0),
    bytes: batchBytes(view, 0),
    leaderEpoch: batchLeaderEpoch(view, 0),
    producerId: batchProducerId(view, 0),
    producerEpoch: batchProducerEpoch(view, 0),
    baseSequence: batchBaseSequence(view, 0),
    maxTimestamp: batchMaxTimestamp(view, 0),
    codec: CODECS[batchCompression(view, 0)] ?? batchCompression(view, 0),
    isTransactional: batchIsTransactional(view, 0),
    isControl: batchIsControl(view, 0),
  }
}

/** For a batch that cannot be decoded, the reason is emitted instead of its records. */
export function dumpRecords({ emit }: DumpContext, bytes: Uint8Array, view: DataView, isMetadata: boolean): void {
  try {
    if (isMetadata && !batchIsControl(view, 0)) {
      const { records, setAside } = decoder.decode(bytes, view, 0)
      const first = batchBaseOffset(view, 0)
      for (const [i, record] of records.entries()) {
        const offset = first + i
        emit(
          setAside?.has(offset)
            ? { offset, setAside: setAside.get(offset) }
            : { offset, record: withoutSecrets(record) },
        )
      }
    } else for (const row of recordRows(bytes, view)) emit(row)
  } catch (error) {
    emit({ unreadable: (error as Error).message })
  }
}

function* recordRows(batch: Uint8Array, header: DataView): Generator<Row> {
  const bytes = batchCompression(header, 0) === Codec.None ? batch : decompressedBatch(batch, LONGEST_BATCH_BYTES)
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length)
  const isAppendTime = (batchAttributes(view, 0) & LOG_APPEND_TIME) !== 0
  const cursor = new RecordCursor()
  cursor.reset(bytes, view, 0, bytes.length)
  while (cursor.next()) {
    const offset = batchBaseOffset(view, 0) + cursor.offsetDelta
    const timestamp = isAppendTime ? batchMaxTimestamp(view, 0) : batchBaseTimestamp(view, 0) + cursor.timestampDelta
    if (batchIsControl(view, 0)) {
      yield { offset, timestamp, control: CONTROLS[cursor.controlType] ?? cursor.controlType }
      continue
    }
    const record = cursor.keyLength < 0 ? hiddenMetadataIn(bytes, view, cursor.valueOffset, cursor.valueLength) : null
    if (record !== null) {
      yield { offset, timestamp, record }
      continue
    }
    const headers: unknown[] = []
    const key = shown(bytes, cursor.keyOffset, cursor.keyLength)
    const value = shown(bytes, cursor.valueOffset, cursor.valueLength)
    while (cursor.nextHeader()) {
      headers.push([
        shown(bytes, cursor.headerKeyOffset, cursor.headerKeyLength),
        shown(bytes, cursor.headerValueOffset, cursor.headerValueLength),
      ])
    }
    yield { offset, timestamp, key, value, ...(headers.length === 0 ? {} : { headers }) }
  }
}

/** Returns UTF-8 as a string, and other bytes as `{ base64 }`. */
function shown(bytes: Uint8Array, offset: number, length: number): string | { base64: string } | null {
  if (length < 0) return null
  const part = bytes.subarray(offset, offset + length)
  try {
    return new TextDecoder('utf-8', { fatal: true, ignoreBOM: true }).decode(part)
  } catch {
    return { base64: Buffer.from(part.buffer, part.byteOffset, part.length).toString('base64') }
  }
}
