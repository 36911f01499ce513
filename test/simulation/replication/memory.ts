// The memory of all simulated shards: messages and batches lie in it one after the other, and are gone when it has been
// filled once. Batches are headers only, without records: `check` says of them what the native validator says of real
// ones.
import type { Arena } from '../../../src/base/memory/arena.ts'
import {
  BATCH_BASE_OFFSET,
  BATCH_BASE_SEQUENCE,
  BATCH_CRC,
  BATCH_LAST_OFFSET_DELTA,
  BATCH_LEADER_EPOCH,
  BATCH_LENGTH,
  BATCH_MAX_TIMESTAMP,
  BATCH_MIN_TIMESTAMP,
  BATCH_OFFSET,
  BATCH_PRODUCER_EPOCH,
  BATCH_PRODUCER_ID,
  BATCH_RECORD_COUNT,
  BATCH_WORDS,
  type Native,
  RUN_BATCHES_MAX_MASK,
  RUN_OK,
  RUN_RESULT_WORDS,
  RUN_TOO_MANY,
  RUN_WORDS,
} from '../../../src/base/native/contract.ts'
import {
  BATCH_HEADER_BYTES,
  batchBaseOffset,
  batchBaseSequence,
  batchCrc,
  batchLastOffsetDelta,
  batchLeaderEpoch,
  batchProducerEpoch,
  batchProducerId,
  batchRecordCount,
} from '../../../src/base/wire/record-batch.ts'
import { type RecordsSource, Writer } from '../../../src/base/wire/writer.ts'

/** Much more than one history takes. */
const BYTES = 32 << 20
/** A message is smaller. */
const MESSAGE_BYTES_MAX = 64 << 10

export interface Message {
  readonly offset: number
  readonly end: number
}

const bytes = new Uint8Array(BYTES)
const view = new DataView(bytes.buffer)
let position = 0

/** An arena for the classes that need one, with memory of their own. */
export const arena = {
  bytes,
  view,
  blockBytes: BYTES,
  blockOf: () => 0,
  hold: () => undefined,
  release: () => undefined,
} as unknown as Arena

type RecordsOf = (source: RecordsSource) => readonly Uint8Array[]

class MessageWriter extends Writer {
  recordsOf: RecordsOf = () => []

  protected override appendRecords(source: RecordsSource): void {
    for (const batch of this.recordsOf(source)) this.writeRaw(batch)
  }
}

const writer = new MessageWriter()

/** `recordsOf` returns the batches that a message carries, given their placeholder in it. */
export function write(content: (writer: Writer) => void, recordsOf: RecordsOf = () => []): Message {
  if (position + MESSAGE_BYTES_MAX > BYTES) position = 0
  const offset = position
  writer.reset(bytes, view, offset, offset + MESSAGE_BYTES_MAX)
  writer.recordsOf = recordsOf
  content(writer)
  position = writer.position
  return { offset, end: position }
}

/** Validates headers where they lie. */
export const headersOnly = {
  createBatchValidator: () => ({ validate }),
  crc32c: () => 0,
} as unknown as Native

function validate(runs: Int32Array, runCount: number, results: Int32Array, rows: Int32Array): void {
  let row = 0
  for (let run = 0; run < runCount; run++) {
    let at = runs[run * RUN_WORDS + 1]!
    const end = at + runs[run * RUN_WORDS + 2]!
    const most = runs[run * RUN_WORDS + 3]! & RUN_BATCHES_MAX_MASK
    const result = run * RUN_RESULT_WORDS
    results[result + 2] = row
    let count = 0
    for (; at < end && count < most; at += BATCH_HEADER_BYTES, count++, row++) describe(at, rows, row * BATCH_WORDS)
    results[result] = at < end ? RUN_TOO_MANY : RUN_OK
    results[result + 1] = count
    results[result + 3] = at
  }
}

function describe(at: number, rows: Int32Array, row: number): void {
  rows.fill(0, row, row + BATCH_WORDS)
  rows[row + BATCH_OFFSET] = at
  rows[row + BATCH_LENGTH] = BATCH_HEADER_BYTES
  rows[row + BATCH_RECORD_COUNT] = batchRecordCount(view, at)
  setWords(rows, row + BATCH_PRODUCER_ID, batchProducerId(view, at))
  rows[row + BATCH_PRODUCER_EPOCH] = batchProducerEpoch(view, at)
  rows[row + BATCH_BASE_SEQUENCE] = batchBaseSequence(view, at)
  setWords(rows, row + BATCH_MAX_TIMESTAMP, -1)
  setWords(rows, row + BATCH_MIN_TIMESTAMP, -1)
  rows[row + BATCH_LAST_OFFSET_DELTA] = batchLastOffsetDelta(view, at)
  rows[row + BATCH_CRC] = batchCrc(view, at)
  rows[row + BATCH_LEADER_EPOCH] = batchLeaderEpoch(view, at)
  setWords(rows, row + BATCH_BASE_OFFSET, batchBaseOffset(view, at))
}

/** Small numbers, and -1. */
function setWords(rows: Int32Array, at: number, value: number): void {
  rows[at] = value
  rows[at + 1] = value < 0 ? -1 : 0
}
