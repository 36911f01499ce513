// Defines the questions that a parent's leader serves. They come as marks of ListOffsets, and go on to the shard that
// owns the parent.
//
// Owner: the shard of the connection.

import { ErrorCode } from '../../../base/model/error-codes.ts'
import { BEGINNING, CHILD_RECORDS, NEXT_RECORD, UNFETCHED_FOR } from '../../../base/model/offset-marks.ts'
import type { ImageView } from '../../../cluster/metadata/image.ts'
import type { RequestPolicy } from '../../../server/api/request-policy.ts'
import type { OwnerCalls } from '../../../server/shard/cross-shard/owner-calls.ts'
import type { PartitionLog } from '../../../storage/log/partition-log.ts'
import { growthOf } from '../metadata/growths.ts'
import { lastStepOf, readerOf } from '../model/growth.ts'

/** See NEXT_RECORD in base/model/offset-marks.ts. */
export interface OffsetRange {
  readonly fromOffset: number
  readonly toOffset: number
}

export interface FoundOffset {
  readonly error: ErrorCode
  readonly offset: number
}

/** See CHILD_RECORDS. */
export interface ChildRead {
  readonly child: number
  readonly fromOffset: number
  readonly lastFetchedEpoch: number
  readonly currentLeaderEpoch: number
}

/** The child goes on at `offset`. */
export interface ChildRecords extends FoundOffset {
  /** The epoch of the record before `offset`. */
  readonly leaderEpoch: number
  /** The last stable offset if the read has reached the high watermark, or else -1. */
  readonly stableOffset: number
  /** It is 1 if the log ends at `offset`. */
  readonly isExhausted: number
  readonly records?: Uint8Array
}

/** The log is null if the partition is not on this shard. */
export interface Parents {
  nextRecord(log: PartitionLog | null, range: OffsetRange): Promise<FoundOffset>
  /** A reader looks up an offset. */
  notePosition(log: PartitionLog | null, note: { reader: number; timestamp: number }): Promise<{ error: ErrorCode }>
  /** See BEGINNING. */
  beginningOf(
    log: PartitionLog | null,
    question: { reader: number; withinMs: number; currentLeaderEpoch: number; toOffset: number },
  ): Promise<FoundOffset>
  /** See UNFETCHED_FOR. */
  unfetchedFor(log: PartitionLog | null, question: { toOffset: number }): Promise<FoundOffset>
  childRecords(log: PartitionLog | null, read: ChildRead): Promise<ChildRecords>
}

/** The fields of the questions are tagged, and this is the first version with tags. */
const TAGS_FROM = 6

export function parentCalls(
  ownerCalls: OwnerCalls,
  image: ImageView,
  parents: () => Parents,
): Required<Pick<RequestPolicy, 'offsetMarks' | 'listOffset'>> {
  type Argument<Name extends keyof Parents> = Parameters<Parents[Name]>[1]
  const found = { error: 0, offset: 0 }
  const nextRecord = ownerCalls.define({ fromOffset: 0, toOffset: 0 }, found, (log, range: OffsetRange) =>
    parents().nextRecord(log, range),
  )
  const notePosition = ownerCalls.define(
    { reader: 0, timestamp: 0 },
    { error: 0 },
    (log, note: Argument<'notePosition'>) => parents().notePosition(log, note),
  )
  const beginningOf = ownerCalls.define(
    { reader: 0, withinMs: 0, currentLeaderEpoch: 0, toOffset: 0 },
    found,
    (log, question: Argument<'beginningOf'>) => parents().beginningOf(log, question),
  )
  const unfetchedFor = ownerCalls.define({ toOffset: 0 }, found, (log, question: Argument<'unfetchedFor'>) =>
    parents().unfetchedFor(log, question),
  )
  const childRecords = ownerCalls.define(
    { child: 0, fromOffset: 0, lastFetchedEpoch: 0, currentLeaderEpoch: 0 },
    { ...found, leaderEpoch: 0, stableOffset: 0, isExhausted: 0 },
    (log, read: ChildRead) => parents().childRecords(log, read),
  )
  return {
    offsetMarks: new Map([NEXT_RECORD, BEGINNING, UNFETCHED_FOR, CHILD_RECORDS].map((mark) => [mark, TAGS_FROM])),
    async listOffset({ route, requested, isFromConsumer }, { caller, isBroker }) {
      const { timestamp, currentLeaderEpoch, fromOffset = 0, toOffset = 0, reader = 0, withinMs = 0 } = requested
      if (timestamp === CHILD_RECORDS) {
        if (!isBroker()) return { errorCode: ErrorCode.ClusterAuthorizationFailed }
        const { child = -1, lastFetchedEpoch = -1 } = requested
        const { error, isExhausted, ...result } = await childRecords(route, {
          child,
          fromOffset,
          lastFetchedEpoch,
          currentLeaderEpoch,
        })
        return { ...result, errorCode: error, timestamp, isExhausted: isExhausted === 1 }
      }
      const growth = growthOf(image, route.topic.image.topicId)
      if (timestamp === NEXT_RECORD || timestamp === BEGINNING || timestamp === UNFETCHED_FOR) {
        if (growth === null) return { errorCode: ErrorCode.InvalidRequest }
        const { error, offset } = await {
          [NEXT_RECORD]: () => nextRecord(route, { fromOffset, toOffset }),
          [BEGINNING]: () => beginningOf(route, { reader, withinMs, currentLeaderEpoch, toOffset }),
          [UNFETCHED_FOR]: () => unfetchedFor(route, { toOffset }),
        }[timestamp]()
        return { errorCode: error, timestamp, offset }
      }
      if (growth !== null && route.partition < lastStepOf(growth).from && isFromConsumer)
        await notePosition(route, { reader: readerOf(caller), timestamp })
      return null
    },
  }
}
