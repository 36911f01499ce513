// Defines how a feature takes part in requests, on the shard of the client's connection. Its rules for the batches
// themselves are a policy on the log, on the shard that owns the partition: see storage/log/log-policy.ts.
import type { Caller } from '../../base/model/caller.ts'
import type { ProduceRequest } from '../../base/wire/generated/00-produce.ts'
import type { ListOffsetsPartition, ListOffsetsPartitionResponse } from '../../base/wire/generated/02-list-offsets.ts'
import type { PartitionRoute } from '../../storage/shard-storage/routes.ts'

export interface RequestPolicy {
  /** Returns what the client is told of a batch that has got this error, or null if the error is not the policy's. */
  explain?(error: number, batch: RefusedBatch): Explanation | null
  /** The negative timestamps of ListOffsets that `listOffset` serves, each with the first version that may have it. */
  readonly offsetMarks?: ReadonlyMap<number, number>
  /** Sees each partition of a ListOffsets that this broker can serve. After null it is served as usual. */
  listOffset?(lookUp: OffsetQuestion, context: Asker): Promise<Partial<ListOffsetsPartitionResponse> | null>
  /** Returns whether a transaction that begins with the topic is refused for now, with a retriable error. */
  defersTransaction?(topic: string, producerId: number): boolean
}

export interface Asker {
  readonly caller: Caller
  /** The caller has the right of a broker. */
  isBroker(): boolean
}

export interface OffsetQuestion {
  readonly route: PartitionRoute
  readonly requested: ListOffsetsPartition
  readonly isFromConsumer: boolean
}

export interface RefusedBatch {
  readonly topic: string
  readonly partition: number
  readonly caller: Caller
  readonly clientSoftware: string
}

export interface Explanation {
  readonly message: string
  /** A client that knows KIP-951 gets NOT_LEADER_OR_FOLLOWER with the current leader in place of the error. */
  readonly namesLeader?: boolean
}

/** A screen sees each Produce before any of its batches is appended, and returns an error for all of them, or None. */
export type ProduceScreen = (call: ScreenedCall) => number

export interface ScreenedCall {
  readonly request: ProduceRequest
  readonly apiVersion: number
  readonly connectionId: number
  /** The request's first batch has a producer id. */
  readonly isIdempotent: boolean
  /** The response waits for this too. */
  respondAfter(wait: Promise<void>): void
}
