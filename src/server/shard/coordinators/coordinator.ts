// Drives the machine of one partition of an internal topic: gives it events, and carries out its effects in order.
//
// Owner: the shard that owns the partition.
// States: loading → ready, or failed if the log cannot be read → closed, when another node leads the partition or it is
// deleted.
// Invariant: the machine learns the outcomes of its appends in their order, and never within a step.

import type { TopicSettings } from '../../../base/config/topic-configs.ts'
import { assert } from '../../../base/lib/assert.ts'
import type { Clock } from '../../../base/lib/env.ts'
import type { Pieces } from '../../../base/memory/pieces.ts'
import type { Caller } from '../../../base/model/caller.ts'
import { ErrorCode } from '../../../base/model/error-codes.ts'
import { TRANSACTIONAL } from '../../../base/wire/record-batch.ts'
import type { RecordBatchBuilder } from '../../../base/wire/record-batch-builder.ts'
import type {
  CoordinatorEffects,
  CoordinatorEvent,
  CoordinatorMachine,
  CoordinatorRecord,
  MachineCopy,
  MetadataEvent,
  TransactionProducer,
} from '../../../groups/coordinator/contract.ts'
import { validateReadable } from '../../../groups/coordinator/read-back.ts'
import type { RecordReader } from '../../../storage/log/read/log-records.ts'
import type { PartitionRoute } from '../../../storage/shard-storage/routes.ts'
import { errorOnWire } from '../../api/record-errors.ts'
import type { AppendCaller, InternalTransaction } from '../produce/append.ts'

export interface Requester {
  /** Called once per request, with the response or with null and an error. */
  onResponse(response: unknown, error: ErrorCode): void
}

/** The services that a shard provides to its coordinators. */
export interface CoordinatorHost {
  readonly clock: Clock
  readonly builder: RecordBatchBuilder
  /** The memory for batches, which live until they are drained. */
  readonly pieces: Pieces
  /** Queues the batch at `offset` of this shard's arena. `caller.onAppended(resultIndex, …)` follows. */
  appendInternal(
    caller: AppendCaller,
    resultIndex: number,
    route: PartitionRoute,
    offset: number,
    length: number,
    transaction?: InternalTransaction,
  ): void
  /** Calls `caller.onAppended(resultIndex, …)` once everything in the partition's log is committed, or on a timeout. */
  awaitCommitted(caller: AppendCaller, resultIndex: number, route: PartitionRoute): void
  /** The machine's `nextDeadlineMs` may have changed. */
  onStepped(coordinator: AnyCoordinator): void
  /** An append has succeeded or failed, so the coordinator's `run` must be called. */
  onAppendsDone(coordinator: AnyCoordinator): void
}

interface Appending {
  readonly ticket: number
  /** Null while the append is in flight. */
  error: number | null
}

/** `Event` and `Effects` are those of the machine's kind. */
export abstract class Coordinator<Event, Effects> implements CoordinatorEffects, AppendCaller, RecordReader {
  readonly route: PartitionRoute
  protected readonly host: CoordinatorHost
  readonly #machine: CoordinatorMachine<Event, Effects>
  /** The error that every request gets, or None when the coordinator is ready. */
  #error: ErrorCode = ErrorCode.CoordinatorLoadInProgress
  #isClosed = false
  readonly #requesters = new Map<number, Requester>()
  #lastToken = 0
  /** The appends whose outcome the machine has not learned yet, oldest first. */
  readonly #appending: Appending[] = []
  /** The changes that arrived during the load: the loaded records may refer to their topics. */
  readonly #missedMetadata: MetadataEvent[] = []
  /** The time at which the machine's next `time` event is due. */
  deadlineMs = Number.POSITIVE_INFINITY
  heapIndex = -1
  hasAppended = false

  constructor(route: PartitionRoute, host: CoordinatorHost, machine: CoordinatorMachine<Event, Effects>) {
    this.route = route
    this.host = host
    this.#machine = machine
  }

  /** Returns `this`, typed with the effects that the subclass adds. */
  protected abstract get effects(): Effects

  get isClosed(): boolean {
    return this.#isClosed
  }

  get hasFailed(): boolean {
    return !this.#isClosed && this.#error === ErrorCode.NotCoordinator
  }

  get isAppending(): boolean {
    return this.#appending.length > 0
  }

  /** Whether it has no effect in flight that the next coordinator of its partition would have to know of. */
  get isIdle(): boolean {
    return !this.isAppending && this.#machine.isIdle !== false
  }

  /** Returns null if the next coordinator has to load the log. It must be idle, and is closed afterwards. */
  copy(): MachineCopy | null {
    return (this.isReady && this.#machine.copy?.()) || null
  }

  /** Takes the place of the load. */
  resume(copy: MachineCopy): void {
    this.#machine.restore!(copy)
    this.open()
  }

  protected get isReady(): boolean {
    return this.#error === ErrorCode.None
  }

  replay(key: Uint8Array, value: Uint8Array | null, offset: number): void {
    this.#machine.replay(key, value, offset)
  }

  /** Only groups have records that belong to transactions. */
  replayPending(_key: Uint8Array, _value: Uint8Array | null, _producerId: number): void {}

  replayEnd(_producerId: number, _isCommit: boolean): void {}

  /** Ends the load. `isCommitted` says whether the whole ISR has the loaded records. */
  open(isCommitted = true): void {
    if (this.#isClosed) return
    const { clock } = this.host
    this.#error = ErrorCode.None
    this.#machine.loaded(clock.nowMs(), clock.wallMs(), this.effects, isCommitted)
    this.#afterStep()
    for (const event of this.#missedMetadata.splice(0)) this.step(event)
  }

  /**
   * The load has failed. Clients get NOT_COORDINATOR, and find no other coordinator until a repair or an election. As
   * in Kafka, ListGroups omits this partition's groups.
   */
  fail(): void {
    this.#error = ErrorCode.NotCoordinator
  }

  /**
   * Another node leads the partition, it is deleted, or the shard stops. Every waiting request fails, even if the ISR
   * already has its records.
   */
  close(): void {
    this.#isClosed = true
    this.#error = ErrorCode.NotCoordinator
    this.deadlineMs = Number.POSITIVE_INFINITY
    this.#machine.close()
    const requesters = [...this.#requesters.values()]
    this.#requesters.clear()
    for (const requester of requesters) requester.onResponse(null, ErrorCode.NotCoordinator)
  }

  /** Returns the request's token, or 0 if it has been rejected already. */
  request(requester: Requester, apiKey: number, apiVersion: number, caller: Caller, request: unknown): number {
    const token = this.admit(requester)
    if (token !== 0) this.step({ type: 'request', token, apiKey, apiVersion, caller, request })
    return token
  }

  /**
   * Returns a token for the machine to respond to. If the coordinator is not ready, rejects the requester and returns
   * 0.
   */
  protected admit(requester: Requester): number {
    if (!this.isReady) {
      requester.onResponse(null, this.#error)
      return 0
    }
    this.#requesters.set(++this.#lastToken, requester)
    return this.#lastToken
  }

  /**
   * The request's connection has closed. Returns true if the request was still waiting, and then it gets no response.
   */
  gone(token: number): boolean {
    if (!this.#requesters.delete(token)) return false
    this.step({ type: 'gone', token })
    return true
  }

  onMetadata(event: MetadataEvent): void {
    if (this.isReady) this.step(event)
    else if (this.#error === ErrorCode.CoordinatorLoadInProgress) this.#missedMetadata.push(event)
  }

  onTime(): void {
    this.step({ type: 'time' })
  }

  /** Tells the machine the outcomes of its appends. */
  run(): void {
    this.hasAppended = false
    for (;;) {
      const first = this.#appending[0]
      if (first === undefined || first.error === null || this.#isClosed) return
      this.#appending.shift()
      this.step({ type: 'appended', ticket: first.ticket, error: first.error })
    }
  }

  respond(token: number, response: unknown): void {
    const requester = this.#requesters.get(token)
    this.#requesters.delete(token)
    requester?.onResponse(response, ErrorCode.None)
  }

  append(ticket: number, records: readonly CoordinatorRecord[], producer?: TransactionProducer): void {
    if (records.length === 0) {
      this.#appending.push({ ticket, error: null })
      this.host.awaitCommitted(this, ticket, this.route)
      return
    }
    const error = validateReadable(records, this.#machine)
    if (error !== ErrorCode.None) {
      this.#appending.push({ ticket, error: null })
      this.onAppended(ticket, error)
      return
    }
    const { builder, clock } = this.host
    const timestampMs = clock.wallMs()
    builder.begin(producer && { ...producer, attributes: TRANSACTIONAL })
    for (const { key, value } of records) builder.add({ timestampMs, key, value })
    this.appendBatch(ticket, builder.finish())
  }

  /** `transaction` is given for a marker, and for records that belong to a transaction. */
  protected appendBatch(ticket: number, batch: Uint8Array, transaction?: InternalTransaction): void {
    const offset = this.host.pieces.put(batch)
    this.#appending.push({ ticket, error: null })
    if (offset < 0) this.onAppended(ticket, ErrorCode.NotEnoughReplicas)
    else this.host.appendInternal(this, ticket, this.route, offset, batch.length, transaction)
  }

  onAppended(ticket: number, error: number): void {
    // Tickets are numbered without a gap.
    const appending = this.#appending[ticket - this.#appending[0]!.ticket]
    assert(appending?.ticket === ticket, 'an append settles once')
    appending.error = errorOnWire(error)
    if (this.hasAppended || this.#isClosed) return
    this.hasAppended = true
    this.host.onAppendsDone(this)
  }

  protected step(event: Event | CoordinatorEvent): void {
    if (this.#isClosed) return
    const { clock } = this.host
    this.#machine.step(event, clock.nowMs(), clock.wallMs(), this.effects)
    this.#afterStep()
  }

  #afterStep(): void {
    const deadlineMs = this.#machine.nextDeadlineMs()
    if (deadlineMs === this.deadlineMs) return
    this.host.onStepped(this)
  }

  /** Updates `deadlineMs`. The coordinator must not be in the heap of deadlines meanwhile. */
  takeDeadline(): number {
    this.deadlineMs = this.#isClosed ? Number.POSITIVE_INFINITY : this.#machine.nextDeadlineMs()
    return this.deadlineMs
  }
}

/** A coordinator of any kind. */
export type AnyCoordinator = Coordinator<unknown, unknown>

/** Returns the size of the longest batch that the coordinator's partition takes now, also before it has a log. */
export function batchBytesMaxOf({ log, topic }: PartitionRoute, settingsOf: (topic: string) => TopicSettings): number {
  const { maxMessageBytes, segmentBytes } = log?.config ?? settingsOf(topic.image.name)
  return Math.min(maxMessageBytes, segmentBytes)
}
