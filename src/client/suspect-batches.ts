// Notices fetched batches whose base offsets may be wrong, and has the broker check them.
//
// No CRC covers a base offset, and a broker sends its files unread. A flipped bit there makes a batch overlap a
// neighbour in the response, or leaves a gap. Compaction leaves gaps too, so only the broker can tell which it is.
import { ErrorCode } from '../base/model/error-codes.ts'
import { verifyMark } from '../base/model/offset-marks.ts'
import { BATCH_HEADER_BYTES, batchBaseOffset, batchBytes, batchLastOffset } from '../base/wire/record-batch.ts'
import { listOffsets } from './apis.ts'
import { type Client, throwIfError } from './client.ts'
import type { TopicPartition } from './partitions.ts'

export interface PlausiblePart {
  /** The number of bytes at the start of the response that may be taken. */
  readonly length: number
  /** The offset that the broker should check before it is fetched; null if there is none. */
  readonly suspectOffset: number | null
}

/**
 * Judges the records of a response to a fetch at `fetchOffset`. With `isChecked`, the broker has found its batch at
 * that offset intact. What is no whole batch counts as plausible, and is left to the caller.
 */
export function plausiblePartOf(records: Uint8Array, fetchOffset: number, isChecked: boolean): PlausiblePart {
  const view = new DataView(records.buffer, records.byteOffset, records.length)
  const hasHeaderAt = (position: number) => position + BATCH_HEADER_BYTES <= records.length
  let expected = fetchOffset
  for (let at = 0; hasHeaderAt(at);) {
    const nextAt = at + batchBytes(view, at)
    if (nextAt < at + BATCH_HEADER_BYTES || nextAt > records.length) break
    const baseOffset = batchBaseOffset(view, at)
    const nextOffset = batchLastOffset(view, at) + 1
    const following = hasHeaderAt(nextAt) ? batchBaseOffset(view, nextAt) : null

    // A fetch may begin within a batch. A gap is proven by a batch that continues in order after it.
    const containsStart = at === 0 && baseOffset < expected && nextOffset > expected
    const isPlausible =
      baseOffset === expected ||
      (at === 0 && isChecked) ||
      (containsStart && (following ?? nextOffset) === nextOffset) ||
      (baseOffset > expected && following !== null && following >= nextOffset)
    if (!isPlausible) {
      // The next response begins with this batch, and may prove its gap.
      const mayBeProven = at > 0 && baseOffset > expected && following === null
      return { length: at, suspectOffset: mayBeProven ? null : expected }
    }
    expected = nextOffset
    at = nextAt
  }
  return { length: records.length, suspectOffset: null }
}

/**
 * Resolves to true if the broker has found damage at the offset. It then repairs that, or hands the partition to
 * another broker. One that cannot check its files, such as Apache Kafka, finds none.
 */
export async function isDamagedAt(
  leader: Client,
  { topic, partition }: TopicPartition,
  offset: number,
): Promise<boolean> {
  const partitions = [{ partitionIndex: partition, currentLeaderEpoch: -1, timestamp: verifyMark(offset) }]
  const request = { replicaId: -1, isolationLevel: 0, topics: [{ name: topic, partitions }], timeoutMs: 0 }
  const { topics } = await leader.request(listOffsets, request)
  const found = topics[0]?.partitions[0]
  if (found?.errorCode === ErrorCode.KafkaStorageError) throwIfError(found.errorCode)
  return found?.timestamp === verifyMark(offset) && found.offset > offset
}
