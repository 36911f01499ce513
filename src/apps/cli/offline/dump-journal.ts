// Dumps a journal file's writes with their entries, and a checkpoint's row for each partition.

import type { DiskFile } from '../../../base/lib/env.ts'
import { withFile } from '../../../base/lib/with-file.ts'
import { uuidFromBytes } from '../../../base/model/uuid.ts'
import { BATCH_HEADER_BYTES, batchRecordCount, isBatchIntact } from '../../../base/wire/record-batch.ts'
import { partsIn } from '../../../storage/journal/checkpoint.ts'
import { decodeBody, PART_BASE } from '../../../storage/journal/checkpoint-part.ts'
import {
  decodeEntry,
  decodeWriteHeader,
  isTableIntact,
  JOURNAL_ENTRY_BYTES,
  paddedLength,
  WRITE_ALIGNMENT,
  WRITE_HEADER_BYTES,
  type WriteHeader,
} from '../../../storage/journal/write-format.ts'
import {
  ENTRY_APPEND,
  ENTRY_APPEND_SPARSE,
  ENTRY_INTENT,
  ENTRY_LEADER_EPOCH,
  ENTRY_LOG_START,
  ENTRY_REFERENCE,
  ENTRY_SYNCED,
  ENTRY_TIERED,
  ENTRY_TRUNCATE,
  ENTRY_TRUNCATE_FULLY,
  isBatchEntry,
} from '../../../storage/log/entry-kinds.ts'
import { dumpRecords } from './dump-batches.ts'
import { type DumpContext, LONGEST_BATCH_BYTES } from './dump-context.ts'

const KINDS: Readonly<Record<number, string>> = {
  [ENTRY_APPEND]: 'append',
  [ENTRY_LOG_START]: 'log start',
  [ENTRY_TRUNCATE]: 'truncate',
  [ENTRY_SYNCED]: 'synced',
  [ENTRY_APPEND_SPARSE]: 'append sparse',
  [ENTRY_LEADER_EPOCH]: 'leader epoch',
  [ENTRY_TRUNCATE_FULLY]: 'restart',
  [ENTRY_TIERED]: 'tiered',
  [ENTRY_REFERENCE]: 'reference',
  [ENTRY_INTENT]: 'intent',
}

/**
 * Dumps every journal write in the file, including those of earlier rounds, which their run and sequence tell apart.
 * Other bytes are skipped, because a reused file is full of old data.
 */
export function dumpJournal(context: DumpContext, path: string): Promise<null> {
  return withFile(context.disk, path, async (file) => {
    const size = await file.size()
    for (let position = 0; position < size;) position += await dumpGroup(context, file, position, size)
    return null
  })
}

/** Resolves to the distance to the next position at which a journal write may begin. */
async function dumpGroup(context: DumpContext, file: DiskFile, position: number, size: number): Promise<number> {
  const head = new Uint8Array(WRITE_HEADER_BYTES)
  await file.read(head, position)
  const header = decodeWriteHeader(new Int32Array(head.buffer), 0, size - position)
  if (header === null || header.byteLength > LONGEST_BATCH_BYTES) return WRITE_ALIGNMENT
  const bytes = new Uint8Array(paddedLength(header.byteLength))
  await file.read(bytes, position)
  const words = new Int32Array(bytes.buffer)
  if (!isTableIntact(bytes, words, 0, header, context.crc32c)) return WRITE_ALIGNMENT
  context.emit({ position, ...header })
  dumpEntries(context, bytes, words, header)
  return bytes.length
}

function dumpEntries(context: DumpContext, bytes: Uint8Array, words: Int32Array, { entries, byteLength }: WriteHeader) {
  let offset = WRITE_HEADER_BYTES + entries * JOURNAL_ENTRY_BYTES
  for (let i = 0; i < entries; i++) {
    const start = WRITE_HEADER_BYTES + i * JOURNAL_ENTRY_BYTES
    const { kind, partition, baseOffset, length, offsetCount, gap, leaderEpoch } = decodeEntry(words, start)
    const entry = { kind: KINDS[kind] ?? kind, topicId: uuidFromBytes(bytes.subarray(start, start + 16)), partition }
    if (!isBatchEntry(kind)) {
      context.emit({ ...entry, offset: baseOffset, ...(kind === ENTRY_LEADER_EPOCH ? { leaderEpoch } : {}) })
      continue
    }
    const batch = bytes.slice(offset, Math.min(offset + Math.max(length, 0), byteLength))
    const isIntact = batch.length === length && isWholeBatch(context, batch)
    const isSparse = kind === ENTRY_APPEND_SPARSE
    const counts = isSparse
      ? { gap, records: isIntact ? batchRecordCount(new DataView(batch.buffer), 0) : null }
      : { records: offsetCount }
    context.emit({ ...entry, baseOffset, ...counts, bytes: length, leaderEpoch, isIntact })
    if (context.withRecords && isIntact) dumpRecords(context, batch, new DataView(batch.buffer), false)
    offset += batch.length
  }
}

function isWholeBatch(context: DumpContext, batch: Uint8Array): boolean {
  return batch.length >= BATCH_HEADER_BYTES && isBatchIntact(batch, context.crc32c)
}

/** A checkpoint file has a base with every partition, followed by deltas. */
export function dumpCheckpoint({ disk, crc32c, emit }: DumpContext, path: string): Promise<string | null> {
  return withFile(disk, path, async (file) => {
    let parts = 0
    for await (const { header, body } of partsIn(file, crc32c)) {
      const { rows, removed } = decodeBody(body, header, path)
      const { kind, bodyChecksum: _, ...rest } = header
      emit({ part: kind === PART_BASE ? 'base' : 'delta', ...rest })
      for (const row of rows) emit({ ...row })
      for (const { topicId, partition } of removed) emit({ topicId, partition, isRemoved: true })
      parts++
    }
    return parts === 0 && (await file.size()) > 0 ? 'it has no intact base' : null
  })
}
