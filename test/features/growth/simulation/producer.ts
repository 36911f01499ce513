// A producer that places records by their keys, with the number of partitions that it has last heard of. Like Java's,
// it retries a batch in the same partition, and asks any broker for metadata after an error or a hang-up.

import { ErrorCode, errorName } from '../../../../src/base/model/error-codes.ts'
import { RecordBatchBuilder } from '../../../../src/base/wire/record-batch-builder.ts'
import { produce } from '../../../../src/client/apis.ts'
import { produceRequest } from '../../../../src/client/record-requests.ts'
import { crc32c } from '../../../cluster/raft/crc32c.ts'
import { Caller } from '../../../simulation/cluster/clients.ts'
import type { GrowthPlay } from './play.ts'

const BATCH_RECORDS_MAX = 5
const QUEUED_MAX = 20
const OWN_KEY_COUNT = 4
const builder = new RecordBatchBuilder(crc32c)
const text = new TextEncoder()

export interface KeyedRecord {
  readonly key: string
  /** The records of a key are numbered in the order in which they are sent. */
  readonly number: number
}

interface Queue {
  readonly records: KeyedRecord[]
  producerId: number
  sequence: number
}

export class KeyedProducer {
  readonly #play: GrowthPlay
  readonly #place: number
  readonly #caller: Caller
  readonly #queues = new Map<number, Queue>()
  /** It keeps its number of partitions until a record is refused for good, as a frozen client does. */
  readonly #isStubborn: boolean
  #partitionCount: number
  #onceCount = 0

  constructor(play: GrowthPlay, place: number) {
    this.#play = play
    this.#place = place
    this.#caller = new Caller(play.world, place, () => this.#refresh(false))
    this.#isStubborn = play.world.chance() < 0.1
    this.#partitionCount = play.topic.partitionCount
  }

  get isIdle(): boolean {
    return [...this.#queues.values()].every(({ records }) => records.length === 0)
  }

  async run(): Promise<void> {
    const { world } = this.#play
    while (!this.#play.isQuiet && !world.isOver) {
      // A shared key waits for the response to its last record. The producer's own keys do not.
      const key =
        world.chance() < 0.5 ? this.#play.takeSharedKey() : `own${this.#place}-${world.random() % OWN_KEY_COUNT}`
      if (key !== null) this.#send(key)
      // A key with a single record survives a growth only by its copy.
      if (this.#play.topic.isCompacted && world.chance() < 0.2) this.#send(`once${this.#place}-${this.#onceCount++}`)
      const isPausing = world.chance() < 0.02
      await world.sleep(world.chance() * (isPausing ? 3000 : world.setup.pauseMs + 40))
    }
  }

  #send(key: string): void {
    const partition = this.#play.partitionOf(key, this.#partitionCount)
    const queue = this.#queues.get(partition) ?? { records: [], producerId: this.#place * 1000, sequence: 0 }
    this.#queues.set(partition, queue)
    if (queue.records.length === QUEUED_MAX) this.#play.returnKey(key)
    else if (queue.records.push(this.#play.nextOf(key)) === 1) this.#play.watch(this.#drain(partition, queue))
  }

  async #drain(partition: number, queue: Queue): Promise<void> {
    const { world, topic } = this.#play
    while (queue.records.length > 0) {
      const records = queue.records.slice(0, BATCH_RECORDS_MAX)
      builder.begin({ producerId: queue.producerId, producerEpoch: 0, baseSequence: queue.sequence })
      for (const { key, number } of records) {
        world.history.sending(`${queue.producerId}`, topic.nameOf(partition), `${key} ${number}`)
        builder.add({ timestampMs: world.wallMs, key: text.encode(key), value: text.encode(`${key} ${number}:`) })
      }

      const baseOffset = await this.#deliver(partition, builder.finish().slice())
      queue.records.splice(0, records.length)
      for (const [i, record] of records.entries())
        this.#play.onDecided(record, partition, baseOffset === null ? null : baseOffset + i)
      queue.sequence = baseOffset === null ? 0 : queue.sequence + records.length
      if (baseOffset === null) queue.producerId++
    }
  }

  /** Resolves to the batch's offset, or to null if it is refused for good. */
  async #deliver(partition: number, batch: Uint8Array): Promise<number | null> {
    const { world, topic } = this.#play
    for (;;) {
      const leader = world.leaderOf(topic.name, partition)
      const request = { ...produceRequest(topic.name, [[partition, batch]], -1), timeoutMs: 1000 }
      const response = leader < 0 ? null : await this.#caller.request(leader, produce, request)
      const { errorCode, baseOffset = -1 } = response?.responses.at(0).partitionResponses.at(0) ?? {}
      if (errorCode !== undefined) world.note(errorCode === ErrorCode.None ? baseOffset : -errorCode)
      if (errorCode === ErrorCode.None) return baseOffset
      if (errorCode === ErrorCode.OutOfOrderSequenceNumber)
        throw new Error(`a producer that lost nothing gets ${errorName(errorCode)} in ${topic.nameOf(partition)}`)

      this.#refresh(errorCode === ErrorCode.InvalidRecord)
      if (errorCode === ErrorCode.InvalidRecord) return null
      await world.sleep(80 + world.chance() * 40)
    }
  }

  #refresh(isRefused: boolean): void {
    if (this.#isStubborn && !isRefused) return
    this.#partitionCount = Math.max(this.#partitionCount, this.#play.partitionCountAtAnyBroker())
  }
}
