// A handler can call these methods on the shard that owns a partition. Arguments and results are a few numbers, so that
// each fits one ring message. A result may also have `records`, which cross to another shard in the arena. A feature
// defines its own calls with `OwnerCalls.define`.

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
