// The share coordinator's state machine for one partition of __share_group_state. Pure: see ../contract.ts. It stores
// which records of each share partition are settled, and fences the leaders that write that. Each request names one
// share partition.
//
//   partition-states.ts, partition-state.ts                     the states, and how a write changes them
//   state-records.ts                                            their records
//   pruning.ts                                                  snapshots of idle states, and the deletion of the log
//
// Invariants: a request succeeds only once the state that it saw is committed. Only an initialization sets the state
//             epoch, and only a read the leader epoch. No write moves the start offset back. Only a read does,
//             whose leader has found that the log has lost the records which the state knows.
import { ErrorCode } from '../../../base/model/error-codes.ts'
import type { PartitionData as InitializeRow } from '../../../base/wire/generated/83-initialize-share-group-state.ts'
import type {
  PartitionResult as ReadResult,
  PartitionData as ReadRow,
} from '../../../base/wire/generated/84-read-share-group-state.ts'
import type { PartitionData as WriteRow } from '../../../base/wire/generated/85-write-share-group-state.ts'
import type { PartitionResult as Summary } from '../../../base/wire/generated/87-read-share-group-state-summary.ts'
import { appendError } from '../append-error.ts'
import type { CoordinatorEvent, CoordinatorMachine, CoordinatorRecord } from '../contract.ts'
import { Handlers } from '../handlers.ts'
import { Turn } from '../turn.ts'
import type { ShareStateEffects, ShareStateOptions, StartedPartition } from './contract.ts'
import { type PartitionState, UNSET } from './partition-state.ts'
import { PartitionStates } from './partition-states.ts'
import { Pruning } from './pruning.ts'
import {
  deleteState,
  initializeState,
  type PartitionRow,
  readState,
  readStateSummary,
  type SharePartitionKey,
  type StateApi,
  type StateResult,
  writeState,
} from './state-apis.ts'

/** The ranges in one page of a read. */
const READ_RANGES_MAX = 8192

const MESSAGES: Readonly<Record<number, string>> = {
  [ErrorCode.InvalidRequest]:
    'The share partition is not initialized, or the request has an invalid partition or range.',
  [ErrorCode.MessageTooLarge]: 'A record of the share partition would exceed max.message.bytes of __share_group_state.',
}

export class ShareStateMachine implements CoordinatorMachine<CoordinatorEvent, ShareStateEffects> {
  readonly #turn = new Turn<ShareStateEffects>()
  readonly #options: ShareStateOptions
  readonly #states: PartitionStates
  readonly #pruning: Pruning
  readonly #handlers = new Handlers()

  constructor(options: ShareStateOptions) {
    this.#options = options
    this.#states = new PartitionStates(this.#turn, options)
    this.#pruning = new Pruning(this.#turn, this.#states, options)
    this.#serve(initializeState, (key, row) => this.#initialize(key, row))
    this.#serve(readState, (key, row) => this.#read(key, row))
    this.#serve(writeState, (key, row) => this.#write(key, row))
    this.#serve(deleteState, (key) => this.#delete(key))
    this.#serve(readStateSummary, (key) => this.#summarize(key))
  }

  replay(key: Uint8Array, value: Uint8Array | null, offset: number): void {
    this.#states.replay(key, value, offset)
  }

  readBack(record: CoordinatorRecord): void {
    this.#states.readBack(record)
  }

  loaded(nowMs: number, wallMs: number, effects: ShareStateEffects, areCommitted: boolean): void {
    this.#turn.begin(nowMs, wallMs, effects)
    if (!areCommitted) this.#states.awaitLoaded()
    this.#pruning.start()
  }

  step(event: CoordinatorEvent, nowMs: number, wallMs: number, effects: ShareStateEffects): void {
    this.#turn.begin(nowMs, wallMs, effects)
    if (event.type === 'request') this.#handlers.dispatch(event)
    else if (event.type === 'appended') this.#turn.settle(event.ticket, event.error)
    else if (event.type === 'time') this.#turn.fireDue()
    else if (event.type === 'metadata') {
      for (const state of event.deletedTopicIds.flatMap((id) => this.#states.ofTopic(id))) this.#states.delete(state)
    }
  }

  nextDeadlineMs(): number {
    return this.#turn.nextDeadlineMs()
  }

  /** Visits the share partitions that have a start offset. */
  *startedPartitions(): Generator<StartedPartition> {
    for (const state of this.#states.all()) {
      const { key, startOffset, deliveryCompleteCount } = state
      if (startOffset !== UNSET) yield { key, startOffset, settledCount: deliveryCompleteCount, progress: state }
    }
  }

  close(): void {
    this.#options.memory.end()
  }

  /** `handle` returns the partition's result, or only its error code. */
  #serve<Row extends PartitionRow, Result extends StateResult>(
    api: StateApi<Row, Result>,
    handle: (key: SharePartitionKey, row: Row) => NoInfer<Result> | ErrorCode,
  ): void {
    this.#handlers.on(api.codec, ({ token, request: { groupId, topics } }) => {
      const { topicId, partitions } = topics[0]!
      const row = partitions[0]!
      const { partition } = row
      const outcome = partition < 0 ? ErrorCode.InvalidRequest : handle({ groupId, topicId, partition }, row)
      const respond = (result: Result) => this.#turn.respond(token, { results: [{ topicId, partitions: [result] }] })
      const respondWith = (error: number) => respond(api.result(partition, appendError(error), MESSAGES[error]))
      if (typeof outcome !== 'number')
        this.#states.whenCommitted((error) => (error === ErrorCode.None ? respond(outcome) : respondWith(error)))
      else if (outcome === ErrorCode.None) this.#states.whenCommitted(respondWith)
      else if (outcome === ErrorCode.UnknownTopicOrPartition) respond(api.result(partition, outcome))
      else respondWith(outcome)
    })
  }

  #initialize(key: SharePartitionKey, { stateEpoch, startOffset }: InitializeRow): ErrorCode {
    const state = this.#states.get(key)
    const error = state === undefined ? this.#validateTopic(key) : this.#validate(state, UNSET, stateEpoch)
    return error || this.#states.initialize(key, stateEpoch, startOffset)
  }

  #read(key: SharePartitionKey, row: ReadRow): ReadResult | ErrorCode {
    const { partition, leaderEpoch, fromOffset } = row
    const state = this.#states.get(key)
    if (state === undefined) return ErrorCode.InvalidRequest
    const error =
      this.#validate(state, leaderEpoch, UNSET) || this.#fitToLog(state, row) || this.#noteLeader(state, leaderEpoch)
    if (error !== ErrorCode.None) return error
    const { stateEpoch, startOffset, logEpoch } = state
    const result = { ...readState.result(partition, error), stateEpoch, startOffset }
    if (fromOffset === UNSET) return { ...result, stateBatches: state.batches.all() }
    const stateBatches = state.batches.from(fromOffset, READ_RANGES_MAX)
    const nextOffset = stateBatches.length === READ_RANGES_MAX ? stateBatches.at(-1)!.lastOffset + 1 : UNSET
    return { ...result, stateBatches, nextOffset, createdMs: state.createdMs, logEpoch }
  }

  /** If the state has got another epoch since the leader asked, the leader's end says nothing about it. */
  #fitToLog(state: PartitionState, { logEpoch, logEpochEnd }: ReadRow): ErrorCode {
    if (logEpochEnd === UNSET) return ErrorCode.None
    if (logEpoch !== state.logEpoch) return ErrorCode.FencedStateEpoch
    const isWithin = Math.max(state.startOffset, state.batches.endOffset) <= logEpochEnd
    return isWithin ? ErrorCode.None : this.#states.truncate(state, logEpochEnd)
  }

  #noteLeader(state: PartitionState, leaderEpoch: number): ErrorCode {
    if (leaderEpoch === UNSET || (leaderEpoch === state.leaderEpoch && leaderEpoch === state.logEpoch))
      return ErrorCode.None
    return this.#states.update(state, { ...state, leaderEpoch, logEpoch: leaderEpoch, stateBatches: [] })
  }

  #write(key: SharePartitionKey, row: WriteRow): ErrorCode {
    const { stateBatches } = row
    const state = this.#states.get(key)
    if (row.createdMs !== UNSET && row.createdMs !== state?.createdMs) return ErrorCode.FencedStateEpoch
    if (state === undefined || !stateBatches.every(isRange)) return ErrorCode.InvalidRequest
    // A write that has timed out may arrive after a later one, which has dropped the ranges before its own start.
    const { startOffset, deliveryCompleteCount } =
      row.startOffset !== UNSET && row.startOffset < state.startOffset ? state : row
    const { snapshotEpoch, leaderEpoch, logEpoch } = state
    const update = { snapshotEpoch, leaderEpoch, logEpoch, startOffset, deliveryCompleteCount, stateBatches }
    const error = this.#validate(state, row.leaderEpoch, row.stateEpoch) || this.#states.update(state, update)
    if (error === ErrorCode.None) state.onWritten(this.#turn.wallMs)
    return error
  }

  #delete(key: SharePartitionKey): ErrorCode {
    const error = this.#validateTopic(key)
    const state = this.#states.get(key)
    if (error === ErrorCode.None && state !== undefined) this.#states.delete(state)
    return error
  }

  #summarize(key: SharePartitionKey): Summary | ErrorCode {
    const none = readStateSummary.result(key.partition, ErrorCode.None)
    const state = this.#states.get(key) ?? { ...none, startOffset: UNSET }
    const { stateEpoch, leaderEpoch, startOffset, deliveryCompleteCount } = state
    const recordsPerHour = Math.round(3600 * (this.#states.get(key)?.recordsPerSecond(this.#turn.wallMs) ?? 0))
    return (
      this.#validateTopic(key) || {
        ...none,
        stateEpoch,
        leaderEpoch,
        startOffset,
        deliveryCompleteCount,
        recordsPerHour,
      }
    )
  }

  #validate(state: PartitionState, leaderEpoch: number, stateEpoch: number): ErrorCode {
    if (leaderEpoch !== UNSET && leaderEpoch < state.highestLeaderEpoch) return ErrorCode.FencedLeaderEpoch
    if (stateEpoch !== UNSET && stateEpoch < state.highestStateEpoch) return ErrorCode.FencedStateEpoch
    return this.#validateTopic(state.key)
  }

  #validateTopic({ topicId, partition }: SharePartitionKey): ErrorCode {
    return partition < this.#options.partitionCountOf(topicId) ? ErrorCode.None : ErrorCode.UnknownTopicOrPartition
  }
}

function isRange({ firstOffset, lastOffset }: WriteRow['stateBatches'][number]): boolean {
  return firstOffset >= 0 && firstOffset <= lastOffset && Number.isSafeInteger(lastOffset + 1)
}
