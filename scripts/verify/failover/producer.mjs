// An idempotent producer that behaves as Apache Kafka's Java producer: it sends the same batch with the same sequence until it has an
// answer. After a failure it sends its batches one by one, the oldest first, until all that were under way are through.
import { setTimeout as sleep } from 'node:timers/promises'
import { ProduceResponse, produceApi, readProduceResponse } from '../../../dist/wire/generated/00-produce.js'
import { initProducerId, PRODUCE_VERSION, recordBatch, writeProduce } from '../lib/client.mjs'
import { backoffMs, Leadership } from './leadership.mjs'

const ACKS_ALL = -1
const STORY_MAX = 30
const DUPLICATE_SEQUENCE_NUMBER = 46
const OUT_OF_ORDER_SEQUENCE_NUMBER = 45
/** After these the same batch is sent again: the client's metadata may be old, or the partition may lack replicas. */
const OLD_METADATA = new Set([
  3 /* UNKNOWN_TOPIC_OR_PARTITION */, 5 /* LEADER_NOT_AVAILABLE */, 6 /* NOT_LEADER_OR_FOLLOWER */,
  56 /* KAFKA_STORAGE_ERROR */, 74 /* FENCED_LEADER_EPOCH */,
])
const RETRIABLE = new Set([
  ...OLD_METADATA,
  7 /* REQUEST_TIMED_OUT */,
  19 /* NOT_ENOUGH_REPLICAS */,
  20 /* NOT_ENOUGH_REPLICAS_AFTER_APPEND */,
  75 /* UNKNOWN_LEADER_EPOCH */,
])

export class Producer {
  leadership
  answeredCount = 0
  /** Errors that no producer should ever get. */
  troubles = []
  /** Names the partition, too. */
  #name
  #topic
  #partition
  #history
  #random
  #inFlightMax
  #isLossy
  #keys
  #identity = null
  #sequence = 0
  #number = 0
  /** Batches without an answer, in the order of their sequences. */
  #open = []
  #isStopped = false
  #isAbandoned = false
  #done
  #wake = () => undefined
  #answeredAtMs = 0
  #answeredBy = -1
  #longestMs = 0
  #story = []
  #gapBeganAtMs = 0
  #nextAtMs = 0
  pauseMs

  /** `pauseMs`: between two batches. `isLossy`: the topic may lose what it acknowledged, and the producer goes on then. */
  constructor(cluster, { topic, partition, history, random, inFlightMax, pauseMs, keyBytes = 0, isLossy = false }) {
    this.#name = `${topic}-${partition}`
    this.#topic = topic
    this.#partition = partition
    this.#history = history
    this.#random = random
    this.#inFlightMax = inFlightMax
    this.#isLossy = isLossy
    this.#keys = keyBytes > 0 ? [Buffer.alloc(keyBytes, 'k')] : []
    this.pauseMs = pauseMs
    this.leadership = new Leadership(cluster, topic, partition, random, (what) => this.#tell(what))
  }

  get name() {
    return this.#name
  }

  /** The node that answered last. */
  get answeredBy() {
    return this.#answeredBy
  }

  get openCount() {
    return this.#open.length
  }

  run() {
    this.#answeredAtMs = performance.now()
    this.#done = this.#run()
  }

  /** Sends nothing new. Resolves when everything is answered; false if that takes too long. */
  async stop(msMax) {
    this.#isStopped = true
    this.#wake()
    const isDone = await Promise.race([this.#done.then(() => true), sleep(msMax, false, { ref: false })])
    this.#isAbandoned = true
    this.#wake()
    this.leadership.close()
    return isDone
  }

  /** From now on the longest time without an answer is remembered, and what happened. */
  beginGap() {
    this.#longestMs = 0
    this.#story = []
    this.#gapBeganAtMs = performance.now()
  }

  /** Everything that the producer has met since, each with its milliseconds. */
  get story() {
    return this.#story.join('; ')
  }

  #tell(what) {
    if (this.#story.length < STORY_MAX)
      this.#story.push(`${(performance.now() - this.#gapBeganAtMs).toFixed(0)}: ${what}`)
  }

  /** The longest time between two answers since, or the time since the last one if that is longer. */
  get gapMs() {
    return Math.max(this.#longestMs, performance.now() - this.#answeredAtMs)
  }

  async #run() {
    while (!this.#isAbandoned && (!this.#isStopped || this.#open.length > 0)) {
      const client = await this.leadership.connect(() => this.#isAbandoned)
      if (client === null) return
      this.#identity ??= await this.leadership.ask(client, initProducerId).catch(() => null)
      if (this.#identity === null) {
        await sleep(backoffMs(0, this.#random))
        continue
      }
      const waitMs = this.#sendNext(client)
      if (waitMs > 0) await this.#something(waitMs)
    }
  }

  /** Sends what may be sent now. Returns how long to wait, unless something happens first; 0 if it sent something. */
  #sendNext(client) {
    const nowMs = performance.now()
    const [oldest] = this.#open
    if (this.#open.some(({ failures }) => failures > 0)) {
      if (oldest.isUnderWay) return Number.POSITIVE_INFINITY
      // A new leader is asked at once.
      const waitMs = this.leadership.leaderEpoch > oldest.leaderEpoch ? 0 : oldest.retryAtMs - nowMs
      if (waitMs > 0) return waitMs
      this.#send(client, oldest)
      return 0
    }
    if (this.#isStopped || this.#open.length >= this.#inFlightMax) return Number.POSITIVE_INFINITY
    if (nowMs < this.#nextAtMs) return this.#nextAtMs - nowMs
    this.#nextAtMs = nowMs + this.pauseMs
    const value = `${this.#name}:${this.#number++}`
    const state = { attempt: 0, failures: 0, leaderEpoch: -1, retryAtMs: 0, isUnderWay: false }
    const batch = { value, sequence: this.#sequence++, ...state }
    this.#open.push(batch)
    this.#history.sending(this.#name, this.#name, value)
    this.#send(client, batch)
    return 0
  }

  #send(client, batch) {
    const attempt = ++batch.attempt
    batch.isUnderWay = true
    batch.leaderEpoch = this.leadership.leaderEpoch
    const leader = this.leadership.leaderId
    const options = { ...this.#identity, baseSequence: batch.sequence, keys: this.#keys }
    const bytes = recordBatch([Buffer.from(batch.value)], options)
    this.leadership
      .ask(client, () => this.#produce(client, bytes))
      .then(
        // A new sequence makes answers of the one before void.
        (answer) => attempt === batch.attempt && this.#onAnswer(batch, answer, leader),
        (error) => {
          this.#tell(`node ${leader}: ${error.message}`)
          this.leadership.doubt()
          if (attempt === batch.attempt) this.#tryAgain(batch)
        },
      )
      .then(() => this.#wake())
  }

  async #produce(client, bytes) {
    const reader = await client.request(produceApi.key, PRODUCE_VERSION, (writer) =>
      writeProduce(writer, this.#topic, ACKS_ALL, [[this.#partition, bytes]]),
    )
    const { errorCode, baseOffset, currentLeader } = readProduceResponse(reader, PRODUCE_VERSION, new ProduceResponse())
      .responses.at(0)
      .partitionResponses.at(0)
    return { errorCode, baseOffset, leaderId: currentLeader.leaderId, leaderEpoch: currentLeader.leaderEpoch }
  }

  #onAnswer(batch, { errorCode, baseOffset, leaderId, leaderEpoch }, from) {
    if (errorCode === 0 || errorCode === DUPLICATE_SEQUENCE_NUMBER) {
      this.#acknowledge(batch, errorCode === 0 ? baseOffset : -1, from)
      return
    }
    const isOldest = batch === this.#open[0]
    if (errorCode === OUT_OF_ORDER_SEQUENCE_NUMBER && isOldest && this.#isLossy) {
      this.#beginAnew()
      return
    }
    this.#tell(`node ${from}: error ${errorCode}, led by ${leaderId} in epoch ${leaderEpoch}`)
    // Behind a batch that failed all others are out of order.
    const isExpected = RETRIABLE.has(errorCode) || (errorCode === OUT_OF_ORDER_SEQUENCE_NUMBER && !isOldest)
    if (!isExpected) this.troubles.push(`${this.#name}: ${batch.value} got error ${errorCode} from node ${from}`)
    if (OLD_METADATA.has(errorCode)) this.leadership.doubt()
    this.leadership.learn(leaderId, leaderEpoch)
    this.#tryAgain(batch)
  }

  #acknowledge(batch, offset, from) {
    this.#history.acknowledged(this.#name, batch.value, offset)
    this.#open.splice(this.#open.indexOf(batch), 1)
    const nowMs = performance.now()
    if (from !== this.#answeredBy) this.#tell(`answered by node ${from}`)
    this.#longestMs = Math.max(this.#longestMs, nowMs - this.#answeredAtMs)
    this.#answeredAtMs = nowMs
    this.#answeredBy = from
    this.answeredCount++
  }

  #tryAgain(batch) {
    batch.isUnderWay = false
    batch.retryAtMs = performance.now() + backoffMs(batch.failures++, this.#random)
  }

  /** The log lacks what came before: the same batches begin a new sequence. */
  #beginAnew() {
    this.#identity = null
    this.#sequence = 0
    for (const batch of this.#open) {
      batch.sequence = this.#sequence++
      batch.attempt++
      this.#tryAgain(batch)
    }
  }

  async #something(waitMs) {
    const timer = new AbortController()
    const woken = new Promise((resolve) => {
      this.#wake = resolve
    })
    const waits = [woken]
    if (waitMs !== Number.POSITIVE_INFINITY)
      waits.push(sleep(waitMs, undefined, { signal: timer.signal }).catch(() => undefined))
    await Promise.race(waits)
    timer.abort()
  }
}
