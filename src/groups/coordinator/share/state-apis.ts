// The five APIs of the share coordinator. They have one shape: a group, its topics, and a row for each partition.
import type { Uuid } from '../../../base/model/uuid.ts'
import type { Codec } from '../../../base/wire/codec.ts'
import { initializeShareGroupStateCodec } from '../../../base/wire/generated/83-initialize-share-group-state.ts'
import { readShareGroupStateCodec } from '../../../base/wire/generated/84-read-share-group-state.ts'
import { writeShareGroupStateCodec } from '../../../base/wire/generated/85-write-share-group-state.ts'
import { deleteShareGroupStateCodec } from '../../../base/wire/generated/86-delete-share-group-state.ts'
import { readShareGroupStateSummaryCodec } from '../../../base/wire/generated/87-read-share-group-state-summary.ts'
import type { SharePartitionKey } from '../contract.ts'

export type { SharePartitionKey }

export interface PartitionRow {
  partition: number
}

export interface StateResult extends PartitionRow {
  errorCode: number
  errorMessage: string | null
}

export interface StateRequest<Row> {
  groupId: string
  topics: { topicId: Uuid; partitions: Row[] }[]
}

export interface StateResponse<Result> {
  results: { topicId: Uuid; partitions: Result[] }[]
}

export interface StateApi<Row extends PartitionRow, Result extends StateResult> {
  readonly codec: Codec<StateRequest<Row>, StateResponse<Result>>
  /** Returns a partition's result whose other fields have their defaults. */
  result(partition: number, errorCode: number, errorMessage?: string | null): Result
}

function stateApi<Row extends PartitionRow, Result extends StateResult>(
  codec: Codec<StateRequest<Row>, StateResponse<Result>>,
  result: NoInfer<StateApi<Row, Result>['result']>,
): StateApi<Row, Result> {
  return { codec, result }
}

function plain(partition: number, errorCode: number, errorMessage: string | null = null): StateResult {
  return { partition, errorCode, errorMessage }
}

export const initializeState = stateApi(initializeShareGroupStateCodec, plain)
export const writeState = stateApi(writeShareGroupStateCodec, plain)
export const deleteState = stateApi(deleteShareGroupStateCodec, plain)
export const readState = stateApi(readShareGroupStateCodec, (...error) => ({
  ...plain(...error),
  stateEpoch: 0,
  startOffset: 0,
  stateBatches: [],
  nextOffset: -1,
  createdMs: -1,
  logEpoch: -1,
}))
export const readStateSummary = stateApi(readShareGroupStateSummaryCodec, (...error) => ({
  ...plain(...error),
  stateEpoch: 0,
  leaderEpoch: 0,
  startOffset: 0,
  deliveryCompleteCount: -1,
  recordsPerHour: 0,
}))

/** Returns the text that hashes to the partition of __share_group_state, and that FindCoordinator takes. */
export function coordinatorKey(groupId: string, topicId: Uuid, partition: number): string {
  return `${groupId}:${topicId}:${partition}`
}
