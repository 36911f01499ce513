// An application that reads positions of some input and writes records for each in a transaction, as Kafka's clients do: version 1 or 2 of
// transactions, whichever the cluster and the client know. Several of its processes may run at once: all but the newest are shut out.

import { ErrorCode } from '../../../src/model/error-codes.ts'
import { OFFSETS_TOPIC, TRANSACTIONS_TOPIC } from '../../../src/model/ids.ts'
import { standIn } from '../../../src/native/stand-in/stand-in.ts'
import type { Codec } from '../../../src/wire/codec.ts'
import { offsetFetchCodec } from '../../../src/wire/generated/09-offset-fetch.ts'
import { initProducerIdCodec } from '../../../src/wire/generated/22-init-producer-id.ts'
import { addPartitionsToTxnCodec } from '../../../src/wire/generated/24-add-partitions-to-txn.ts'
import { addOffsetsToTxnCodec } from '../../../src/wire/generated/25-add-offsets-to-txn.ts'
import { endTxnCodec } from '../../../src/wire/generated/26-end-txn.ts'
import { txnOffsetCommitCodec } from '../../../src/wire/generated/28-txn-offset-commit.ts'
import { TRANSACTIONAL } from '../../../src/wire/record-batch.ts'
import { RecordBatchBuilder } from '../../../src/wire/record-batch-builder.ts'
import type { Random } from '../../kit/random.ts'
import type { Climate } from './climate.ts'
import { type Produced, WALL_START_MS } from './node.ts'
import type { Partition } from './partitions.ts'
import type { Attempt, Truth } from './truth.ts'

const PAUSE_MS = 50
/** How long a record is sent again and again. */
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

/** The client asks again. */
const passing: ReadonlySet<number> = new Set([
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
  // A batch before it is still on its way.
  OutOfOrderSequenceNumber,
])
/** Of a partition's leader: the transaction is aborted, and the client goes on. */
const abortable: ReadonlySet<number> = new Set([InvalidProducerEpoch, InvalidTxnState, TransactionAbortable])

export interface ApplicationHost {
  readonly nowMs: number
  readonly random: Random
  readonly climate: Climate
  readonly level: number
  readonly truth: Truth
  /** Those that applications write to. */
  readonly dataPartitions: readonly Partition[]
  readonly isOver: boolean
  after(ms: number, action: () => void): void
  chance(): number
  /** Between two transactions. */
  thinkMs(): number
  /** Resolves to null if nobody answers. */
  request<Request, Response>(
    topic: string,
    id: string,
    codec: Codec<Request, Response>,
    version: number,
    request: Request,
    onAnswer: (response: Response | null) => void,
  ): void
  produce(partition: Partition, produced: Produced, onAnswer: (error: number | null) => void): void
}

/** The transaction cannot be committed. */
class Abortable extends Error {}
/** The process is shut out, or does not know how to go on. */
class Fatal extends Error {}

/** Waits for all of them, whatever becomes of each. */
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
  /** The next one of each partition. */
  readonly #sequences = new Map<Partition, number>()
  /** What became of a batch is not known: the next transaction needs a new epoch. */
  #hasLost = false
  /** Some partition has refused its batches as out of order to the last. */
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

  /** Nothing of it is left, but what is on its way. */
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

  /** The position that comes next. */
  async committed(): Promise<number> {
    for (;;) {
      const topics = [{ name: INPUT, partitionIndexes: [0] }]
      const request = { groupId: this.id, topics, groups: [], requireStable: true }
      const response = await this.#ask(OFFSETS_TOPIC, offsetFetchCodec, 7, request)
      const { committedOffset, errorCode } = response?.topics[0]?.partitions[0] ?? { errorCode: NetworkException }
      if (response?.errorCode === None && errorCode === None) return Math.max(0, committedOffset!)
      await this.#sleep(PAUSE_MS)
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
    // What it did not hear of may be there, and then the next batch is taken for the same one.
    // But nobody goes on for ever after a partition that finds its batches out of order.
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

  /** Some batches, all under way at once. */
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
    for (let isLost = false; ; ) {
      const error = await this.#answered<number | null>((onAnswer) => this.#host.produce(partition, produced, onAnswer))
      if (error === None) return
      isLost ||= error === null
      if (error === null || passing.has(error)) {
        await this.#sleep(PAUSE_MS)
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
    const topics = [{ name: INPUT, partitions: [committed] }]
    const request = { ...producer, groupId, generationId: -1, memberId: '', groupInstanceId: null, topics }
    const version = this.#version === 2 ? 5 : 4
    await this.#until(OFFSETS_TOPIC, txnOffsetCommitCodec, version, request, ({ topics }) => {
      return topics[0]!.partitions[0]!.errorCode
    })
  }

  async #end(attempt: Attempt, committed: boolean): Promise<void> {
    const request = { transactionalId: this.id, ...this.#producer, committed }
    // Until there is an answer it may have been done.
    if (committed) attempt.end = 'unknown'
    const version = this.#version === 2 ? 5 : 4
    const response = await this.#until(TRANSACTIONS_TOPIC, endTxnCodec, version, request, (each) => each.errorCode)
    attempt.end = committed ? 'committed' : 'aborted'
    if (this.#version === 1) return
    this.#renew(response)
  }

  // --- the producer -------------------------------------------------------------------------------------------------

  /** `known`: what it goes on with after an error. */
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

  /** Whatever is late has an older epoch. */
  #renew({ producerId, producerEpoch }: typeof NONE): void {
    this.#producer = { producerId, producerEpoch }
    this.#sequences.clear()
    this.#hasLost = false
    this.#isOutOfOrder = false
  }

  /** Between transactions. A client that changes to version 2 asks for a new epoch first. */
  async #chooseVersion(): Promise<void> {
    const version = this.#knowsVersion2 && this.#host.level >= 2 ? 2 : 1
    const isUpgrade = version > this.#version
    this.#version = version
    if (isUpgrade) await this.#start(this.#producer)
  }

  // --- requests -----------------------------------------------------------------------------------------------------

  /** Asks until the answer is no passing error. */
  async #until<Request, Response>(
    topic: string,
    codec: Codec<Request, Response>,
    version: number,
    request: Request,
    errorOf: (response: Response) => number,
  ): Promise<Response> {
    for (;;) {
      const response = await this.#ask(topic, codec, version, request)
      const error = response === null ? NetworkException : errorOf(response)
      if (error === None) return response!
      if (error === TransactionAbortable) throw new Abortable()
      if (!passing.has(error)) throw new Fatal()
      await this.#sleep(PAUSE_MS)
    }
  }

  #ask<Request, Response>(
    topic: string,
    codec: Codec<Request, Response>,
    version: number,
    request: Request,
  ): Promise<Response | null> {
    return this.#answered((onAnswer) => this.#host.request(topic, this.id, codec, version, request, onAnswer))
  }

  #sleep(ms: number): Promise<void> {
    return this.#answered((onAnswer) => this.#host.after(ms, () => onAnswer(undefined)))
  }

  /** A process that is dead hears nothing, and one that stands still hears it later. */
  #answered<Answer>(ask: (onAnswer: (answer: Answer) => void) => void): Promise<Answer> {
    return new Promise((resolve) => {
      const goOn = (answer: Answer): void => {
        if (this.isDead) return
        if (this.#isPaused) this.#held.push(() => goOn(answer))
        else resolve(answer)
      }
      ask(goOn)
    })
  }
}
