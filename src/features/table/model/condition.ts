// The condition that a table sends with each batch, and its bytes. Pure.
//
//   byte 0    int32      kind
//   byte 4    int32      partitionCount
//   byte 8    int32      lastEpoch
//   byte 12   int64      fromOffset
//   byte 20   16 bytes   topicId
//   byte 36   the rest   checkedKeys
//
// The kind TIMED has `notBeforeMs`, `beforeMs`, 0 and the negated `stepMark` at byte 36, as float64, and `checkedKeys`
// behind them. A client of 0.6.0 sends its leader's doubt in place of the 0, and no negative number after it.
import { fromWords, highWord, lowWord } from '../../../base/lib/int64.ts'
import { viewOf } from '../../../base/lib/view-of.ts'
import { type Uuid, uuidFromWords, uuidToWords } from '../../../base/model/uuid.ts'

/** A record's id is the value of this header. If there are several, it is the last one. */
export const ID_HEADER = 'millrace-id'

/** A record's row expires this many milliseconds after its timestamp. The value is decimal digits. */
export const TTL_HEADER = 'millrace-ttl-ms'

const UNTIMED = 1
const TIMED = 2
const TOPIC_ID_AT = 20
const TIMES_AT = 36
const TIMES_BYTES = 32

export interface Condition {
  /** The table has placed the keys for this topic, with this many partitions. */
  readonly topicId: Uuid
  readonly partitionCount: number
  /** The table has read the partition up to this offset, and has checked the batch against that part itself. */
  readonly fromOffset: number
  /** The leader epoch of the batch before `fromOffset`, or -1. */
  readonly lastEpoch: number
  /**
   * A bit for each record, from the lowest on. If it is set, no record from `fromOffset` on may have the same key. If
   * not, none may have the same key and id. Without any byte, the records are not checked at all.
   */
  readonly checkedKeys: Uint8Array
  readonly times?: Times
}

/** The table has judged the batch by rows that expire. So its verdicts hold only between these times of the leader. */
export interface Times {
  /** It names the steps of the leader's clock that the table has allowed for. It is 0 if the table knows of none. */
  readonly stepMark: number
  readonly notBeforeMs: number
  readonly beforeMs: number
}

export function bitsOf(flags: readonly boolean[]): Uint8Array {
  const bits = new Uint8Array(Math.ceil(flags.length / 8))
  for (let index = 0; index < flags.length; index++) if (flags[index]) bits[index >> 3]! |= 1 << (index & 7)
  return bits
}

export function hasBit(bits: Uint8Array, index: number): boolean {
  return (bits[index >> 3]! & (1 << (index & 7))) !== 0
}

export function conditionBytes(condition: Condition): Uint8Array {
  const { topicId, partitionCount, fromOffset, lastEpoch, checkedKeys, times } = condition
  const kind = times === undefined ? UNTIMED : TIMED
  const bytes = new Uint8Array(keysAt(kind) + checkedKeys.length)
  const view = viewOf(bytes)
  const words = [kind, partitionCount, lastEpoch, highWord(fromOffset), lowWord(fromOffset), ...uuidToWords(topicId)]
  for (const [index, word] of words.entries()) view.setInt32(4 * index, word)
  if (times !== undefined) {
    view.setFloat64(TIMES_AT, times.notBeforeMs)
    view.setFloat64(TIMES_AT + 8, times.beforeMs)
    view.setFloat64(TIMES_AT + 24, -times.stepMark)
  }
  bytes.set(checkedKeys, keysAt(kind))
  return bytes
}

/** Returns null unless the bytes are a condition for a batch of that many records. */
export function conditionIn(bytes: Uint8Array, recordCount: number): Condition | null {
  if (bytes.length < TIMES_AT) return null
  const view = viewOf(bytes)
  const kind = view.getInt32(0)
  const keyBytes = bytes.length - keysAt(kind)
  if ((kind !== UNTIMED && kind !== TIMED) || (keyBytes !== 0 && keyBytes !== Math.ceil(recordCount / 8))) return null
  const fromOffset = fromWords(view.getInt32(16), view.getInt32(12))
  if (!Number.isSafeInteger(fromOffset) || fromOffset < 0) return null
  return {
    topicId: uuidFromWords(Int32Array.from({ length: 4 }, (_, index) => view.getInt32(TOPIC_ID_AT + 4 * index))),
    partitionCount: view.getInt32(4),
    fromOffset,
    lastEpoch: view.getInt32(8),
    checkedKeys: bytes.subarray(keysAt(kind)),
    ...(kind === TIMED && {
      times: {
        notBeforeMs: view.getFloat64(TIMES_AT),
        beforeMs: view.getFloat64(TIMES_AT + 8),
        // A verdict by a doubt fits no leader's steps.
        stepMark: view.getFloat64(TIMES_AT + 16) === 0 ? Math.max(0, -view.getFloat64(TIMES_AT + 24)) : Number.NaN,
      },
    }),
  }
}

function keysAt(kind: number): number {
  return kind === TIMED ? TIMES_AT + TIMES_BYTES : TIMES_AT
}
