// Takes the strays of producers without idempotence to the partitions of their keys, for one parent.
//
// Owner: the shard of the parent. It works in rounds: all waiting batches are sorted by key, the parts are written as
// an idempotent producer would, and then the producers are acknowledged. The parent's own keys take the same way.
//
// Invariant: a record is written only when all earlier ones of its key are committed, or were refused to their
// producer.

import { viewOf } from '../../../../base/lib/view-of.ts'
import { ErrorCode, isRetriable } from '../../../../base/model/error-codes.ts'
import { RELAY_EPOCH } from '../../../../base/model/producer-ids.ts'
import { COUNTER } from '../../../../base/observe/counters.ts'
import { batchRecordCount, sealBatch, setBatchProducer } from '../../../../base/wire/record-batch.ts'
import type { Background } from '../../../../server/shard/background.ts'
import type { InternalProducer } from '../../../../server/shard/produce/internal-producer.ts'
import type { ShardCore } from '../../../../server/shard/shard-core.ts'
import type { OfferedBatch } from '../../../../storage/log/log-policy.ts'
import type { PartitionLog } from '../../../../storage/log/partition-log.ts'
import { growthOf } from '../../metadata/growths.ts'
import type { Growth } from '../../model/growth.ts'
import { lastStepOf } from '../../model/growth.ts'
import { STILL_GROWING } from '../refusals.ts'
import type { Waiting } from './waiting.ts'
import { Departures, postpone, QUIET_MS } from './waiting.ts'

/** A closed child opens within moments, and a producer is waiting. */
const RETRY_MS = 50
/** These errors mean that the partition has lost track of the producer id. */
const LOST_SEQUENCE: readonly number[] = [ErrorCode.OutOfOrderSequenceNumber, ErrorCode.UnknownProducerId]
const SEQUENCE_LIMIT = 2 ** 31

export interface RelayHost {
  readonly core: ShardCore
  readonly background: Pick<Background, 'repartition'>
  readonly producer: Pick<InternalProducer, 'send'>
  /** Resolves to -1 if no id is available now. */
  readonly takeProducerId: () => Promise<number>
  readonly onFailure: (error: Error) => void
  readonly isClosed: boolean
}

interface Relayed extends Waiting {
  readonly connectionId: number
}

/** The producer as which the relay writes to one partition. */
interface Writer {
  readonly producerId: number
  baseSequence: number
}

export class Relay {
  readonly #host: RelayHost
  readonly #log: PartitionLog
  /** The batches of the round in flight come first. */
  readonly #queue: Relayed[] = []
  /** The number of those batches, by connection. */
  readonly #counts = new Map<number, number>()
  readonly #writers = new Map<number, Writer>()
  readonly #departures = new Departures()

  #lastGrowth: Growth

  constructor(host: RelayHost, log: PartitionLog, growth: Growth) {
    this.#lastGrowth = growth
    this.#host = host
    this.#log = log
  }

  /** A later batch of such a connection must come here too, or it would overtake the parent's own keys. */
  has(connectionId: number): boolean {
    return this.#counts.has(connectionId)
  }

  add(batch: OfferedBatch): void {
    const { connectionId } = batch
    const { core } = this.#host
    core.counters.add(COUNTER.relayedBatches, 1)
    this.#counts.set(connectionId, (this.#counts.get(connectionId) ?? 0) + 1)
    if (this.#queue.push({ ...postpone(batch, core.nowMs()), connectionId }) === 1) void this.#run()
  }

  /** Returns the lowest timestamp of the records that are on their way, or were within QUIET_MS. */
  oldestTimestamp(nowMs: number): number {
    return this.#departures.oldestTimestamp(this.#queue, nowMs)
  }

  /** A partition of the round may be unavailable, and the producers may then have older records than the relay. */
  isStalled(nowMs: number): boolean {
    return this.#queue.length > 0 && nowMs >= this.#queue[0]!.sinceMs + QUIET_MS
  }

  async #run(): Promise<void> {
    const { core, onFailure } = this.#host
    // The caller is the append path, in which no batch may be finished. The other batches of this tick join the round.
    await Promise.resolve()
    while (this.#queue.length > 0) {
      const round = this.#nextRound()
      // The bytes lie in a shard's arena, which other threads must not keep.
      const batches = round.map(({ batch }) => new Uint8Array(batch.bytes))
      const error = await this.#deliver(batches, round[0]!.deadlineMs).catch((failure) => {
        onFailure(failure)
        return ErrorCode.KafkaStorageError
      })
      this.#departures.add(round, core.clock.nowMs())
      // The batches behind a retriable error fail too, so that their producers retry them in order.
      this.#finish(error === STILL_GROWING ? this.#queue.length : round.length, error)
    }
  }

  /** A round has about as many bytes as one batch may have. */
  #nextRound(): Relayed[] {
    let bytes = 0
    const count = this.#queue.findIndex(({ batch }, i) => {
      bytes += batch.bytes.length
      return i > 0 && bytes > this.#log.config.maxMessageBytes
    })
    return this.#queue.slice(0, count < 0 ? undefined : count)
  }

  #finish(count: number, error: number): void {
    for (const { batch, connectionId } of this.#queue.splice(0, count)) {
      const left = this.#counts.get(connectionId)! - 1
      if (left === 0) this.#counts.delete(connectionId)
      else this.#counts.set(connectionId, left)
      batch.finish(error)
    }
  }

  /** Resolves to the first error of any partition, once nothing is in flight. */
  async #deliver(batches: readonly Uint8Array[], deadlineMs: number): Promise<number> {
    const { identity, config } = this.#log
    const growth = this.#growth
    const partitionCount = lastStepOf(growth).to
    const batchBytesMax = Math.min(config.maxMessageBytes, config.segmentBytes)
    const job = { batches, hash: growth.hash, partitionCount, partition: identity.partition, batchBytesMax }
    const parts = await this.#host.background.repartition(job)
    const errors = await Promise.all(
      Array.from(parts, ([partition, part]) => this.#writeAll(partition, part, partitionCount, deadlineMs)),
    )
    return errors.find((error) => error !== ErrorCode.None) ?? ErrorCode.None
  }

  async #writeAll(
    partition: number,
    batches: readonly Uint8Array[],
    partitionCount: number,
    deadlineMs: number,
  ): Promise<number> {
    for (const [i, batch] of batches.entries()) {
      const error = await this.#write(partition, batch, deadlineMs)
      if (error === ErrorCode.None) continue
      // The partition may or may not have the batch, so its sequence is unknown.
      this.#writers.delete(partition)
      if (error !== ErrorCode.InvalidRecord) return error
      // The topic has grown again meanwhile, which this broker may not know yet.
      await this.#retry(deadlineMs, async () =>
        lastStepOf(this.#growth).to === partitionCount ? null : ErrorCode.None,
      )
      return this.#mayRetry(deadlineMs) ? this.#deliver(batches.slice(i), deadlineMs) : error
    }
    return ErrorCode.None
  }

  #write(partition: number, batch: Uint8Array, deadlineMs: number): Promise<number> {
    const { core, producer } = this.#host
    const view = viewOf(batch)
    return this.#retry(deadlineMs, async () => {
      const topic = core.routes.topicById(this.#log.identity.topicId)
      if (topic === undefined) return ErrorCode.UnknownTopicOrPartition
      const writer = await this.#writerOf(partition)
      if (writer === null) return null
      setBatchProducer(view, 0, { ...writer, producerEpoch: RELAY_EPOCH }, false)
      sealBatch(batch, core.crc32c)
      const error = await producer.send(topic, partition, batch)
      if (error === ErrorCode.None)
        writer.baseSequence = (writer.baseSequence + batchRecordCount(view, 0)) % SEQUENCE_LIMIT
      if (LOST_SEQUENCE.includes(error)) this.#writers.delete(partition)
      return isRetriable(error) || LOST_SEQUENCE.includes(error) ? null : error
    })
  }

  /** Repeats the attempt while it resolves to null. */
  async #retry(deadlineMs: number, attempt: () => Promise<number | null>): Promise<number> {
    while (this.#mayRetry(deadlineMs)) {
      const result = await attempt()
      if (result !== null) return result
      await this.#host.core.clock.sleep(RETRY_MS)
    }
    return STILL_GROWING
  }

  #mayRetry(deadlineMs: number): boolean {
    return !this.#host.isClosed && this.#host.core.clock.nowMs() < deadlineMs
  }

  async #writerOf(partition: number): Promise<Writer | null> {
    if (!this.#writers.has(partition)) {
      const producerId = await this.#host.takeProducerId()
      if (producerId >= 0) this.#writers.set(partition, { producerId, baseSequence: 0 })
    }
    return this.#writers.get(partition) ?? null
  }

  /** The batches that are here when the growth is forgotten still go by it. */
  get #growth(): Growth {
    this.#lastGrowth = growthOf(this.#host.core.image, this.#log.identity.topicId) ?? this.#lastGrowth
    return this.#lastGrowth
  }
}
