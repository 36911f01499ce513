// A share coordinator's machine on a log in memory. Appends stay in flight until the test settles them.

import { ErrorCode } from '../../../../src/base/model/error-codes.ts'
import type { CoordinatorEvent, CoordinatorRecord } from '../../../../src/groups/coordinator/contract.ts'
import { CoordinatorMemory } from '../../../../src/groups/coordinator/memory.ts'
import type { ShareStateEffects, ShareStateSettings } from '../../../../src/groups/coordinator/share/contract.ts'
import { ShareStateMachine } from '../../../../src/groups/coordinator/share/share-state-machine.ts'
import {
  deleteState,
  initializeState,
  type PartitionRow,
  readState,
  readStateSummary,
  type StateApi,
  type StateResponse,
  type StateResult,
  writeState,
} from '../../../../src/groups/coordinator/share/state-apis.ts'
import type { StateBatch } from '../../../../src/groups/share/contract.ts'
import { INTERNAL_CALLER } from '../../../../src/server/shard/inter-broker/local-broker.ts'

export const JOBS = '4t1XwX0ZTsO2Mh-96hV2oA'
export const INTERVAL_MS = 300_000

export function range(firstOffset: number, lastOffset: number, deliveryState = 2, deliveryCount = 1): StateBatch {
  return { firstOffset, lastOffset, deliveryState, deliveryCount, retryAtMs: 0 }
}

export class Stage implements ShareStateEffects {
  readonly log: CoordinatorRecord[]
  readonly memory: CoordinatorMemory
  readonly partitionCounts = new Map([[JOBS, 2000]])
  /** The batches that the machine has appended, and whose outcome it has not learned. */
  readonly inFlight: { ticket: number; records: readonly CoordinatorRecord[] }[] = []
  logStart = 0
  /** While this is false, a request returns before its records are committed. */
  commitsAtOnce = true
  readonly #machine: ShareStateMachine
  readonly #results: (StateResult | undefined)[] = []
  /** The metadata has this for every partition. */
  leaderEpoch = 0
  #nowMs = 0

  constructor(
    settings: Partial<ShareStateSettings> = {},
    { log = [] as CoordinatorRecord[], logStart = 0, isCommitted = true, bytesMax = 1 << 28 } = {},
  ) {
    this.log = log
    this.logStart = logStart
    this.memory = new CoordinatorMemory(bytesMax)
    this.#machine = new ShareStateMachine({
      settings: {
        updatesPerSnapshot: 500,
        snapshotIntervalMs: INTERVAL_MS,
        pruneIntervalMs: INTERVAL_MS,
        batchBytesMax: 1_048_588,
        ...settings,
      },
      memory: this.memory,
      partitionCountOf: (topicId) => this.partitionCounts.get(topicId) ?? 0,
      leaderEpochOf: () => this.leaderEpoch,
      logEndOffset: () => log.length,
    })
    for (let at = logStart; at < log.length; at++) this.#machine.replay(log[at]!.key, log[at]!.value, at)
    this.#machine.loaded(0, 0, this, isCommitted)
  }

  /** Returns another machine that has loaded the log up to `end`. */
  reloaded(end = this.log.length, logStart = this.logStart): Stage {
    return new Stage({}, { log: this.log.slice(0, end), logStart })
  }

  initialize(partition: number, stateEpoch = 1, startOffset = 0) {
    return this.call(initializeState, { partition, stateEpoch, startOffset })()?.errorCode
  }

  read(partition: number, leaderEpoch = -1, fromOffset = -1, { logEpoch = -1, logEpochEnd = -1 } = {}) {
    return this.call(readState, { partition, leaderEpoch, fromOffset, logEpoch, logEpochEnd })()
  }

  write(partition: number, stateBatches: StateBatch[], fields = {}) {
    return this.beginWrite(partition, stateBatches, fields)()?.errorCode
  }

  beginWrite(partition: number, stateBatches: StateBatch[], fields = {}) {
    const defaults = { stateEpoch: -1, leaderEpoch: -1, startOffset: -1, deliveryCompleteCount: 0, createdMs: -1 }
    return this.call(writeState, { partition, stateBatches, ...defaults, ...fields })
  }

  delete(partition: number) {
    return this.call(deleteState, { partition })()?.errorCode
  }

  summary(partition: number) {
    return this.call(readStateSummary, { partition, leaderEpoch: -1 })()
  }

  /** Returns a function that gives the result once there is one. */
  call<Row extends PartitionRow, Result extends StateResult>({ codec }: StateApi<Row, Result>, row: Row) {
    const token = this.#results.push(undefined) - 1
    const request = { groupId: 'workers', topics: [{ topicId: JOBS, partitions: [row] }] }
    this.step({ type: 'request', token, apiKey: codec.key, apiVersion: 0, caller: INTERNAL_CALLER, request })
    return () => this.#results[token] as Result | undefined
  }

  step(event: CoordinatorEvent): void {
    this.#machine.step(event, this.#nowMs, this.#nowMs, this)
    while (this.commitsAtOnce && this.inFlight.length > 0) this.settle()
  }

  pass(ms: number): void {
    this.#nowMs += ms
    this.step({ type: 'time' })
  }

  /** Ends the oldest append. After a timeout its records are in the log. */
  settle(error: number = ErrorCode.None): void {
    const { ticket, records } = this.inFlight.shift()!
    if (error === ErrorCode.None || error === ErrorCode.RequestTimedOut) this.log.push(...records)
    this.#machine.step({ type: 'appended', ticket, error }, this.#nowMs, this.#nowMs, this)
  }

  respond(token: number, response: unknown): void {
    this.#results[token] = (response as StateResponse<StateResult>).results[0]!.partitions[0]
  }

  append(ticket: number, records: readonly CoordinatorRecord[]): void {
    this.inFlight.push({ ticket, records })
  }

  prune(offset: number): void {
    this.logStart = Math.max(this.logStart, offset)
  }
}
