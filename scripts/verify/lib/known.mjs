// What a client knows of a broker: topics and records that were acknowledged, and what may or may not have come to be
// because there was no answer, or one that leaves it open. `damage` holds a broker against it.
import { setTimeout as sleep } from 'node:timers/promises'
import { createTopics, deleteRecords, deleteTopics, metadata } from '../../../dist/client/apis.js'
import { ConnectionEnded, firstOffset, produce, readWhole, recordBatch } from './client.mjs'

const KAFKA_STORAGE_ERROR = 56
const TIMEOUT_MS = 30_000
const PAUSE_MS = 5

export class Known {
  /** By name: `state` is 'there', 'gone' or 'open'. */
  #topics = new Map()
  #values = 0
  client

  /** What is known now: it is not changed by what comes. */
  copy() {
    const copy = new Known()
    copy.#topics = structuredClone(this.#topics)
    copy.#values = this.#values
    return copy
  }

  async createTopic(name, configs = {}) {
    const openStart = openStartOf(configs, 0)
    const topic = { state: 'open', configs, start: 0, openStart, records: new Map(), open: new Set() }
    this.#topics.set(name, topic)
    const entries = Object.entries(configs).map(([key, value]) => ({ name: key, value: `${value}` }))
    const asked = { name, numPartitions: 1, replicationFactor: 1, assignments: [], configs: entries }
    const answer = await ask(this.client, createTopics, { topics: [asked], timeoutMs: TIMEOUT_MS, validateOnly: false })
    throwIfError(answer.topics[0])
    topic.state = 'there'
  }

  async deleteTopic(name) {
    const topic = this.#topics.get(name)
    topic.state = 'open'
    const request = { topicNames: [name], topics: [], timeoutMs: TIMEOUT_MS }
    throwIfError((await ask(this.client, deleteTopics, request, 5)).responses[0])
    topic.state = 'gone'
  }

  /** Topics that are there for sure. */
  get topics() {
    return [...this.#topics].flatMap(([name, { state }]) => (state === 'there' ? [name] : []))
  }

  /** One record of about so many bytes; another one as long as the disk is said to be at fault, which leaves it open. */
  async produce(name, bytes = 100) {
    const topic = this.#topics.get(name)
    for (;;) {
      const value = `${name}/${this.#values++}/`.padEnd(bytes, 'x')
      topic.open.add(value)
      const answer = await produce(this.client, name, 0, -1, recordBatch([Buffer.from(value)]))
      if (answer.errorCode === KAFKA_STORAGE_ERROR) {
        await sleep(PAUSE_MS)
        continue
      }
      throwIfError(answer)
      topic.open.delete(value)
      topic.records.set(answer.baseOffset, value)
      return
    }
  }

  async deleteRecords(name, offset) {
    const topic = this.#topics.get(name)
    topic.openStart = offset
    const topics = [{ name, partitions: [{ partitionIndex: 0, offset }] }]
    const answer = await ask(this.client, deleteRecords, { topics, timeoutMs: TIMEOUT_MS })
    throwIfError(answer.topics[0].partitions[0])
    topic.start = offset
  }

  /** Resolves when retention has deleted something. */
  async retained(name) {
    const topic = this.#topics.get(name)
    while ((await firstOffset(this.client, name, 0)) === 0);
    topic.start = await firstOffset(this.client, name, 0)
  }

  /** The first topic that is there for sure and cannot be read now, or null. */
  async unreadable(client) {
    for (const name of this.topics) {
      const topic = this.#topics.get(name)
      const { end } = await readWhole(client, name, 0, () => () => undefined)
      const known = Math.max(-1, ...topic.records.keys()) + 1
      if (end < known) return `${name} can be read to ${end} only, not to ${known}`
    }
    return null
  }

  /** What is wrong with the broker that `client` speaks to, or null. What was open is known from then on. */
  async damage(client) {
    this.client = client
    const { topics } = await ask(client, metadata, { topics: null, allowAutoTopicCreation: false })
    const there = new Set(topics.map(({ name }) => name))
    for (const [name, topic] of this.#topics) {
      if (topic.state === 'open') topic.state = there.has(name) ? 'there' : 'gone'
      if (there.has(name) !== (topic.state === 'there')) return `${name} should be ${topic.state}`
      const damage = topic.state === 'there' ? await this.#topicDamage(name, topic) : null
      if (damage !== null) return damage
    }
    return null
  }

  async #topicDamage(name, topic) {
    const found = new Map()
    const onRecord = (bytes, at, length, offset) => found.set(offset, bytes.toString('latin1', at, at + length))
    const { start, end } = await readWhole(this.client, name, 0, () => onRecord)
    if (start < topic.start || start > topic.openStart) return `${name} begins at ${start}, not at ${topic.start}`
    topic.start = start
    topic.openStart = openStartOf(topic.configs, start)
    for (const [offset, value] of topic.records) {
      if (offset >= start && found.get(offset) !== value) return `${name} lost the record at ${offset}`
    }
    for (let offset = start; offset < end; offset++) {
      const value = found.get(offset)
      if (value === undefined) return `${name} has nothing at ${offset}`
      if (topic.records.has(offset)) continue
      if (!topic.open.delete(value)) return `${name} has a record at ${offset} that nobody sent, or sent once`
      topic.records.set(offset, value)
    }
    return null
  }
}

/** Up to where it may begin that began at `start`: retention takes what it wants when it wants to. */
function openStartOf(configs, start) {
  return configs['retention.bytes'] === undefined ? start : Number.POSITIVE_INFINITY
}

async function ask(client, api, request, version = api.maxVersion) {
  const reader = await client.request(api.key, version, (writer) => api.write(writer, version, request))
  return api.read(reader, version)
}

function throwIfError({ errorCode, errorMessage = '' }) {
  if (errorCode === KAFKA_STORAGE_ERROR) throw new ConnectionEnded('the broker is about to end')
  if (errorCode !== 0) throw new Error(`error ${errorCode} ${errorMessage ?? ''}`)
}
