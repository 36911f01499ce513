// Reads what key order and delays need from a batch: a hash of each key, and each record's header
// `millrace-deliver-at`.
//
// Owner: the shard. A record that cannot be read has no key and no delay, since no worker can read it either.
import type { SkippedTime } from '../../../base/lib/skipped-time.ts'
import { viewOf } from '../../../base/lib/view-of.ts'
import { DELIVER_AT_HEADER } from '../../../base/model/acknowledge-type.ts'
import {
  batchAttributes,
  batchBaseTimestamp,
  batchIsControl,
  batchMaxTimestamp,
  LOG_APPEND_TIME,
  NO_TIMESTAMP,
} from '../../../base/wire/record-batch.ts'
import type { RecordCursor } from '../../../base/wire/record-cursor.ts'
import { NO_FACTS, type RecordFacts, type ShareSettings } from '../../../groups/share/contract.ts'
import { forEachRecord } from './batch-records.ts'

const DELIVER_AT = Buffer.from(DELIVER_AT_HEADER)
const ZERO = 0x30

/**
 * `batch` is one whole batch, and the result does not refer to it. `nowMs` and `wallMs` must be readings of one moment,
 * or a record may be early by their difference.
 */
export function recordFactsOf(
  batch: Uint8Array,
  { isOrderedByKey, delayMsMax }: Pick<ShareSettings, 'isOrderedByKey' | 'delayMsMax'>,
  nowMs: number,
  wallMs: number,
  keySeed = 0,
  skipped: Pick<SkippedTime, 'sinceMs'> | null = null,
): RecordFacts {
  // Most groups have no delayed record, and a search for the header's name is far cheaper than a walk over the records.
  if (!isOrderedByKey && !Buffer.from(batch.buffer, batch.byteOffset, batch.length).includes(DELIVER_AT))
    return NO_FACTS

  const facts = new Facts()
  const view = viewOf(batch)
  // The key of a transaction marker is its type.
  if (batchIsControl(view, 0)) return facts
  const isAppendTime = (batchAttributes(view, 0) & LOG_APPEND_TIME) !== 0
  const baseTimeMs = isAppendTime ? batchMaxTimestamp(view, 0) : batchBaseTimestamp(view, 0)
  forEachRecord(batch, (offset, record, bytes) => {
    const key =
      isOrderedByKey && record.keyLength >= 0 ? hashOf(bytes, record.keyOffset, record.keyLength, keySeed) : Number.NaN
    const timeMs = baseTimeMs + (isAppendTime ? 0 : record.timestampDelta)
    // A record cannot lengthen its delay by claiming no time, or a future one.
    const latestMs = (timeMs === NO_TIMESTAMP ? wallMs : Math.min(timeMs, wallMs)) + delayMsMax
    let waitMs = delayMsMax === 0 ? 0 : Math.min(deliverAtOf(record, bytes), latestMs) - wallMs
    if (waitMs > 0 && skipped !== null) waitMs -= skipped.sinceMs(timeMs)
    if (waitMs > 0 || !Number.isNaN(key)) facts.add(offset, key, waitMs > 0 ? nowMs + waitMs : 0)
  })
  return facts
}

/** Only records with a key or a delay take memory, whatever range of offsets the batch claims. */
class Facts implements RecordFacts {
  readonly #offsets: number[] = []
  readonly #keys: number[] = []
  readonly #duesMs: number[] = []
  #at = 0

  add(offset: number, key: number, dueMs: number): void {
    this.#offsets.push(offset)
    this.#keys.push(key)
    this.#duesMs.push(dueMs)
  }

  keyOf(offset: number): number {
    return this.#seek(offset) ? this.#keys[this.#at]! : Number.NaN
  }

  dueMsOf(offset: number): number {
    return this.#seek(offset) ? this.#duesMs[this.#at]! : 0
  }

  /** Offsets are asked for in ascending order, so the search goes on from the last one. */
  #seek(offset: number): boolean {
    const offsets = this.#offsets
    if (this.#at > 0 && offsets[this.#at - 1]! >= offset) this.#at = 0
    while (this.#at < offsets.length && offsets[this.#at]! < offset) this.#at++
    return offsets[this.#at] === offset
  }
}

/** Returns the time in the record's last such header, or 0 if it has none or the value is not decimal digits. */
function deliverAtOf(record: RecordCursor, bytes: Uint8Array): number {
  let timeMs = 0
  while (record.nextHeader()) {
    if (isDeliverAt(record, bytes)) timeMs = decimalOf(bytes, record.headerValueOffset, record.headerValueLength)
  }
  return timeMs
}

function isDeliverAt({ headerKeyOffset, headerKeyLength }: RecordCursor, bytes: Uint8Array): boolean {
  if (headerKeyLength !== DELIVER_AT.length) return false
  for (let i = 0; i < headerKeyLength; i++) if (bytes[headerKeyOffset + i] !== DELIVER_AT[i]) return false
  return true
}

function decimalOf(bytes: Uint8Array, offset: number, length: number): number {
  let value = 0
  for (let at = offset; at < offset + length; at++) {
    const digit = bytes[at]! - ZERO
    if (digit < 0 || digit > 9) return 0
    value = value * 10 + digit
  }
  return value
}

/** Returns 52 bits, from two multiplicative hashes. */
function hashOf(bytes: Uint8Array, offset: number, length: number, seed: number): number {
  let low = 0x811c9dc5 ^ seed
  let high = length
  for (let at = offset; at < offset + length; at++) {
    low = Math.imul(low ^ bytes[at]!, 0x01000193)
    high = Math.imul(high ^ (high >>> 15) ^ bytes[at]!, 0x9e3779b1)
  }
  return (high >>> 12) * 2 ** 32 + (low >>> 0)
}
