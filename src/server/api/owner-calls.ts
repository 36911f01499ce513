// A handler can call these methods on the shard that owns a partition. Arguments and results are a few numbers, so that
// each fits one ring message. A result may also have `records`, which cross to another shard in the arena.

import type { ErrorCode } from '../../base/model/error-codes.ts'
import type { FetchIsolation } from '../../storage/log/read/commit-limit.ts'
import type { PartitionRoute } from '../../storage/shard-storage/routes.ts'

/** In a result, -1 stands for an offset, a timestamp or an epoch that is unknown. */
interface OwnerMethods {
  /**
   * `timestamp` may be one of the negative marks in base/model/offset-marks.ts. The isolation decides where the
   * partition ends. `timeoutMs` limits the wait for the tier, and 0 stands for the default.
   */
  offsetFor: {
    argument: { timestamp: number; currentLeaderEpoch: number; isolation: FetchIsolation; timeoutMs: number }
    result: { error: ErrorCode; offset: number; timestamp: number; leaderEpoch: number }
  }
  epochEnd: {
    argument: { leaderEpoch: number; currentLeaderEpoch: number; replicaId: number }
    result: { error: ErrorCode; leaderEpoch: number; endOffset: number }
  }
  /**
   * Deletes the records before `offset` (-1: the high watermark), and waits up to `timeoutMs` for the other replicas to
   * do the same.
   */
  deleteBefore: {
    argument: { offset: number; timeoutMs: number }
    result: { error: ErrorCode; logStartOffset: number }
  }
  /** The next four serve the parents of grown topics. See NEXT_RECORD in base/model/offset-marks.ts. */
  nextRecord: {
    argument: { fromOffset: number; toOffset: number }
    result: { error: ErrorCode; offset: number }
  }
  /** A reader looks up an offset. */
  notePosition: {
    argument: { reader: number; timestamp: number }
    result: { error: ErrorCode }
  }
  /** See BEGINNING. */
  beginningOf: {
    argument: { reader: number; withinMs: number; currentLeaderEpoch: number }
    result: { error: ErrorCode; offset: number }
  }
  /**
   * See CHILD_RECORDS. The child goes on at `offset`, and `leaderEpoch` is that of the record before it. `stableOffset`
   * is the last stable offset if the read has reached the high watermark. `isExhausted` is 1 if the log ends there.
   */
  childRecords: {
    argument: { child: number; fromOffset: number; lastFetchedEpoch: number; currentLeaderEpoch: number }
    result: {
      error: ErrorCode
      offset: number
      leaderEpoch: number
      stableOffset: number
      isExhausted: number
      records?: Uint8Array
    }
  }
}

export type OwnerMethod = keyof OwnerMethods
export type OwnerArgument<Method extends OwnerMethod> = Readonly<OwnerMethods[Method]['argument']>
export type OwnerResult<Method extends OwnerMethod> = Readonly<OwnerMethods[Method]['result']>
export type OffsetResult = OwnerResult<'offsetFor'>
export type DeletionResult = OwnerResult<'deleteBefore'>

/** It never rejects: a failure is a result with an error. */
export type CallOwner = <Method extends OwnerMethod>(
  route: PartitionRoute,
  method: Method,
  argument: OwnerArgument<Method>,
) => Promise<OwnerResult<Method>>
