// The transaction coordinator's state machine for one partition of __transaction_state. Pure: see ../contract.ts. This
// file only dispatches:
//
//   init-producer-id.ts → add-partitions.ts → end-txn.ts → endings.ts → markers.ts   a transaction from start to end
//   timeouts.ts, expiry.ts                                                           abandoned transactions and ids
//   descriptions.ts, lists.ts                                                        the admin APIs
//   transaction-state.ts, transactional-ids.ts                                       an id's state and its transitions
//
// Invariants: no response or marker is sent before the log holds the state that it follows from. After a restart, every
//             transaction with a Prepare… record in the log is completed.

import { ErrorCode } from '../../../base/model/error-codes.ts'
import { initProducerIdCodec } from '../../../base/wire/generated/22-init-producer-id.ts'
import { addPartitionsToTxnCodec } from '../../../base/wire/generated/24-add-partitions-to-txn.ts'
import { addOffsetsToTxnCodec } from '../../../base/wire/generated/25-add-offsets-to-txn.ts'
import { endTxnCodec } from '../../../base/wire/generated/26-end-txn.ts'
import { describeTransactionsCodec } from '../../../base/wire/generated/65-describe-transactions.ts'
import { listTransactionsCodec } from '../../../base/wire/generated/66-list-transactions.ts'
import type { CoordinatorMachine, CoordinatorRecord, RequestEvent } from '../contract.ts'
import { Handlers } from '../handlers.ts'
import { Turn } from '../turn.ts'
import { AddPartitions } from './add-partitions.ts'
import type { RejectedMarker, TransactionEffects, TransactionEvent, TransactionMachineOptions } from './contract.ts'
import { Descriptions } from './descriptions.ts'
import { EndTxn } from './end-txn.ts'
import { Endings } from './endings.ts'
import { Expiry } from './expiry.ts'
import { InitProducerId } from './init-producer-id.ts'
import { Lists } from './lists.ts'
import { Markers } from './markers.ts'
import { Timeouts } from './timeouts.ts'
import { readStateRecord } from './transaction-records.ts'
import { isPrepared } from './transaction-state.ts'
import { TransactionalIds } from './transactional-ids.ts'

type TransactionsCopy = ReturnType<TransactionMachine['copy']>

export class TransactionMachine implements CoordinatorMachine<TransactionEvent, TransactionEffects> {
  readonly #turn = new Turn<TransactionEffects>()
  readonly #options: TransactionMachineOptions
  readonly #ids: TransactionalIds
  readonly #markers: Markers
  readonly #lists: Lists
  readonly #timeouts: Timeouts
  readonly #expiry: Expiry
  /** Whether the whole ISR has the loaded records. */
  #isCommitted = true
  /** When the timers of the machine on the last shard were due. It is null for a machine that is loaded. */
  #dueMs: TransactionsCopy['dueMs'] | null = null
  readonly #handlers = new Handlers()

  constructor(options: TransactionMachineOptions) {
    const { settings, memory } = options
    const turn = this.#turn
    const ids = new TransactionalIds(turn, settings, memory)
    const markers = new Markers(turn, ids, options)
    const endings = new Endings(turn, ids, markers, settings)
    const starts = new InitProducerId(turn, ids, endings, settings)
    const additions = new AddPartitions(turn, ids, options)
    const ends = new EndTxn(turn, ids, endings)
    const descriptions = new Descriptions(turn, ids, markers)
    const lists = new Lists(turn, ids)
    this.#lists = lists
    this.#options = options
    this.#ids = ids
    this.#markers = markers
    this.#timeouts = new Timeouts(turn, ids, endings, settings)
    this.#expiry = new Expiry(turn, ids, options)
    this.#handlers
      .on(initProducerIdCodec, starts.onRequest.bind(starts))
      .on(addPartitionsToTxnCodec, additions.onPartitions.bind(additions))
      .on(addOffsetsToTxnCodec, additions.onOffsets.bind(additions))
      .on(endTxnCodec, ends.onRequest.bind(ends))
      .on(describeTransactionsCodec, descriptions.onDescribe.bind(descriptions))
      .on(listTransactionsCodec, lists.onRequest.bind(lists))
  }

  step(event: TransactionEvent, nowMs: number, wallMs: number, effects: TransactionEffects): void {
    this.#turn.begin(nowMs, wallMs, effects)
    this.#options.memory.actFor(event.type === 'request' ? event.caller.principal : null)
    switch (event.type) {
      case 'request':
        this.#onRequest(event)
        return
      case 'gone':
        // A change takes effect even if its response is lost, and the client retries. Only a list is abandoned.
        this.#lists.onGone(event.token)
        return
      case 'appended':
        this.#turn.settle(event.ticket, event.error)
        return
      case 'producer-id':
        this.#turn.onResult(event.ticket, event.producerId)
        return
      case 'synced':
        this.#turn.onResult(event.ticket, event.error)
        return
      case 'marked':
        this.#markers.onMarked(event.ticket, event.at, event.error)
        return
      case 'time':
        this.#turn.fireDue()
        return
      case 'metadata':
        // A deleted partition is noticed when its marker is due.
        return
    }
  }

  nextDeadlineMs(): number {
    return this.#turn.nextDeadlineMs()
  }

  /** Visits the rejected markers, whose ids are blocked until an operator acts. */
  forEachRejectedMarker(visit: (rejected: RejectedMarker) => void): void {
    this.#markers.forEachRejected(visit)
  }

  replay(key: Uint8Array, value: Uint8Array | null): void {
    const record = readStateRecord(key, value)
    if (record === undefined) return
    if (record.state === null) this.#ids.delete(record.transactionalId)
    else this.#ids.set(record.transactionalId, record.state)
  }

  readBack({ key, value }: CoordinatorRecord): void {
    readStateRecord(key, value)
  }

  /** Until the loaded records are committed, requests wait and no marker is sent. */
  loaded(nowMs: number, wallMs: number, effects: TransactionEffects, areCommitted = true): void {
    this.#turn.begin(nowMs, wallMs, effects)
    if (areCommitted) this.#resume()
    else this.#awaitCommitted()
  }

  close(): void {
    this.#options.memory.end()
  }

  get idCount(): number {
    return this.#ids.count
  }

  get isIdle(): boolean {
    return this.#isCommitted && this.#turn.isIdle && this.#markers.isIdle
  }

  copy() {
    return { ids: this.#ids.copy(), dueMs: { timeouts: this.#timeouts.dueMs, expiry: this.#expiry.dueMs } }
  }

  restore({ ids, dueMs }: TransactionsCopy): void {
    this.#ids.restore(ids)
    this.#dueMs = dueMs
  }

  #onRequest(event: RequestEvent): void {
    if (this.#isCommitted) this.#handlers.dispatch(event)
    else this.#turn.whenSettled(() => this.#onRequest(event))
  }

  #awaitCommitted(): void {
    this.#isCommitted = false
    this.#turn.append([], (error) => {
      if (error !== ErrorCode.None) this.#awaitCommitted()
      else {
        this.#isCommitted = true
        this.#resume()
      }
    })
  }

  /** Starts the timers, and resumes every transaction that was ending. */
  #resume(): void {
    if (this.#dueMs === null) this.#ids.dateLoaded()
    this.#timeouts.start(this.#dueMs?.timeouts)
    this.#expiry.start(this.#dueMs?.expiry)
    for (const [id, state] of this.#ids.all()) if (isPrepared(state)) this.#markers.send(id)
  }
}
