// The condition that a table sends with each batch, and its bytes. Pure.
//
//   byte 0    int32      KIND
//   byte 4    int32      partitionCount
//   byte 8    int32      lastEpoch
//   byte 12   int64      fromOffset
//   byte 20   16 bytes   topicId
//   byte 36   the rest   checkedKeys
import { fromWords, highWord, lowWord } from '../../../base/lib/int64.ts'
import { viewOf } from '../../../base/lib/view-of.ts'
import { type Uuid, uuidFromWords, uuidToWords } from '../../../base/model/uuid.ts'

/** A record's id is the value of this header. If there are several, it is the last one. */
export const ID_HEADER = 'millrace-id'

/** Another kind of condition would begin with another number. */
const KIND = 1
const TOPIC_ID_AT = 20
const KEYS_AT = 36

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
}

export function bitsOf(flags: readonly boolean[]): Uint8Array {
  const bits = new Uint8Array(Math.ceil(flags.length / 8))
  for (let index = 0; index < flags.length; index++) if (flags[index]) bits[index >> 3]! |= 1 << (index & 7)
  return bits
}

export function hasBit(bits: Uint8Array, index: number): boolean {
  return (bits[index >> 3]! & (1 << (index & 7))) !== 0
}

export function conditionBytes({ topicId, partitionCount, fromOffset, lastEpoch, checkedKeys }: Condition): Uint8Array {
  const bytes = new Uint8Array(KEYS_AT + checkedKeys.length)
  const view = viewOf(bytes)
  const words = [KIND, partitionCount, lastEpoch, highWord(fromOffset), lowWord(fromOffset), ...uuidToWords(topicId)]
  for (const [index, word] of words.entries()) view.setInt32(4 * index, word)
  bytes.set(checkedKeys, KEYS_AT)
  return bytes
}

/** Returns null unless the bytes are a condition for a batch of that many records. */
export function conditionIn(bytes: Uint8Array, recordCount: number): Condition | null {
  if (bytes.length !== KEYS_AT && bytes.length !== KEYS_AT + Math.ceil(recordCount / 8)) return null
  const view = viewOf(bytes)
  const fromOffset = fromWords(view.getInt32(16), view.getInt32(12))
  if (view.getInt32(0) !== KIND || !Number.isSafeInteger(fromOffset) || fromOffset < 0) return null
  return {
    topicId: uuidFromWords(Int32Array.from({ length: 4 }, (_, index) => view.getInt32(TOPIC_ID_AT + 4 * index))),
    partitionCount: view.getInt32(4),
    fromOffset,
    lastEpoch: view.getInt32(8),
    checkedKeys: bytes.subarray(KEYS_AT),
  }
}
