// A transaction machine whose clock, log, partitions and clients are the test's. Its effects succeed at once unless
// they are held.

import type { ErrorCode } from '../../../../src/base/model/error-codes.ts'
import type { CoordinatorRecord, Marker } from '../../../../src/groups/coordinator/contract.ts'
import { CoordinatorMemory } from '../../../../src/groups/coordinator/memory.ts'
import type {
  RejectedMarker,
  TopicPartition,
  TransactionEffects,
  TransactionEvent,
  TransactionSettings,
} from '../../../../src/groups/coordinator/transactions/contract.ts'
import { TransactionMachine } from '../../../../src/groups/coordinator/transactions/transaction-machine.ts'
import { readStateRecord } from '../../../../src/groups/coordinator/transactions/transaction-records.ts'
import { INTERNAL_CALLER } from '../../../../src/server/shard/inter-broker/local-broker.ts'
import { callerNamed } from '../../../base/model/callers.ts'

// biome-ignore lint/suspicious/noExplicitAny: tests inspect responses field by field
export type Response = any

export const WALL_START_MS = 1_700_000_000_000

export interface Producer {
  readonly producerId: number
  readonly producerEpoch: number
}

type Held = 'append' | 'producer-id' | 'sync' | 'mark'

/** An effect whose result the machine waits for. */
interface PendingEffect {
  readonly kind: Held
  readonly events: (error: number) => TransactionEvent[]
  readonly done?: () => void
}

export interface SentMarker {
  readonly ticket: number
  readonly end: Marker
  readonly partitions: readonly TopicPartition[]
}

export class Bench {
  nowMs = 0
  /** The offset of the wall clock from the true time. */
  jumpMs = 0
  level = 2
  coordinatorEpoch = 7
  nextProducerId = 1000
  readonly log: CoordinatorRecord[] = []
  /** The kinds of effects that wait for `release`. */
  readonly holds = new Set<Held>()
  /** The size of the keys and values of each batch. */
  readonly batches: number[] = []
  readonly markers: SentMarker[] = []
  readonly synced: (readonly TopicPartition[])[] = []
  /** The `sinceMs` of the last `sync`. */
  syncedSinceMs = -1
  readonly rejected: RejectedMarker[] = []
  memory!: CoordinatorMemory
  readonly #settings: Partial<TransactionSettings>
  readonly #bytesMax: number
  #machine!: TransactionMachine
  #tokens = 0
  readonly #responses = new Map<number, Response>()
  /** The pending effects, in order. */
  #pending: PendingEffect[] = []

  constructor(settings: Partial<TransactionSettings> = {}, bytesMax = Number.POSITIVE_INFINITY) {
    this.#settings = settings
    this.#bytesMax = bytesMax
    this.restart()
  }

  get wallMs(): number {
    return WALL_START_MS + this.nowMs + this.jumpMs
  }

  get machine(): TransactionMachine {
    return this.#machine
  }

  /** Goes on with a copy of the machine, as another shard does. */
  move(): void {
    this.restart(true, structuredClone(this.#machine.copy()))
  }

  /** Starts a new machine from the log, unless it gets a copy. */
  restart(areCommitted = true, copy?: ReturnType<TransactionMachine['copy']>): void {
    this.#pending = []
    this.markers.length = 0
    this.memory = new CoordinatorMemory(this.#bytesMax)
    this.#machine = new TransactionMachine({
      settings: {
        timeoutMsMax: 900_000,
        expirationMs: 604_800_000,
        expirationIntervalMs: 3_600_000,
        timeoutIntervalMs: 10_000,
        isTwoPhaseCommitEnabled: false,
        batchBytesMax: 1_048_588,
        level: () => this.level,
        coordinatorEpoch: () => this.coordinatorEpoch,
        ...this.#settings,
      },
      memory: this.memory.part(),
      offsetsPartitionOf: () => 0,
      onMarkerRejected: (rejected) => this.rejected.push(rejected),
      trustedMs: () => this.wallMs - this.jumpMs,
    })
    if (copy !== undefined) this.#machine.restore(copy)
    else for (const { key, value } of this.log) this.#machine.replay(key, value)
    this.#machine.loaded(this.nowMs, this.wallMs, this.#effects, areCommitted)
    this.#settle()
  }

  /** Returns the token, under which the response appears when it is sent. */
  send(apiKey: number, apiVersion: number, request: unknown, caller = callerNamed('client', '/10.0.0.1')): number {
    const token = ++this.#tokens
    this.step({ type: 'request', token, apiKey, apiVersion, caller, request })
    return token
  }

  response(token: number): Response {
    return this.#responses.get(token)
  }

  request(apiKey: number, apiVersion: number, request: unknown): Response {
    return this.response(this.send(apiKey, apiVersion, request))
  }

  step(event: TransactionEvent): void {
    this.#machine.step(event, this.nowMs, this.wallMs, this.#effects)
    this.#settle()
  }

  /** Advances the clock, and fires every deadline on the way. */
  pass(ms: number): void {
    const endMs = this.nowMs + ms
    while (this.#machine.nextDeadlineMs() <= endMs) {
      this.nowMs = Math.max(this.nowMs, this.#machine.nextDeadlineMs())
      this.step({ type: 'time' })
    }
    this.nowMs = endMs
  }

  /** Completes or fails the oldest held effect of that kind. */
  release(kind: Held, error = 0): void {
    const index = this.#pending.findIndex((each) => each.kind === kind)
    const [effect] = this.#pending.splice(index, 1)
    this.#do(effect!, error)
    this.#settle()
  }

  heldCount(kind: Held): number {
    return this.#pending.filter((each) => each.kind === kind).length
  }

  /** Returns the id's last state in the log. */
  logged(id = 'id') {
    const records = this.log.map(({ key, value }) => readStateRecord(key, value))
    return records.findLast((record) => record?.transactionalId === id)?.state
  }

  // The methods below send requests with the defaults that most tests need.

  init(fields: Record<string, unknown> = {}, version = 5): Response {
    return this.response(this.sendInit(fields, version))
  }

  sendInit(fields: Record<string, unknown> = {}, version = 5): number {
    return this.send(22, version, {
      transactionalId: 'id',
      transactionTimeoutMs: 60_000,
      producerId: -1,
      producerEpoch: -1,
      enable2Pc: false,
      keepPreparedTxn: false,
      ...fields,
    })
  }

  /** Adds partitions as a client of version 1 does. Returns the error of the first. */
  add(producer: Producer, partitions = [0], topic = 'orders', version = 3, id = 'id'): number {
    const response = this.request(24, version, {
      v3AndBelowTransactionalId: id,
      v3AndBelowProducerId: producer.producerId,
      v3AndBelowProducerEpoch: producer.producerEpoch,
      v3AndBelowTopics: [{ name: topic, partitions }],
    })
    return response?.resultsByTopicV3AndBelow[0].resultsByPartition[0].partitionErrorCode
  }

  /** Adds partitions as a leader does for a client of version 2. */
  addForLeader(producer: Producer, partitions = [0], verifyOnly = false, id = 'id'): number {
    const topics = [{ name: 'orders', partitions }]
    const response = this.request(24, 5, { transactions: [{ ...producer, transactionalId: id, verifyOnly, topics }] })
    return response?.resultsByTransaction[0].topicResults[0].resultsByPartition[0].partitionErrorCode
  }

  /**
   * Adds partitions as a leader on the coordinator's broker does. The returned function gives the error once there is a
   * response.
   */
  addLocally(producer: Producer, partitions: number[], id = 'id'): () => number | undefined {
    const topics = [{ name: 'orders', partitions }]
    const transactions = [{ ...producer, transactionalId: id, verifyOnly: false, topics }]
    const token = this.send(24, 5, { transactions }, INTERNAL_CALLER)
    return () => this.response(token)?.resultsByTransaction[0].topicResults[0].resultsByPartition[0].partitionErrorCode
  }

  end(producer: Producer, committed = true, version = 5, id = 'id'): Response {
    return this.response(this.sendEnd(producer, committed, version, id))
  }

  sendEnd({ producerId, producerEpoch }: Producer, committed = true, version = 5, id = 'id'): number {
    return this.send(26, version, { transactionalId: id, producerId, producerEpoch, committed })
  }

  describe(id = 'id'): Response {
    return this.request(65, 0, { transactionalIds: [id] }).transactionStates[0]
  }

  list(fields: Record<string, unknown> = {}): Response {
    return this.request(66, 2, {
      stateFilters: [],
      producerIdFilters: [],
      durationFilter: -1,
      transactionalIdPattern: null,
      ...fields,
    })
  }

  #settle(): void {
    for (;;) {
      const index = this.#pending.findIndex(({ kind }) => !this.holds.has(kind))
      if (index < 0) return
      const [effect] = this.#pending.splice(index, 1)
      this.#do(effect!, 0)
    }
  }

  #do({ events, done }: PendingEffect, error: number): void {
    if (error === 0) done?.()
    for (const each of events(error)) this.#machine.step(each, this.nowMs, this.wallMs, this.#effects)
  }

  readonly #effects: TransactionEffects = {
    respond: (token, response) => {
      if (this.#responses.has(token)) throw new Error(`token ${token} gets two responses`)
      this.#responses.set(token, response)
    },
    append: (ticket, records) => {
      const events = (error: number): TransactionEvent[] => [{ type: 'appended', ticket, error }]
      this.batches.push(records.reduce((sum, { key, value }) => sum + key.length + (value?.length ?? 0), 0))
      this.#pending.push({ kind: 'append', events, done: () => void this.log.push(...records) })
    },
    takeProducerId: (ticket) => {
      const events = (error: number): TransactionEvent[] => [
        { type: 'producer-id', ticket, producerId: error === 0 ? this.nextProducerId++ : -1 },
      ]
      this.#pending.push({ kind: 'producer-id', events })
    },
    sync: (ticket, partitions, sinceMs) => {
      this.syncedSinceMs = sinceMs
      this.synced.push(partitions)
      this.#pending.push({ kind: 'sync', events: (error) => [{ type: 'synced', ticket, error: error as ErrorCode }] })
    },
    mark: (ticket, end, partitions) => {
      this.markers.push({ ticket, end, partitions })
      const events = (error: number): TransactionEvent[] =>
        partitions.map((at) => ({ type: 'marked', ticket, at, error: error as ErrorCode }))
      this.#pending.push({ kind: 'mark', events })
    },
  }
}
