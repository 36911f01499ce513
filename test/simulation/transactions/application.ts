// An application that consumes input positions and writes records for each in a transaction, as Kafka's clients do. It
// uses transaction version 1 or 2, whichever the cluster and the client support. Several of its processes may run at
// once: all but the newest are fenced.

import { ErrorCode } from '../../../src/base/model/error-codes.ts'
import { OFFSETS_TOPIC, TRANSACTIONS_TOPIC } from '../../../src/base/model/ids.ts'
import { ZERO_UUID } from '../../../src/base/model/uuid.ts'
import { standIn } from '../../../src/base/native/stand-in/stand-in.ts'
import type { Codec } from '../../../src/base/wire/codec.ts'
import { offsetFetchCodec } from '../../../src/base/wire/generated/09-offset-fetch.ts'
import { initProducerIdCodec } from '../../../src/base/wire/generated/22-init-producer-id.ts'
import { addPartitionsToTxnCodec } from '../../../src/base/wire/generated/24-add-partitions-to-txn.ts'
import { addOffsetsToTxnCodec } from '../../../src/base/wire/generated/25-add-offsets-to-txn.ts'
import { endTxnCodec } from '../../../src/base/wire/generated/26-end-txn.ts'
import { txnOffsetCommitCodec } from '../../../src/base/wire/generated/28-txn-offset-commit.ts'
import { TRANSACTIONAL } from '../../../src/base/wire/record-batch.ts'
import { RecordBatchBuilder } from '../../../src/base/wire/record-batch-builder.ts'
import type { Random } from '../../kit/random.ts'
import type { Climate } from './climate.ts'
import { type Produced, WALL_START_MS } from './node.ts'
import type { Partition } from './partitions.ts'
import type { Attempt, Truth } from './truth.ts'

const BACKOFF_MS = 50
/** The producer's `delivery.timeout.ms`. */
const DELIVERY_MS = 2500
const INPUT = 'input'
const NONE = { producerId: -1, producerEpoch: -1 }

const {
  None,
  NetworkException,
  ConcurrentTransactions,
  CoordinatorLoadInProgress,
  CoordinatorNotAvailable,
  NotCoordinator,
  NotLeaderOrFollower,
  NotEnoughReplicas,
  NotEnoughReplicasAfterAppend,
  RequestTimedOut,
  UnstableOffsetCommit,
  InvalidProducerEpoch,
  InvalidTxnState,
  TransactionAbortable,
  OutOfOrderSequenceNumber,
} = ErrorCode

/** The client retries after these errors. */
const retriable: ReadonlySet<number> = new Set([
  NetworkException,
  ConcurrentTransactions,
  CoordinatorLoadInProgress,
  CoordinatorNotAvailable,
  NotCoordinator,
  NotLeaderOrFollower,
  NotEnoughReplicas,
  NotEnoughReplicasAfterAppend,
  RequestTimedOut,
  UnstableOffsetCommit,
  // An earlier batch is still in flight.
  OutOfOrderSequenceNumber,
])
/** After these errors from a partition's leader, the client aborts the transaction and continues. */
const abortable: ReadonlySet<number> = new Set([InvalidProducerEpoch, InvalidTxnState, TransactionAbortable])

export interface ApplicationHost {
  readonly nowMs: number
  readonly random: Random
  readonly climate: Climate
  readonly level: number
  readonly truth: Truth
  /** The partitions that applications write to. */
  readonly dataPartitions: readonly Partition[]
  readonly isOver: boolean
  after(ms: number, action: () => void): void
  chance(): number
  /** Returns the pause between two transactions. */
  thinkMs(): number
  /** Calls back with null if there is no response. */
  request<Request, Response>(
    topic: string,
    id: string,
    codec: Codec<Request, Response>,
    version: number,
    request: Request,
    onResponse: (response: Response | null) => void,
  ): void
  produce(partition: Partition, produced: Produced, onResponse: (error: number | null) => void): void
}

/** The transaction cannot be committed. */
class Abortable extends Error {}
/** The process is fenced, or cannot recover. */
class Fatal extends Error {}

/** Waits for all tasks, even if some fail, and then throws the first failure. */
async function allOf(tasks: readonly Promise<void>[]): Promise<void> {
  for (const each of await Promise.allSettled(tasks)) if (each.status === 'rejected') throw each.reason
}

const builder = new RecordBatchBuilder(standIn.crc32c)

export class Process {
  readonly #host: ApplicationHost
  readonly #application: number
  readonly #knowsVersion2: boolean
  isDead = false
  #isPaused = false
  #held: (() => void)[] = []
  #producer = NONE
  #version: 1 | 2 = 1
  /** The next sequence of each partition. */
  readonly #sequences = new Map<Partition, number>()
  /** The outcome of a batch is unknown, so the next transaction needs a new epoch. */
  #hasLost = false
  /** A partition has rejected a batch as out of order until the delivery timeout. */
  #isOutOfOrder = false

  constructor(host: ApplicationHost, application: number) {
    const { climate } = host
    this.#host = host
    this.#application = application
    this.#knowsVersion2 = host.chance() >= climate.oldClients
  }

  get id(): string {
    return `application-${this.#application}`
  }

  /** Kills the process. Its requests in flight may still arrive. */
  crash(): void {
    this.isDead = true
  }

  pause(): void {
    this.#isPaused = true
  }

  resume(): void {
    this.#isPaused = false
    for (const action of this.#held.splice(0)) action()
  }

  /** Resolves when the process has ended by itself. */
  async run(): Promise<void> {
    try {
      await this.#start(NONE)
      let position = await this.committed()
      while (!this.#host.isOver) {
        if (await this.#attempt(position)) position++
        await this.#sleep(this.#host.thinkMs())
      }
    } catch (error) {
      if (!(error instanceof Fatal)) throw error
    }
    this.isDead = true
  }

  /** Resolves to the group's committed offset, which is the next position. */
  async committed(): Promise<number> {
    for (;;) {
      const topics = [{ name: INPUT, partitionIndexes: [0] }]
      const request = { groupId: this.id, topics, groups: [], requireStable: true }
      const response = await this.#send(OFFSETS_TOPIC, offsetFetchCodec, 7, request)
      const { committedOffset, errorCode } = response?.topics[0]?.partitions[0] ?? { errorCode: NetworkException }
      if (response?.errorCode === None && errorCode === None) return Math.max(0, committedOffset!)
      await this.#sleep(BACKOFF_MS)
    }
  }

  // --- a transaction ------------------------------------------------------------------------------------------------

  /** Returns whether the position is done. */
  async #attempt(position: number): Promise<boolean> {
    const { truth, random, climate } = this.#host
    await this.#chooseVersion()
    const attempt = truth.begin(this.#application, position, this.#version, this.#producer)
    try {
      await this.#write(attempt)
      if (this.#host.chance() >= climate.aborts) {
        await this.#end(attempt, true)
        return true
      }
    } catch (error) {
      if (!(error instanceof Abortable)) throw error
    }
    if (random.chance(4)) await this.#sleep(this.#host.chance() * climate.timeoutMs)
    await this.#end(attempt, false)
    if (!this.#hasLost || this.#version === 2) return false
    // An unacknowledged batch may be in the log, and then the next batch is mistaken for its duplicate. A careless
    // client ignores that, unless a partition keeps rejecting its batches as out of order.
    const isCareless = this.#host.chance() < climate.carelessness
    if (isCareless && !this.#isOutOfOrder) truth.mayMix(this.#producer)
    else await this.#start(this.#producer)
    return false
  }

  async #write(attempt: Attempt): Promise<void> {
    const { random, dataPartitions } = this.#host
    const partitions = dataPartitions.filter(() => random.chance(2))
    if (partitions.length === 0) partitions.push(random.oneOf(dataPartitions))
    if (this.#version === 1) await this.#addPartitions(partitions)
    await allOf(partitions.map((partition) => this.#writeTo(partition, attempt)))
    await this.#commitOffset(attempt.position + 1)
  }

  /** Writes a few batches, all in flight at once. */
  async #writeTo(partition: Partition, attempt: Attempt): Promise<void> {
    const { random } = this.#host
    let next = this.#sequences.get(partition) ?? 0
    const written = Array.from({ length: random.oneOf([1, 1, 2, 3]) }, async () => {
      const baseSequence = next
      next += 1 + random.below(2)
      const values: string[] = []
      for (let i = baseSequence; i < next; i++) values.push(`${attempt.id}:${partition.number}:${i}`)
      for (const value of values) attempt.records.set(value, false)
      await this.#produce(partition, values, baseSequence)
      for (const value of values) attempt.records.set(value, true)
    })
    await allOf(written)
    this.#sequences.set(partition, next)
  }

  async #produce(partition: Partition, values: readonly string[], baseSequence: number): Promise<void> {
    const { topic, number } = partition
    builder.begin({ ...this.#producer, baseSequence, attributes: TRANSACTIONAL })
    const timestampMs = WALL_START_MS + this.#host.nowMs
    for (const value of values) builder.add({ timestampMs, value: Buffer.from(value) })
    const batch = builder.finish().slice()
    const apiVersion = this.#version === 2 ? 12 : 11
    const produced = { topic, partition: number, apiVersion, transactionalId: this.id, ...this.#producer, batch }
    const untilMs = this.#host.nowMs + DELIVERY_MS
    for (let isLost = false; ;) {
      const error = await this.#await<number | null>((onResponse) =>
        this.#host.produce(partition, produced, onResponse),
      )
      if (error === None) return
      isLost ||= error === null
      if (error === null || retriable.has(error)) {
        await this.#sleep(BACKOFF_MS)
        if (this.#host.nowMs < untilMs) continue
        isLost = true
        this.#isOutOfOrder ||= error === ErrorCode.OutOfOrderSequenceNumber
      } else if (!abortable.has(error)) throw new Fatal()
      this.#hasLost ||= isLost
      throw new Abortable()
    }
  }

  async #addPartitions(partitions: readonly Partition[]): Promise<void> {
    const { producerId, producerEpoch } = this.#producer
    const request = {
      transactions: [],
      v3AndBelowTransactionalId: this.id,
      v3AndBelowProducerId: producerId,
      v3AndBelowProducerEpoch: producerEpoch,
      v3AndBelowTopics: [{ name: partitions[0]!.topic, partitions: partitions.map(({ number }) => number) }],
    }
    await this.#until(TRANSACTIONS_TOPIC, addPartitionsToTxnCodec, 3, request, (response) => {
      return response.resultsByTopicV3AndBelow[0]!.resultsByPartition[0]!.partitionErrorCode
    })
  }

  async #commitOffset(offset: number): Promise<void> {
    const producer = { transactionalId: this.id, ...this.#producer }
    const groupId = this.id
    if (this.#version === 1) {
      const request = { ...producer, groupId }
      await this.#until(TRANSACTIONS_TOPIC, addOffsetsToTxnCodec, 3, request, ({ errorCode }) => errorCode)
    }
    const committed = { partitionIndex: 0, committedOffset: offset, committedLeaderEpoch: -1, committedMetadata: '' }
    const topics = [{ name: INPUT, topicId: ZERO_UUID, partitions: [committed] }]
    const request = { ...producer, groupId, generationId: -1, memberId: '', groupInstanceId: null, topics }
    const version = this.#version === 2 ? 5 : 4
    await this.#until(OFFSETS_TOPIC, txnOffsetCommitCodec, version, request, ({ topics }) => {
      return topics[0]!.partitions[0]!.errorCode
    })
  }

  async #end(attempt: Attempt, committed: boolean): Promise<void> {
    const request = { transactionalId: this.id, ...this.#producer, committed }
    // Until there is a response, the commit may or may not have happened.
    if (committed) attempt.end = 'unknown'
    const version = this.#version === 2 ? 5 : 4
    const response = await this.#until(TRANSACTIONS_TOPIC, endTxnCodec, version, request, (each) => each.errorCode)
    attempt.end = committed ? 'committed' : 'aborted'
    if (this.#version === 1) return
    this.#renew(response)
  }

  // --- the producer -------------------------------------------------------------------------------------------------

  /** `known` is the producer id and epoch to recover with after an error. */
  async #start(known: typeof NONE): Promise<void> {
    const request = {
      transactionalId: this.id,
      transactionTimeoutMs: this.#host.climate.timeoutMs,
      ...known,
      enable2Pc: false,
      keepPreparedTxn: false,
    }
    const response = await this.#until(TRANSACTIONS_TOPIC, initProducerIdCodec, 5, request, (each) => each.errorCode)
    this.#renew(response)
  }

  /** Adopts a new epoch, which fences all late requests. */
  #renew({ producerId, producerEpoch }: typeof NONE): void {
    this.#producer = { producerId, producerEpoch }
    this.#sequences.clear()
    this.#hasLost = false
    this.#isOutOfOrder = false
  }

  /** Runs between transactions. A client that switches to version 2 first gets a new epoch. */
  async #chooseVersion(): Promise<void> {
    const version = this.#knowsVersion2 && this.#host.level >= 2 ? 2 : 1
    const isUpgrade = version > this.#version
    this.#version = version
    if (isUpgrade) await this.#start(this.#producer)
  }

  // --- requests -----------------------------------------------------------------------------------------------------

  /** Retries the request until it gets no retriable error. */
  async #until<Request, Response>(
    topic: string,
    codec: Codec<Request, Response>,
    version: number,
    request: Request,
    errorOf: (response: Response) => number,
  ): Promise<Response> {
    for (;;) {
      const response = await this.#send(topic, codec, version, request)
      const error = response === null ? NetworkException : errorOf(response)
      if (error === None) return response!
      if (error === TransactionAbortable) throw new Abortable()
      if (!retriable.has(error)) throw new Fatal()
      await this.#sleep(BACKOFF_MS)
    }
  }

  #send<Request, Response>(
    topic: string,
    codec: Codec<Request, Response>,
    version: number,
    request: Request,
  ): Promise<Response | null> {
    return this.#await((onResponse) => this.#host.request(topic, this.id, codec, version, request, onResponse))
  }

  #sleep(ms: number): Promise<void> {
    return this.#await((onResponse) => this.#host.after(ms, () => onResponse(undefined)))
  }

  /** A dead process gets no callback, and a paused one gets it when it resumes. */
  #await<Result>(start: (onResponse: (result: Result) => void) => void): Promise<Result> {
    return new Promise((resolve) => {
      const deliver = (result: Result): void => {
        if (this.isDead) return
        if (this.#isPaused) this.#held.push(() => deliver(result))
        else resolve(result)
      }
      start(deliver)
    })
  }
}
