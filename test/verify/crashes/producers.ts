// Producers of numbered batches. After each crash of the broker these invariants must hold:
//
//   offsets   Every partition has all offsets from its log start on, in whole batches. Nothing that was read once is
//             missing, and the log start offset never decreases.
//   kept      Every acknowledged batch is at the offset that its response named.
//   order     A plain producer's batches appear at most once, in the order of sending. It does not retry those in
//             flight at a crash.
//   once      An idempotent producer's batches appear exactly once.
//
// In a compacted topic a batch may be missing if a later batch of the same producer has the same keys.
import { ErrorCode } from '../../../src/base/model/error-codes.ts'
import { type Client, ConnectionEnded, produce } from '../../kit/client.ts'
import { createTopic, initProducerId, readWhole, recordBatch } from '../lib/records.ts'
import type { Workload } from './crash-loop.ts'

/** Each partition has this many producers of each kind. */
const PRODUCERS = 2
const PLAIN_IN_FLIGHT = 8
/** A broker remembers this many batches of a producer. */
const IDEMPOTENT_IN_FLIGHT = 5
export const BATCH_RECORDS = 5

export interface Topic {
  readonly name: string
  readonly partitions: number
  readonly configs?: Record<string, string | number>
  /** The acks of its plain producers. Idempotent ones use acks=all. */
  readonly acks?: number
  /** It has idempotent producers too. */
  readonly isIdempotent?: boolean
  /** The size of each record in the batch with this number, 12 at least. */
  valueBytes(number: number): number
  /** A crash may lose acknowledged records, unless they were read after an earlier restart. */
  readonly isLossy?: boolean
  /** Retention leaves at least this much of a partition. */
  readonly retainedBytes?: number
  /** In a compacted topic each producer cycles through this many sets of keys, one for each batch. */
  readonly keys?: number
}

export interface AcknowledgedBatch {
  readonly partition: number
  readonly baseOffset: number
  readonly producer: number
  readonly number: number
}

type Identity = Awaited<ReturnType<typeof initProducerId>>

export class Producers implements Workload {
  readonly #topics: readonly Topic[]
  readonly #producers: Producer[] = []
  /** The offsets of each partition at the last check. */
  readonly #seen = new Map<string, { start: number; end: number }>()
  #recordsRead = 0

  constructor(topics: readonly Topic[]) {
    this.#topics = topics
  }

  get acknowledged(): number {
    return this.#sum('acknowledgedCount')
  }

  /** The value of each record of such a batch begins with `producer` and `number`. */
  get acknowledgedBatches(): AcknowledgedBatch[] {
    return this.#producers.flatMap((producer) => producer.acknowledgedBatches)
  }

  get claim(): string {
    const batches = `${this.acknowledged} batches acknowledged, ${this.#sum('retries')} retried`
    return `${batches}, ${this.#sum('compacted')} removed by compaction; ${this.#recordsRead} records read back`
  }

  async prepare([client]: Client[]): Promise<void> {
    for (const topic of this.#topics) {
      await createTopic(client!, topic.name, topic.partitions, topic.configs)
      for (let i = 0; i < topic.partitions * PRODUCERS; i++) {
        for (const identity of topic.isIdempotent ? [null, await initProducerId(client!)] : [null])
          this.#producers.push(new Producer(this.#producers.length, topic, i % topic.partitions, identity))
      }
    }
  }

  load(clients: Client[]): Promise<unknown> {
    return Promise.all(this.#producers.map((producer, i) => producer.run(clients[i % clients.length]!)))
  }

  async findDamage([client]: Client[]): Promise<string | null> {
    this.#recordsRead = 0
    for (const topic of this.#topics) {
      for (let partition = 0; partition < topic.partitions; partition++) {
        const damage = await this.#partitionDamage(client!, topic, partition)
        if (damage !== null) return `${topic.name}-${partition}: ${damage}`
      }
    }
    return null
  }

  async #partitionDamage(client: Client, topic: Topic, partition: number): Promise<string | null> {
    const producers = this.#producers.filter((each) => each.topic === topic && each.partition === partition)
    let damage: string | null = null
    let expected = 0
    let records = 0
    let bytes = 0
    const { start, end } = await readWhole(client, topic.name, partition, (from) => {
      for (const producer of producers) producer.beginCheck()
      expected = from
      records = 0
      bytes = 0
      return (value, offset, baseOffset) => {
        records++
        bytes += value.length
        const follows = topic.keys === undefined ? offset === expected : offset >= expected
        if (!follows) damage ??= `offset ${offset} came instead of ${expected}`
        expected = offset + 1
        const producer = producers.find(({ id }) => id === value.readUInt32BE(0))
        if (producer?.hasSent(value, offset - baseOffset) !== true) damage ??= `nobody sent the record at ${offset}`
        else if (offset === baseOffset) damage ??= producer.onBatch(value.readUInt32BE(4), baseOffset)
      }
    })
    const seen = this.#seen.get(`${topic.name}-${partition}`) ?? { start: 0, end: 0 }
    this.#seen.set(`${topic.name}-${partition}`, { start, end })
    this.#recordsRead += records
    if (end !== expected) damage ??= `the records end at ${expected}, but the high watermark is ${end}`
    if (end < seen.end) damage ??= `it was read up to ${seen.end}, and now ends at ${end}`
    if (start < seen.start) damage ??= `the log start offset went back from ${seen.start} to ${start}`
    if (start > 0 && bytes < (topic.retainedBytes ?? Number.POSITIVE_INFINITY))
      damage ??= `it starts at ${start}, with only ${bytes} bytes left`
    for (const producer of producers) damage ??= producer.findMissing(start, end)
    return damage
  }

  #sum(counter: 'acknowledgedCount' | 'retries' | 'compacted'): number {
    return this.#producers.reduce((sum, producer) => sum + producer[counter], 0)
  }
}

/**
 * Sends numbered batches to one partition. A value begins with the producer's id, the batch's number and the record's
 * index.
 */
class Producer {
  readonly id: number
  readonly topic: Topic
  readonly partition: number
  acknowledgedCount = 0
  retries = 0
  /** The number of acknowledged batches that compaction had removed at the last check. */
  compacted = 0
  readonly #identity: Identity | null
  #next = 0
  /** The batches that were in flight at the last crash, oldest first. */
  #unacknowledged: number[] = []
  #acknowledged: { number: number; baseOffset: number }[] = []
  /** The base offset of each batch that the current check has found, and the number of the last one. */
  readonly #found = new Map<number, number>()
  #lastFound = -1

  constructor(id: number, topic: Topic, partition: number, identity: Identity | null) {
    this.id = id
    this.topic = topic
    this.partition = partition
    this.#identity = identity
  }

  get acknowledgedBatches(): AcknowledgedBatch[] {
    return this.#acknowledged.map((batch) => ({ ...batch, partition: this.partition, producer: this.id }))
  }

  /** Sends until the connection ends. */
  async run(client: Client): Promise<void> {
    const toRetry = this.#identity === null ? [] : this.#unacknowledged
    const length = this.#identity === null ? PLAIN_IN_FLIGHT : IDEMPOTENT_IN_FLIGHT
    const lastSent = await Promise.all(Array.from({ length }, () => this.#sendInTurn(client, toRetry)))
    this.#unacknowledged = [...lastSent, ...toRetry].sort((a, b) => a - b)
  }

  /** Keeps one batch in flight. Resolves to the number of the one that got no response. */
  async #sendInTurn(client: Client, toRetry: number[]): Promise<number> {
    const acks = this.#identity === null ? (this.topic.acks ?? -1) : -1
    for (;;) {
      if (toRetry.length > 0) this.retries++
      const number = toRetry.shift() ?? this.#next++
      try {
        const batch = this.#batch(number)
        const { errorCode, baseOffset } = await produce(client, this.topic.name, this.partition, batch, { acks })
        // The broker is about to exit.
        if (errorCode === ErrorCode.KafkaStorageError) return number
        if (errorCode !== 0) throw new Error(`producer ${this.id}, batch ${number}: error ${errorCode}`)
        this.#acknowledged.push({ number, baseOffset })
        this.acknowledgedCount++
      } catch (error) {
        if (error instanceof ConnectionEnded) return number
        throw error
      }
    }
  }

  #batch(number: number): Buffer {
    const values = Array.from({ length: BATCH_RECORDS }, (_, index) => {
      const value = Buffer.alloc(this.topic.valueBytes(number), 'x')
      for (const [i, word] of [this.id, number, index].entries()) value.writeUInt32BE(word, 4 * i)
      return value
    })
    const { keys } = this.topic
    return recordBatch(values, {
      ...(keys !== undefined && { keys: values.map((_, index) => `${this.id} ${number % keys} ${index}`) }),
      ...(this.#identity !== null && { ...this.#identity, baseSequence: number * BATCH_RECORDS }),
    })
  }

  beginCheck(): void {
    this.#found.clear()
    this.#lastFound = -1
  }

  hasSent(value: Buffer, index: number): boolean {
    const number = value.readUInt32BE(4)
    return number < this.#next && value.length === this.topic.valueBytes(number) && value.readUInt32BE(8) === index
  }

  /** Returns a description if the batch is a duplicate or out of order. */
  onBatch(number: number, baseOffset: number): string | null {
    if (number <= this.#lastFound)
      return `batch ${number} of producer ${this.id} is at ${baseOffset}, after batch ${this.#lastFound}`
    this.#lastFound = number
    this.#found.set(number, baseOffset)
    return null
  }

  /** Call this after `onBatch` has seen all batches from `start` to `end`. */
  findMissing(start: number, end: number): string | null {
    const { isLossy, keys } = this.topic
    // The offsets of lost records are assigned again.
    this.#acknowledged = this.#acknowledged.filter(
      ({ baseOffset }) => baseOffset >= start && !(isLossy && baseOffset >= end),
    )
    const lastByKeys = new Map(keys === undefined ? [] : [...this.#found.keys()].map((each) => [each % keys, each]))
    const isSuperseded = (number: number) => keys !== undefined && (lastByKeys.get(number % keys) ?? -1) > number
    this.compacted = 0
    for (const { number, baseOffset } of this.#acknowledged) {
      const foundAt = this.#found.get(number)
      if (foundAt === undefined && isSuperseded(number)) this.compacted++
      else if (foundAt !== baseOffset)
        return `batch ${number} of producer ${this.id} was acknowledged at ${baseOffset}, but is at ${foundAt}`
    }
    if (this.#identity === null) return null
    for (let number = 0; number < this.#next; number++) {
      if (!this.#found.has(number) && !this.#unacknowledged.includes(number) && !isSuperseded(number))
        return `batch ${number} of producer ${this.id} is missing`
    }
    return null
  }
}
