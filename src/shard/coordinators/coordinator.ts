// The coordinator of one partition of __consumer_offsets or __transaction_state: drives its machine, gives it requests and
// time, and carries out its effects in order.
//
// Owner: the shard that owns the partition. Life: loading (its records are read from the log) -> ready, or failed when
// they can't be read -> closed when another node leads the partition, or when it goes.
// Invariant: the machine hears of its batches in the order it appended them, and never within a step.

import { errorOfRecords } from '../../api/record-errors.ts'
import type {
  CoordinatorEffects,
  CoordinatorEvent,
  CoordinatorMachine,
  CoordinatorRecord,
  MetadataEvent,
  TransactionProducer,
} from '../../coordinator/contract.ts'
import { assert } from '../../lib/assert.ts'
import type { Clock } from '../../lib/env.ts'
import type { RecordReader } from '../../log/read/log-records.ts'
import type { Pieces } from '../../memory/pieces.ts'
import type { Caller } from '../../model/caller.ts'
import { ErrorCode } from '../../model/error-codes.ts'
import type { PartitionRoute } from '../../storage/routes.ts'
import { TRANSACTIONAL } from '../../wire/record-batch.ts'
import type { RecordBatchBuilder } from '../../wire/record-batch-builder.ts'
import type { AppendCaller, OwnTransaction } from '../produce/append.ts'

/** Whoever a request came from. */
export interface CoordinatorAsker {
  /** Once a request: the response, or why there is none. */
  onCoordinatorAnswer(response: unknown, error: ErrorCode): void
}

/** What coordinators need of their shard. */
export interface CoordinatorHost {
  readonly clock: Clock
  readonly builder: RecordBatchBuilder
  /** For batches, which live until they are drained. */
  readonly pieces: Pieces
  /** Queues the batch at `offset` of the own arena; then `caller.onAppended(answerIndex, …)`. */
  appendOwn(
    caller: AppendCaller,
    answerIndex: number,
    route: PartitionRoute,
    offset: number,
    length: number,
    transaction?: OwnTransaction,
  ): void
  /** Has `caller.onAppended(answerIndex, …)` called when all that the partition's log has is committed, or not in time. */
  awaitCommitted(caller: AppendCaller, answerIndex: number, route: PartitionRoute): void
  /** `nextDeadlineMs` may be another. */
  onStepped(coordinator: AnyCoordinator): void
  /** An append is done or refused: `run` has to be called. */
  onAppendsDone(coordinator: AnyCoordinator): void
}

interface Appending {
  readonly ticket: number
  /** Null while it is under way. */
  error: number | null
}

/** `Event`: what only machines of this kind are told. */
export abstract class Coordinator<Event, Effects> implements CoordinatorEffects, AppendCaller, RecordReader {
  readonly route: PartitionRoute
  protected readonly host: CoordinatorHost
  readonly #machine: CoordinatorMachine<Event, Effects>
  /** Why nothing is served, or None. */
  #refusal: ErrorCode = ErrorCode.CoordinatorLoadInProgress
  #isClosed = false
  readonly #asking = new Map<number, CoordinatorAsker>()
  #lastToken = 0
  /** Oldest first. */
  readonly #appending: Appending[] = []
  /** The changes that arrived during the load: the loaded records may refer to their topics. */
  readonly #missedMetadata: MetadataEvent[] = []
  /** When the machine wants to hear of the time. */
  deadlineMs = Number.POSITIVE_INFINITY
  heapIndex = -1
  hasAppended = false

  constructor(route: PartitionRoute, host: CoordinatorHost, machine: CoordinatorMachine<Event, Effects>) {
    this.route = route
    this.host = host
    this.#machine = machine
  }

  /** This, with what only its kind does for a machine. */
  protected abstract get effects(): Effects

  get isClosed(): boolean {
    return this.#isClosed
  }

  /** The machine has not heard of all its appends. */
  get isAppending(): boolean {
    return this.#appending.length > 0
  }

  protected get isReady(): boolean {
    return this.#refusal === ErrorCode.None
  }

  replay(key: Uint8Array, value: Uint8Array | null): void {
    this.#machine.replay(key, value)
  }

  /** Only groups have records that belong to transactions. */
  replayPending(_key: Uint8Array, _value: Uint8Array | null, _producerId: number): void {}

  replayEnd(_producerId: number, _isCommit: boolean): void {}

  /** Everything is replayed. `isCommitted`: every replica in sync has it too. */
  open(isCommitted = true): void {
    if (this.#isClosed) return
    const { clock } = this.host
    this.#refusal = ErrorCode.None
    this.#machine.loaded(clock.nowMs(), clock.wallMs(), this.effects, isCommitted)
    this.#afterStep()
    for (const event of this.#missedMetadata.splice(0)) this.step(event)
  }

  /**
   * It could not be loaded: a client is told to look for another one, and finds none until the next start. A list of all
   * groups leaves its out, as in Kafka.
   */
  fail(): void {
    this.#refusal = ErrorCode.NotCoordinator
  }

  /** Another node leads the partition, it is deleted, or the shard ends. What waits for other replicas fails, whatever they have. */
  close(): void {
    this.#isClosed = true
    this.#refusal = ErrorCode.NotCoordinator
    this.deadlineMs = Number.POSITIVE_INFINITY
    this.#machine.close()
    const asking = [...this.#asking.values()]
    this.#asking.clear()
    for (const asker of asking) asker.onCoordinatorAnswer(null, ErrorCode.NotCoordinator)
  }

  /** Returns the request's token, 0 if it is refused already. */
  request(asker: CoordinatorAsker, apiKey: number, apiVersion: number, caller: Caller, request: unknown): number {
    const token = this.admit(asker)
    if (token !== 0) this.step({ type: 'request', token, apiKey, apiVersion, caller, request })
    return token
  }

  /** Returns a token for the machine to respond to. If the coordinator is not ready, rejects the requester and returns 0. */
  protected admit(asker: CoordinatorAsker): number {
    if (!this.isReady) {
      asker.onCoordinatorAnswer(null, this.#refusal)
      return 0
    }
    this.#asking.set(++this.#lastToken, asker)
    return this.#lastToken
  }

  /** The connection of that request is gone. True if it was not answered before; then it never is. */
  gone(token: number): boolean {
    if (!this.#asking.delete(token)) return false
    this.step({ type: 'gone', token })
    return true
  }

  onMetadata(event: MetadataEvent): void {
    if (this.isReady) this.step(event)
    else if (this.#refusal === ErrorCode.CoordinatorLoadInProgress) this.#missedMetadata.push(event)
  }

  onTime(): void {
    this.step({ type: 'time' })
  }

  /** Tells the machine what has become of its batches. */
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
    const asker = this.#asking.get(token)
    this.#asking.delete(token)
    asker?.onCoordinatorAnswer(response, ErrorCode.None)
  }

  append(ticket: number, records: readonly CoordinatorRecord[], producer?: TransactionProducer): void {
    if (records.length === 0) {
      this.#appending.push({ ticket, error: null })
      this.host.awaitCommitted(this, ticket, this.route)
      return
    }
    const { builder, clock } = this.host
    const timestampMs = clock.wallMs()
    builder.begin(producer && { ...producer, attributes: TRANSACTIONAL })
    for (const { key, value } of records) builder.add({ timestampMs, key, value })
    this.appendBatch(ticket, builder.finish())
  }

  /** `transaction`: what the batch is to one. */
  protected appendBatch(ticket: number, batch: Uint8Array, transaction?: OwnTransaction): void {
    const offset = this.host.pieces.put(batch)
    this.#appending.push({ ticket, error: null })
    if (offset < 0) this.onAppended(ticket, ErrorCode.NotEnoughReplicas)
    else this.host.appendOwn(this, ticket, this.route, offset, batch.length, transaction)
  }

  onAppended(ticket: number, error: number): void {
    // Tickets are numbered without a gap.
    const appending = this.#appending[ticket - this.#appending[0]!.ticket]
    assert(appending?.ticket === ticket, 'an append ends once')
    appending.error = errorOfRecords(error)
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

  /** For the heap of deadlines, which must not see it change while it is in there. */
  takeDeadline(): number {
    this.deadlineMs = this.#isClosed ? Number.POSITIVE_INFINITY : this.#machine.nextDeadlineMs()
    return this.deadlineMs
  }
}

/** Whatever it coordinates. */
export type AnyCoordinator = Coordinator<unknown, unknown>
