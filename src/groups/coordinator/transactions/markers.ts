// Takes a transaction from Prepare… to Complete…: every partition gets a marker, and then the Complete… record is
// written.
//
// Invariants: an id is tracked here from when its Prepare… record is in the log until its Complete… record is. `left`
//             holds the partitions without a marker. A rejected marker blocks the id, because otherwise the records
//             that are still open in that partition would become part of the next transaction.

import { assert } from '../../../base/lib/assert.ts'
import { ErrorCode } from '../../../base/model/error-codes.ts'
import { Timer } from '../turn.ts'
import type { RejectedMarker, TopicPartition, TransactionMachineOptions, TransactionTurn } from './contract.ts'
import { flattened } from './partitions.ts'
import { completed, Status } from './transaction-state.ts'
import type { TransactionalIds } from './transactional-ids.ts'

/** The backoff before a failed Complete… record is written again. */
const BACKOFF_MS = 500

interface Ending {
  readonly id: string
  /** The partitions without a marker, by topic, each with its leader's fencing error or None. */
  readonly left: Map<string, Map<number, ErrorCode>>
}

export class Markers {
  readonly #turn: TransactionTurn
  readonly #ids: TransactionalIds
  readonly #options: TransactionMachineOptions
  #lastTicket = 0
  readonly #byTicket = new Map<number, Ending>()
  readonly #byId = new Map<string, Ending>()
  /** The ids whose Complete… record must be written again. */
  #unwritten: string[] = []
  readonly #retry = new Timer(() => this.#onRetry())

  constructor(turn: TransactionTurn, ids: TransactionalIds, options: TransactionMachineOptions) {
    this.#turn = turn
    this.#ids = ids
    this.#options = options
  }

  get isIdle(): boolean {
    return this.#byId.size === 0 && this.#unwritten.length === 0
  }

  /** Sends the markers of an id whose Prepare… record is in the log. */
  send(id: string): void {
    const state = this.#ids.find(id)!
    const partitions = flattened(state.partitions)
    if (partitions.length === 0) {
      this.#complete(id)
      return
    }
    const left = new Map<string, Map<number, ErrorCode>>()
    for (const { topic, partitionIds } of state.partitions)
      left.set(topic, new Map(partitionIds.map((partition) => [partition, ErrorCode.None])))
    const ending = { id, left }
    const marker = {
      producerId: state.producerId,
      producerEpoch: state.epoch,
      isCommit: state.status === Status.PrepareCommit,
      coordinatorEpoch: this.#options.settings.coordinatorEpoch(),
      transactionVersion: state.version,
    }
    this.#byId.set(id, ending)
    this.#byTicket.set(++this.#lastTicket, ending)
    this.#turn.effects.mark(this.#lastTicket, marker, partitions)
  }

  onMarked(ticket: number, at: TopicPartition, error: ErrorCode): void {
    const ending = this.#byTicket.get(ticket)
    const topic = ending?.left.get(at.topic)
    assert(ending !== undefined && topic !== undefined, 'a marked partition was waiting for its marker')
    if (error !== ErrorCode.None) {
      if (topic.get(at.partition) !== error) this.#options.onMarkerRejected?.({ transactionalId: ending.id, at, error })
      topic.set(at.partition, error)
      return
    }
    topic.delete(at.partition)
    if (topic.size === 0) ending.left.delete(at.topic)
    if (ending.left.size > 0) return
    this.#byTicket.delete(ticket)
    this.#byId.delete(ending.id)
    this.#complete(ending.id)
  }

  /** Returns the partitions that still lack a marker, or undefined if no markers of the id are outstanding. */
  leftOf(id: string): { topic: string; partitions: number[] }[] | undefined {
    const left = this.#byId.get(id)?.left
    return left && Array.from(left, ([topic, partitions]) => ({ topic, partitions: [...partitions.keys()] }))
  }

  forEachRejected(visit: (rejected: RejectedMarker) => void): void {
    for (const { id, left } of this.#byId.values())
      for (const [topic, partitions] of left)
        for (const [partition, error] of partitions)
          if (error !== ErrorCode.None) visit({ transactionalId: id, at: { topic, partition }, error })
  }

  /** Retries until the append succeeds, or until another node leads the partition and finds the Prepare… record. */
  #complete(id: string): void {
    const state = this.#ids.find(id)!
    this.#ids.change(id, completed(state, this.#turn.wallMs), (error) => {
      if (error === ErrorCode.None) return
      this.#unwritten.push(id)
      if (this.#unwritten.length === 1) this.#turn.schedule(this.#retry, BACKOFF_MS)
    })
  }

  #onRetry(): void {
    const ids = this.#unwritten
    this.#unwritten = []
    for (const id of ids) this.#complete(id)
  }
}
