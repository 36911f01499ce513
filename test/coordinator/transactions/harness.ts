// A transaction machine whose time, disk, partitions and clients are the test's. Whatever it asks for is done at once, unless it is held.

import type { CoordinatorRecord, Marker } from '../../../src/coordinator/contract.ts'
import { CoordinatorMemory } from '../../../src/coordinator/memory.ts'
import type {
  RefusedMarker,
  TopicPartition,
  TransactionEffects,
  TransactionEvent,
  TransactionSettings,
} from '../../../src/coordinator/transactions/contract.ts'
import { TransactionMachine } from '../../../src/coordinator/transactions/transaction-machine.ts'
import { readStateRecord } from '../../../src/coordinator/transactions/transaction-records.ts'
import type { ErrorCode } from '../../../src/model/error-codes.ts'
import { INTERNAL_CALLER } from '../../../src/shard/inter-broker/local-broker.ts'
import { callerNamed } from '../../model/callers.ts'

// biome-ignore lint/suspicious/noExplicitAny: answers are looked into field by field
export type Answer = any

export const WALL_START_MS = 1_700_000_000_000

export interface Producer {
  readonly producerId: number
  readonly producerEpoch: number
}

type Held = 'append' | 'producer-id' | 'sync' | 'mark'

/** What the machine waits for. */
interface Asked {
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
  /** How far the wall clock is from what it should be. */
  jumpMs = 0
  level = 2
  coordinatorEpoch = 7
  nextProducerId = 1000
  readonly log: CoordinatorRecord[] = []
  /** Not done until `release`. */
  readonly holds = new Set<Held>()
  /** What the records of each batch take at least. */
  readonly batches: number[] = []
  readonly markers: SentMarker[] = []
  readonly synced: (readonly TopicPartition[])[] = []
  /** Since when the partitions of the last sync may have been written to. */
  syncedSinceMs = -1
  readonly refused: RefusedMarker[] = []
  memory!: CoordinatorMemory
  readonly #settings: Partial<TransactionSettings>
  readonly #bytesMax: number
  #machine!: TransactionMachine
  #tokens = 0
  readonly #answers = new Map<number, Answer>()
  /** In the order they were asked for. */
  #asked: Asked[] = []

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

  /** With what the log holds. */
  restart(areCommitted = true): void {
    this.#asked = []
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
      onMarkerRejected: (refused) => this.refused.push(refused),
      trustedMs: () => this.wallMs - this.jumpMs,
    })
    for (const { key, value } of this.log) this.#machine.replay(key, value)
    this.#machine.loaded(this.nowMs, this.wallMs, this.#effects, areCommitted)
    this.#settle()
  }

  /** The token, for an answer that is not there yet. */
  send(apiKey: number, apiVersion: number, request: unknown, caller = callerNamed('client', '/10.0.0.1')): number {
    const token = ++this.#tokens
    this.step({ type: 'request', token, apiKey, apiVersion, caller, request })
    return token
  }

  answer(token: number): Answer {
    return this.#answers.get(token)
  }

  ask(apiKey: number, apiVersion: number, request: unknown): Answer {
    return this.answer(this.send(apiKey, apiVersion, request))
  }

  step(event: TransactionEvent): void {
    this.#machine.step(event, this.nowMs, this.wallMs, this.#effects)
    this.#settle()
  }

  /** Time goes on, and every deadline on the way comes. */
  pass(ms: number): void {
    const endMs = this.nowMs + ms
    while (this.#machine.nextDeadlineMs() <= endMs) {
      this.nowMs = Math.max(this.nowMs, this.#machine.nextDeadlineMs())
      this.step({ type: 'time' })
    }
    this.nowMs = endMs
  }

  /** Does the first thing of that kind that is held, or lets it fail. */
  release(kind: Held, error = 0): void {
    const index = this.#asked.findIndex((each) => each.kind === kind)
    const [asked] = this.#asked.splice(index, 1)
    this.#do(asked!, error)
    this.#settle()
  }

  heldCount(kind: Held): number {
    return this.#asked.filter((each) => each.kind === kind).length
  }

  /** What the log says of an id at last. */
  logged(id = 'id') {
    const records = this.log.map(({ key, value }) => readStateRecord(key, value))
    return records.findLast((record) => record?.transactionalId === id)?.state
  }

  // The requests, with what most tests say.

  init(fields: Record<string, unknown> = {}, version = 5): Answer {
    return this.answer(this.sendInit(fields, version))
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

  /** As a client of version 1 adds partitions. Returns the error of the first. */
  add(producer: Producer, partitions = [0], topic = 'orders', version = 3, id = 'id'): number {
    const answer = this.ask(24, version, {
      v3AndBelowTransactionalId: id,
      v3AndBelowProducerId: producer.producerId,
      v3AndBelowProducerEpoch: producer.producerEpoch,
      v3AndBelowTopics: [{ name: topic, partitions }],
    })
    return answer?.resultsByTopicV3AndBelow[0].resultsByPartition[0].partitionErrorCode
  }

  /** As a leader does for a client of version 2. */
  addForLeader(producer: Producer, partitions = [0], verifyOnly = false, id = 'id'): number {
    const topics = [{ name: 'orders', partitions }]
    const answer = this.ask(24, 5, { transactions: [{ ...producer, transactionalId: id, verifyOnly, topics }] })
    return answer?.resultsByTransaction[0].topicResults[0].resultsByPartition[0].partitionErrorCode
  }

  /** The same for a leader in the coordinator's own process. Returns what the answer has by now. */
  addHere(producer: Producer, partitions: number[], id = 'id'): () => number | undefined {
    const topics = [{ name: 'orders', partitions }]
    const transactions = [{ ...producer, transactionalId: id, verifyOnly: false, topics }]
    const token = this.send(24, 5, { transactions }, INTERNAL_CALLER)
    return () => this.answer(token)?.resultsByTransaction[0].topicResults[0].resultsByPartition[0].partitionErrorCode
  }

  end(producer: Producer, committed = true, version = 5, id = 'id'): Answer {
    return this.answer(this.sendEnd(producer, committed, version, id))
  }

  sendEnd({ producerId, producerEpoch }: Producer, committed = true, version = 5, id = 'id'): number {
    return this.send(26, version, { transactionalId: id, producerId, producerEpoch, committed })
  }

  describe(id = 'id'): Answer {
    return this.ask(65, 0, { transactionalIds: [id] }).transactionStates[0]
  }

  list(fields: Record<string, unknown> = {}): Answer {
    return this.ask(66, 2, {
      stateFilters: [],
      producerIdFilters: [],
      durationFilter: -1,
      transactionalIdPattern: null,
      ...fields,
    })
  }

  #settle(): void {
    for (;;) {
      const index = this.#asked.findIndex(({ kind }) => !this.holds.has(kind))
      if (index < 0) return
      const [asked] = this.#asked.splice(index, 1)
      this.#do(asked!, 0)
    }
  }

  #do({ events, done }: Asked, error: number): void {
    if (error === 0) done?.()
    for (const each of events(error)) this.#machine.step(each, this.nowMs, this.wallMs, this.#effects)
  }

  readonly #effects: TransactionEffects = {
    respond: (token, response) => {
      if (this.#answers.has(token)) throw new Error(`token ${token} is answered twice`)
      this.#answers.set(token, response)
    },
    append: (ticket, records) => {
      const events = (error: number): TransactionEvent[] => [{ type: 'appended', ticket, error }]
      this.batches.push(records.reduce((sum, { key, value }) => sum + key.length + (value?.length ?? 0), 0))
      this.#asked.push({ kind: 'append', events, done: () => void this.log.push(...records) })
    },
    takeProducerId: (ticket) => {
      const events = (error: number): TransactionEvent[] => [
        { type: 'producer-id', ticket, producerId: error === 0 ? this.nextProducerId++ : -1 },
      ]
      this.#asked.push({ kind: 'producer-id', events })
    },
    sync: (ticket, partitions, sinceMs) => {
      this.syncedSinceMs = sinceMs
      this.synced.push(partitions)
      this.#asked.push({ kind: 'sync', events: (error) => [{ type: 'synced', ticket, error: error as ErrorCode }] })
    },
    mark: (ticket, end, partitions) => {
      this.markers.push({ ticket, end, partitions })
      const events = (error: number): TransactionEvent[] =>
        partitions.map((at) => ({ type: 'marked', ticket, at, error: error as ErrorCode }))
      this.#asked.push({ kind: 'mark', events })
    },
  }
}
