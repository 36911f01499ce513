// A client that records which topics and records a broker has acknowledged, and which requests have an unknown outcome.
import { setTimeout as sleep } from 'node:timers/promises'
import { ErrorCode } from '../../../src/base/model/error-codes.ts'
import { throwIfError } from '../../../src/client/client.ts'
import * as kit from '../../kit/client.ts'
import { logStartOffset, readWhole, recordBatch } from '../lib/records.ts'

const BACKOFF_MS = 5

interface Topic {
  state: 'present' | 'absent' | 'unknown'
  readonly hasRetention: boolean
  /** The bounds of the log start offset. They differ while a DeleteRecords request has no response. */
  startMin: number
  startMax: number
  /** The acknowledged values, by offset. */
  readonly records: Map<number, string>
  readonly unacknowledged: Set<string>
}

export class Ledger {
  client!: kit.Client
  #topics = new Map<string, Topic>()
  #sent = 0

  /** Returns a snapshot, which later requests do not change. */
  copy(): Ledger {
    const copy = new Ledger()
    copy.#topics = structuredClone(this.#topics)
    copy.#sent = this.#sent
    return copy
  }

  /** The topics that certainly exist. */
  get topics(): string[] {
    return [...this.#topics].flatMap(([name, { state }]) => (state === 'present' ? [name] : []))
  }

  async createTopic(name: string, configs: Record<string, string | number> = {}): Promise<void> {
    const hasRetention = 'retention.bytes' in configs
    const empty = { startMin: 0, startMax: 0, records: new Map(), unacknowledged: new Set<string>() }
    const topic: Topic = { state: 'unknown', hasRetention, ...empty }
    this.#topics.set(name, topic)
    expectSuccess((await kit.createTopic(this.client, name, 1, configs)).errorCode)
    topic.state = 'present'
  }

  async deleteTopic(name: string): Promise<void> {
    const topic = this.#topics.get(name)!
    topic.state = 'unknown'
    expectSuccess(await kit.deleteTopic(this.client, name))
    topic.state = 'absent'
  }

  /** Produces one record. After KAFKA_STORAGE_ERROR the outcome is unknown, so it tries again with another value. */
  async produce(name: string, bytes = 100): Promise<void> {
    const topic = this.#topics.get(name)!
    for (; ; await sleep(BACKOFF_MS)) {
      const value = `${name}/${this.#sent++}/`.padEnd(bytes, 'x')
      topic.unacknowledged.add(value)
      const { errorCode, baseOffset } = await kit.produce(this.client, name, 0, recordBatch([value]))
      if (errorCode === ErrorCode.KafkaStorageError) continue
      throwIfError(errorCode)
      topic.unacknowledged.delete(value)
      topic.records.set(baseOffset, value)
      return
    }
  }

  async deleteRecords(name: string, offset: number): Promise<void> {
    const topic = this.#topics.get(name)!
    topic.startMax = offset
    expectSuccess((await kit.deleteRecords(this.client, name, [[0, offset]]))[0]![0])
    topic.startMin = offset
  }

  /** Resolves when retention has deleted something. */
  async waitForRetention(name: string): Promise<void> {
    const topic = this.#topics.get(name)!
    while (topic.startMin === 0) topic.startMin = await logStartOffset(this.client, name, 0)
  }

  /** Describes the first topic that cannot be read up to its last acknowledged record. */
  async findUnreadable(client: kit.Client): Promise<string | null> {
    for (const name of this.topics) {
      const { end } = await readWhole(client, name, 0, () => () => undefined)
      const expected = Math.max(-1, ...this.#topics.get(name)!.records.keys()) + 1
      if (end < expected) return `${name} can be read only up to ${end}, not up to ${expected}`
    }
    return null
  }

  /**
   * Compares the client's broker with the ledger, which thereby learns the unknown outcomes. Resolves to what is wrong,
   * or null.
   */
  async findDamage(client: kit.Client): Promise<string | null> {
    this.client = client
    for (const [name, topic] of this.#topics) {
      const { errorCode } = (await kit.metadata(client, [name])).topics[0]!
      const state = errorCode === ErrorCode.UnknownTopicOrPartition ? 'absent' : 'present'
      if (topic.state === 'unknown') topic.state = state
      if (topic.state !== state) return `${name} should be ${topic.state}`
      const damage = state === 'present' ? await this.#topicDamage(name, topic) : null
      if (damage !== null) return damage
    }
    return null
  }

  async #topicDamage(name: string, topic: Topic): Promise<string | null> {
    const found = new Map<number, string>()
    const onRecord = (value: Buffer, offset: number) => found.set(offset, value.toString('latin1'))
    const { start, end } = await readWhole(this.client, name, 0, () => onRecord)
    if (start < topic.startMin || (start > topic.startMax && !topic.hasRetention))
      return `${name} starts at ${start}, not at ${topic.startMin}`
    topic.startMin = topic.startMax = start
    for (const [offset, value] of topic.records) {
      if (offset >= start && found.get(offset) !== value) return `${name} lost the record at ${offset}`
    }
    for (let offset = start; offset < end; offset++) {
      const value = found.get(offset)
      if (value === undefined) return `${name} has no record at ${offset}`
      if (topic.records.has(offset)) continue
      if (!topic.unacknowledged.delete(value))
        return `the record at ${offset} of ${name} is a duplicate, or was never sent`
      topic.records.set(offset, value)
    }
    return null
  }
}

function expectSuccess(errorCode: number): void {
  if (errorCode === ErrorCode.KafkaStorageError) throw new kit.ConnectionEnded('the broker is about to exit')
  throwIfError(errorCode)
}
