// One of two brokers that are asked the same. A question names topics and fetch sessions by what they are to the asker; each
// side knows its own ids for them, and gives its answers back in the asker's names, in an order that does not depend on it.
import { setTimeout as sleep } from 'node:timers/promises'
import { apis } from '../../../dist/client/index.js'
import { FetchRequest } from '../../../dist/wire/generated/01-fetch.js'
import { offsetForLeaderEpochApi } from '../../../dist/wire/generated/23-offset-for-leader-epoch.js'
import { batchBaseOffset } from '../../../dist/wire/record-batch.js'
import { Client } from './client.mjs'

const TOPIC_IDS_FROM = 13
const NO_ID = 'AAAAAAAAAAAAAAAAAAAAAA'
/** No topic has this id. */
const UNKNOWN_ID = 'bm8gdG9waWMncyBpZC4uLg'
const READY_MS_MAX = 20_000
const APIS = { ...apis, offsetForLeaderEpoch: offsetForLeaderEpochApi }

export class BrokerSide {
  #client
  /** By the asker's name of a topic, which says how often one of that name was made: `a#2`. */
  #ids = new Map([['none', UNKNOWN_ID]])
  /** By the asker's name of a session. */
  #sessions = new Map([['none', 0]])

  static async connect(port) {
    return new BrokerSide(await Client.connect(port))
  }

  constructor(client) {
    this.#client = client
  }

  close() {
    this.#client.close()
  }

  /** Resolves to the answer, ready to be compared. */
  async ask({ api, version, request, session }) {
    if (api === 'fetch') return this.#fetch(version, request, session)
    const answer = await this.#request(api, version, request)
    return inOrder(answer)
  }

  /** Resolves when the topic is there, or gone, for readers too; `named` is the asker's name of this one. */
  async settled(name, named, partitions) {
    for (const since = performance.now(); performance.now() - since < READY_MS_MAX; await sleep(10)) {
      const topics = [{ name, topicId: NO_ID }]
      const [topic] = (await this.#request('metadata', 12, { topics, allowAutoTopicCreation: false })).topics
      const offsets = await this.#endErrors(name, Math.max(1, partitions))
      const isThere =
        topic.errorCode === 0 && topic.partitions.length === partitions && offsets.every((each) => each === 0)
      const isGone = topic.errorCode === 3 && offsets.every((each) => each === 3)
      if (isThere) this.#ids.set(named, topic.topicId)
      if (partitions > 0 ? isThere : isGone) return
    }
    throw new Error(`${name} does not get to ${partitions} partitions`)
  }

  async #endErrors(name, partitions) {
    const asked = Array.from({ length: partitions }, (_, partitionIndex) => ({
      partitionIndex,
      currentLeaderEpoch: -1,
      timestamp: -1,
    }))
    const request = { replicaId: -1, isolationLevel: 0, topics: [{ name, partitions: asked }], timeoutMs: 0 }
    const [topic] = (await this.#request('listOffsets', 7, request)).topics
    return topic.partitions.map(({ errorCode }) => errorCode)
  }

  async #request(name, version, request) {
    const api = APIS[name]
    return api.read(
      await this.#client.request(api.key, version, (writer) => api.write(writer, version, request)),
      version,
    )
  }

  async #fetch(version, { topics, forgotten, sessionEpoch, ...bounds }, session) {
    const request = Object.assign(new FetchRequest(), bounds, {
      sessionEpoch,
      sessionId: this.#sessions.get(session) ?? 0,
    })
    const name = (into, { name, named }) => {
      if (version >= TOPIC_IDS_FROM) into.topicId = this.#ids.get(named)
      else into.topic = name
      return into
    }
    for (const topic of topics) {
      const into = name(request.topics.add(), topic)
      for (const partition of topic.partitions) Object.assign(into.partitions.add(), partition)
    }
    for (const topic of forgotten) name(request.forgottenTopicsData.add(), topic).partitions = topic.partitions
    const { response, bytes } = await this.#request('fetch', version, request)
    if (response.sessionId !== 0) this.#sessions.set(session, response.sessionId)
    const names = new Map([...this.#ids].map(([named, id]) => [id, named]))
    return {
      errorCode: response.errorCode,
      hasSession: response.sessionId !== 0,
      partitions: byName(
        rows(response.responses).flatMap(({ topic, topicId, partitions }) =>
          rows(partitions).map((row) => ({
            name: `${version >= TOPIC_IDS_FROM ? names.get(topicId) : topic}-${row.partitionIndex}`,
            errorCode: row.errorCode,
            offsets: [row.highWatermark, row.lastStableOffset, row.logStartOffset].join(),
            diverging: [row.divergingEpoch.epoch, row.divergingEpoch.endOffset].join(),
            leader: [row.currentLeader.leaderId, row.currentLeader.leaderEpoch].join(),
            firstBatch: firstBatchIn(
              bytes.subarray(row.recordsOffset, row.recordsOffset + Math.max(0, row.recordsLength)),
            ),
          })),
        ),
      ),
    }
  }
}

function rows(of) {
  return Array.from({ length: Math.max(0, of.count) }, (_, i) => of.at(i))
}

function byName(partitions) {
  return Object.fromEntries(partitions.sort(byText).map(({ name, ...row }) => [name, row]))
}

/** An answer may end sooner than the log. */
function firstBatchIn(records) {
  return records.length === 0 ? -1 : batchBaseOffset(new DataView(records.buffer, records.byteOffset), 0)
}

function byText(one, other) {
  return JSON.stringify(one) < JSON.stringify(other) ? -1 : 1
}

/** Without ids and words, which each broker has its own of; lists sorted. */
function inOrder(answer) {
  if (Array.isArray(answer)) return answer.map(inOrder).sort(byText)
  if (answer === null || typeof answer !== 'object') return answer
  const kept = Object.entries(answer).filter(
    ([key]) => !['topicId', 'errorMessage', 'throttleTimeMs', 'configs'].includes(key),
  )
  return Object.fromEntries(kept.map(([key, value]) => [key, inOrder(value)]))
}
