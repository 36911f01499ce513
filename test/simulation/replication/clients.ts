// Producers and consumers of the simulated cluster. `ClientHistory` remembers what they sent, had acknowledged and
// read.

import { ErrorCode } from '../../../src/base/model/error-codes.ts'
import {
  FetchRequest,
  FetchResponse,
  fetchApi,
  readFetchResponse,
  writeFetchRequest,
} from '../../../src/base/wire/generated/01-fetch.ts'
import { Reader } from '../../../src/base/wire/reader.ts'
import {
  BATCH_HEADER_BYTES,
  batchBaseOffset,
  batchCrc,
  emptyBatchHeader,
  setBatchHeader,
} from '../../../src/base/wire/record-batch.ts'
import type { ClientHistory } from '../../kit/client-history.ts'
import type { Broker } from './broker.ts'
import { arena, type Message, write } from './memory.ts'
import type { Network } from './network.ts'
import type { Partition, Truth } from './truth.ts'

/** The node id of the clients' machines, which no network partition separates from the brokers. */
const CLIENTS = 99
const RETRY_MS = 30
/** After this many attempts a producer gives up a batch, and continues with a new epoch. */
const TRIES_MAX = 8
const ALL = -1
const FETCH_WAIT_MS = 200
const BYTES_MAX = 1 << 20

export interface ClientsHost {
  readonly nowMs: number
  readonly brokers: readonly Broker[]
  readonly network: Network
  readonly truth: Truth
  readonly history: ClientHistory
  /** The values of each batch that was ever sent, by its number. */
  readonly contents: (readonly string[])[]
  after(ms: number, action: () => void): void
  chance(): number
  check(holds: boolean, invariant: () => string): void
}

interface ProduceResult {
  readonly error: number
  readonly baseOffset: number
}

/**
 * A client's metadata for a partition. It comes from any broker, and the client ignores an older leader epoch than it
 * has.
 */
class Leadership {
  readonly #host: ClientsHost
  readonly #partition: Partition
  epoch = -1

  constructor(host: ClientsHost, partition: Partition) {
    this.#host = host
    this.#partition = partition
  }

  /** Null while there is no leader, or the broker that was queried does not know it. */
  find(): Broker | null {
    const { brokers, chance } = this.#host
    const { topicId, number } = this.#partition
    const { image } = brokers[Math.floor(chance() * brokers.length)]!
    const { leader = -1, leaderEpoch = -1 } = image.topics.byId(topicId)?.partitions[number] ?? {}
    if (leaderEpoch < this.epoch) return null
    this.epoch = leaderEpoch
    return brokers[leader - 1] ?? null
  }
}

export class Producer {
  /** Batches that were acknowledged with acks=all. */
  acknowledged = 0
  readonly #host: ClientsHost
  readonly #partition: Partition
  readonly #leadership: Leadership
  readonly #id: number
  readonly #isIdempotent: boolean
  readonly #acks: number
  #epoch = 0
  #sequence = 0

  constructor(host: ClientsHost, partition: Partition, id: number, isIdempotent: boolean, acks: number) {
    this.#host = host
    this.#partition = partition
    this.#leadership = new Leadership(host, partition)
    this.#id = id
    this.#isIdempotent = isIdempotent
    this.#acks = acks
  }

  /** Whether it waits until its records are committed. */
  get isAwaited(): boolean {
    return this.#acks === ALL
  }

  /** Sends one batch. `onDone` is called when its outcome is known, or the producer has given up. */
  send(onDone: () => void): void {
    const { contents, history, chance } = this.#host
    const content = contents.length
    const values = Array.from({ length: 1 + Math.floor(chance() * 3) }, (_, i) => `${content}.${i}`)
    contents.push(values)
    const producer = this.#isIdempotent ? `producer ${this.#id}` : null
    for (const value of values) history.sending(producer, this.#partition.key, value)
    this.#try(content, 1, onDone)
  }

  #try(content: number, tries: number, onDone: () => void): void {
    const { network, chance } = this.#host
    const leader = this.#leadership.find()
    const goOn = (result: ProduceResult | null) => this.#onResponse(content, tries, result, onDone)
    if (leader === null) {
      goOn(null)
      return
    }
    const message = this.#messageOf(content)
    const { topicId, number } = this.#partition
    network.send<ProduceResult | null>(
      CLIENTS,
      leader.id,
      (result) => {
        if (leader.shard === null) result(null)
        else {
          leader.produce(topicId, number, message, this.#acks, {
            onAppended: (_index, error, baseOffset) => result({ error, baseOffset }),
          })
        }
      },
      // This client's timing is offset from the others'.
      (result) => this.#host.after(chance(), () => goOn(result)),
      () => goOn(null),
    )
  }

  #messageOf(content: number): Message {
    const recordCount = this.#host.contents[content]!.length
    const header = { ...emptyBatchHeader(), recordCount, lastOffsetDelta: recordCount - 1 }
    const identity = { producerId: this.#id, producerEpoch: this.#epoch, baseSequence: this.#sequence }
    return write((writer) => {
      const at = writer.reserve(BATCH_HEADER_BYTES)
      setBatchHeader(
        writer.view,
        at,
        BATCH_HEADER_BYTES,
        content,
        this.#isIdempotent ? { ...header, ...identity } : header,
      )
    })
  }

  #onResponse(content: number, tries: number, result: ProduceResult | null, onDone: () => void): void {
    const values = this.#host.contents[content]!
    const error = result?.error ?? ErrorCode.RequestTimedOut
    if (error === ErrorCode.None) {
      this.#onAcknowledged(values, result!.baseOffset)
      onDone()
    } else if (!this.#isIdempotent || tries === TRIES_MAX || isFatal(error)) {
      this.#epoch++
      this.#sequence = 0
      onDone()
    } else this.#host.after(RETRY_MS * tries, () => this.#try(content, tries + 1, onDone))
  }

  #onAcknowledged(values: readonly string[], baseOffset: number): void {
    const { history } = this.#host
    this.#sequence += values.length
    if (this.#acks !== ALL) return
    this.acknowledged++
    for (const [i, value] of values.entries()) history.acknowledged(this.#partition.key, value, baseOffset + i)
  }
}

/** The leader's producer state differs from the producer's, which can happen with acks=1. */
function isFatal(error: number): boolean {
  return error === ErrorCode.OutOfOrderSequenceNumber || error === ErrorCode.InvalidProducerEpoch
}

const request = new FetchRequest()
const response = new FetchResponse()
const reader = new Reader()

export class Consumer {
  readonly #host: ClientsHost
  readonly #partition: Partition
  readonly #leadership: Leadership
  readonly #name: string
  #offset = 0
  /** The leader epoch in which it reached that offset. */
  #epoch = -1

  constructor(host: ClientsHost, partition: Partition, name: string) {
    this.#host = host
    this.#partition = partition
    this.#leadership = new Leadership(host, partition)
    this.#name = name
    host.history.began(name, partition.key)
  }

  poll(): void {
    const { network, after } = this.#host
    const again = () => after(RETRY_MS, () => this.poll())
    const leader = this.#leadership.find()
    if (leader === null) {
      again()
      return
    }
    const message = this.#nextFetch()
    network.send<Message | null>(
      CLIENTS,
      leader.id,
      (result) => {
        if (leader.shard === null) result(null)
        else leader.serve(fetchApi.key, fetchApi.maxVersion, message, result)
      },
      (result) => {
        if (result !== null) this.#take(result, leader)
        again()
      },
      again,
    )
  }

  #nextFetch(): Message {
    request.reset()
    request.maxWaitMs = FETCH_WAIT_MS
    request.minBytes = 1
    const topic = request.topics.add()
    topic.topicId = this.#partition.topicId
    const partition = topic.partitions.add()
    partition.partition = this.#partition.number
    partition.currentLeaderEpoch = this.#leadership.epoch
    partition.fetchOffset = this.#offset
    partition.partitionMaxBytes = BYTES_MAX
    return write((writer) => writeFetchRequest(writer, fetchApi.maxVersion, request))
  }

  #take({ offset, end }: Message, { id }: Broker): void {
    const { history, contents } = this.#host
    const { key, name } = this.#partition
    reader.reset(arena.bytes, arena.view, offset, end, BYTES_MAX)
    const { responses } = readFetchResponse(reader, fetchApi.maxVersion, response)
    if (responses.count === 0) return
    const { errorCode, recordsOffset, recordsLength } = responses.at(0).partitions.at(0)
    if (errorCode === ErrorCode.OffsetOutOfRange) {
      const { deletedBefore, losses } = this.#partition
      const hasLost = losses.isBefore(this.#offset, this.#epoch, this.#leadership.epoch)
      this.#host.check(
        this.#offset < deletedBefore || hasLost,
        () => `${name}: broker ${id} has nothing at ${this.#offset}, where ${this.#name} has read on`,
      )
      this.#offset = hasLost ? 0 : deletedBefore
      history.began(this.#name, key)
      return
    }
    for (let at = recordsOffset; at < recordsOffset + recordsLength; at += BATCH_HEADER_BYTES) {
      const baseOffset = batchBaseOffset(arena.view, at)
      for (const [i, value] of contents[batchCrc(arena.view, at)]!.entries()) {
        if (baseOffset + i < this.#offset) continue
        history.polled(this.#name, key, baseOffset + i, value)
        this.#offset = baseOffset + i + 1
        this.#epoch = this.#leadership.epoch
      }
    }
  }
}
