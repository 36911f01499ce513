// An idempotent producer on our own client that tells a ClientHistory what it sends and what it is told. It finds the leader again and
// again, so that whatever happens to nodes only slows it down.
import { setTimeout as sleep } from 'node:timers/promises'
import { apis, ConnectionError } from '../../../dist/client/index.js'
import { produceRequest } from '../../../dist/client/record-requests.js'
import { initProducerIdApi } from '../../../dist/wire/generated/22-init-producer-id.js'
import { recordBatch } from './client.mjs'
import { leadersBy } from './cluster-admin.mjs'

const ANSWER_MS_MAX = 5000
const PAUSE_MS = 10
const DUPLICATE_SEQUENCE = 46
/** UNKNOWN_TOPIC_OR_PARTITION, LEADER_NOT_AVAILABLE, NOT_LEADER_OR_FOLLOWER, REQUEST_TIMED_OUT, and NOT_ENOUGH_REPLICAS before and after. */
const TRIED_AGAIN = new Set([3, 5, 6, 7, 19, 20])

export class RecordedProducer {
  #cluster
  #history
  #topic
  #partition
  #client = null
  #isOver = false
  #running
  /** The longest that a record waited for its acknowledgement. */
  msMax = 0

  /** `cluster`: a TestCluster. One partition, one record at a time. Values are `TOPIC-PARTITION-NUMBER`. */
  constructor(cluster, history, topic, partition) {
    this.#cluster = cluster
    this.#history = history
    this.#topic = topic
    this.#partition = partition
  }

  get partition() {
    return `${this.#topic}-${this.#partition}`
  }

  begin() {
    this.#running = this.#run()
    this.#running.catch(() => undefined)
    return this
  }

  /** Resolves when the last record is acknowledged. */
  async end() {
    this.#isOver = true
    await this.#running
    this.#client?.close()
  }

  async #run() {
    const { producerId, producerEpoch } = await this.#untilAnswered(async () => {
      const request = { transactionalId: null, transactionTimeoutMs: 60_000, producerId: -1, producerEpoch: -1 }
      const answer = await this.#client.request(initProducerIdApi, request)
      return answer.errorCode === 0 ? answer : null
    })
    for (let baseSequence = 0; !this.#isOver; baseSequence++) {
      const value = `${this.partition}-${baseSequence}`
      this.#history.sending(this.partition, this.partition, value)
      const batch = recordBatch([Buffer.from(value)], { producerId, producerEpoch, baseSequence })
      const sentAt = performance.now()
      const { baseOffset } = await this.#untilAnswered(() => this.#send(batch))
      this.msMax = Math.max(this.msMax, performance.now() - sentAt)
      this.#history.acknowledged(this.partition, value, baseOffset)
    }
  }

  async #send(batch) {
    const request = produceRequest(this.#topic, [[this.#partition, batch]])
    const { errorCode, baseOffset } = (await this.#client.request(apis.produce, request)).responses
      .at(0)
      .partitionResponses.at(0)
    if (errorCode === 0) return { baseOffset }
    if (errorCode === DUPLICATE_SEQUENCE) return { baseOffset: -1 }
    if (TRIED_AGAIN.has(errorCode)) return null
    throw new Error(`${this.partition}: error ${errorCode}`)
  }

  /** Asks the leader, whoever it is by then, until `ask` resolves to something. */
  async #untilAnswered(ask) {
    for (;;) {
      try {
        this.#client ??= await this.#atLeader()
        const answer = this.#client === null ? null : await ask()
        if (answer !== null) return answer
      } catch (error) {
        if (!(error instanceof ConnectionError)) throw error
      }
      this.#client?.close()
      this.#client = null
      await sleep(PAUSE_MS)
    }
  }

  async #atLeader() {
    for (const id of this.#cluster.brokers) {
      const leader = (await leadersBy(this.#cluster, id, this.#topic).catch(() => []))[this.#partition]
      if (this.#cluster.brokers.includes(leader)) return this.#cluster.connect(leader, ANSWER_MS_MAX)
    }
    return null
  }
}
