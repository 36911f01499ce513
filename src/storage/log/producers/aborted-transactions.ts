// Kafka's `.txnindex` beside a segment: the aborted transactions whose markers are in the segment, in the order of the
// markers, big-endian, 34 bytes each. A segment without any has no such file.
//
//   0  i16  version     2  i64  producer id     10  i64  first offset     18  i64  last offset, the marker's
//                                               26  i64  last stable offset after it
import { getInt64, setInt64 } from '../../../base/lib/int64.ts'

const VERSION = 0
export const ABORTED_TRANSACTION_BYTES = 34

export interface AbortedTransaction {
  readonly producerId: number
  readonly firstOffset: number
  readonly lastOffset: number
  readonly lastStableOffset: number
}

/** The shared list of segments without aborted transactions, which are nearly all. */
export const NONE_ABORTED: readonly AbortedTransaction[] = Object.freeze([])

/** Decodes the complete entries. An entry of an unknown version is null. */
export function decodeAbortedTransactions(bytes: Uint8Array): (AbortedTransaction | null)[] {
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength)
  const transactions: (AbortedTransaction | null)[] = []
  for (let at = 0; at + ABORTED_TRANSACTION_BYTES <= bytes.length; at += ABORTED_TRANSACTION_BYTES) {
    transactions.push(
      view.getInt16(at) !== VERSION
        ? null
        : {
            producerId: getInt64(view, at + 2),
            firstOffset: getInt64(view, at + 10),
            lastOffset: getInt64(view, at + 18),
            lastStableOffset: getInt64(view, at + 26),
          },
    )
  }
  return transactions
}

export function encodeAbortedTransactions(transactions: readonly AbortedTransaction[]): Uint8Array {
  const bytes = new Uint8Array(transactions.length * ABORTED_TRANSACTION_BYTES)
  const view = new DataView(bytes.buffer)
  for (const [i, { producerId, firstOffset, lastOffset, lastStableOffset }] of transactions.entries()) {
    const at = i * ABORTED_TRANSACTION_BYTES
    view.setInt16(at, VERSION)
    setInt64(view, at + 2, producerId)
    setInt64(view, at + 10, firstOffset)
    setInt64(view, at + 18, lastOffset)
    setInt64(view, at + 26, lastStableOffset)
  }
  return bytes
}

/** Decodes and validates the index of the segment that begins at `baseOffset`. Returns null if it is corrupt. */
export function readAbortedTransactions(bytes: Uint8Array, baseOffset: number): AbortedTransaction[] | null {
  if (bytes.length % ABORTED_TRANSACTION_BYTES !== 0) return null
  const transactions: AbortedTransaction[] = []
  let least = baseOffset
  for (const transaction of decodeAbortedTransactions(bytes)) {
    if (transaction === null) return null
    const { firstOffset, lastOffset, lastStableOffset } = transaction
    const isSane = firstOffset >= 0 && firstOffset < lastOffset && lastOffset >= least
    if (!isSane || lastStableOffset < 0 || lastStableOffset > lastOffset + 1) return null
    transactions.push(transaction)
    least = lastOffset + 1
  }
  return transactions
}
