// Asks other brokers single questions, for the shard itself.
//
// Owner: the shard. Another broker gets a connection while there is something to ask. A question that it does not answer in time has
// no answer, and ends the connection. A broker that the cluster takes for dead, or that has started again since, answers no more.
import type { MetadataImage } from '../../metadata/image.ts'
import { Reader } from '../../wire/reader.ts'
import type { Writer } from '../../wire/writer.ts'
import type { BrokerLink, BrokerLinks, LinkUser } from './broker-links.ts'

const ANSWER_MS_MAX = 10_000

export interface BrokerRequest<Answer> {
  readonly apiKey: number
  /** The highest version in which it is asked. */
  readonly apiVersion: number
  /** The lowest one. Not given: there is only one. */
  readonly apiVersionMin?: number
  write(writer: Writer, version: number): void
  /** What it returns has nothing of the reader's bytes. */
  read(reader: Reader, version: number): Answer
}

export interface BrokerRequestsOptions {
  image: MetadataImage
  /** `inter.broker.listener.name` */
  listenerName: string
  /** Undefined where there are no other brokers. */
  links: BrokerLinks | undefined
  /** Of this tick. */
  nowMs: () => number
  /** How long an answer may take: 10 s if it is not given. */
  answerMsMax?: number
  /** How long a connection is kept when there is nothing to ask. Not given: it is closed. */
  idleMsMax?: number
  /** Has a tick run soon. */
  wake: () => void
}

interface Asked extends BrokerRequest<unknown> {
  readonly deadlineMs: number
  /** The version in which it was sent. */
  version: number
  /** Null: there is none. */
  readonly onAnswer: (answer: unknown) => void
}

export class BrokerRequests {
  readonly #options: BrokerRequestsOptions
  readonly #brokers = new Map<number, AskedBroker>()
  #isClosed = false

  constructor(options: BrokerRequestsOptions) {
    this.#options = options
  }

  /** Resolves to null if there is no answer. */
  ask<Answer>(brokerId: number, question: BrokerRequest<Answer>): Promise<Answer | null> {
    const broker = this.#brokerOf(brokerId)
    if (broker === null) return Promise.resolve(null)
    const { nowMs, wake, answerMsMax = ANSWER_MS_MAX } = this.#options
    return new Promise((resolve) => {
      const { apiKey, apiVersion, apiVersionMin = apiVersion } = question
      broker.asked.push({
        apiKey,
        apiVersion,
        apiVersionMin,
        version: apiVersion,
        write: (writer, version) => question.write(writer, version),
        read: (reader, version) => question.read(reader, version),
        deadlineMs: nowMs() + answerMsMax,
        onAnswer: (answer) => resolve(answer as Answer | null),
      })
      wake()
    })
  }

  /** Once a tick. */
  run(nowMs: number): void {
    if (this.#brokers.size === 0) return
    const { image } = this.#options
    for (const [id, broker] of this.#brokers) {
      const isThere = image.brokers.isAlive(id) && image.brokers.get(id)!.epoch === broker.epoch
      if (isThere && broker.run(nowMs)) continue
      this.#brokers.delete(id)
      broker.close()
    }
  }

  /** When `run` must be called at the latest: Infinity for never. */
  nextDeadlineMs(): number {
    let nextMs = Number.POSITIVE_INFINITY
    if (this.#brokers.size === 0) return nextMs
    for (const { deadlineMs } of this.#brokers.values()) nextMs = Math.min(nextMs, deadlineMs)
    return nextMs
  }

  beginClose(): void {
    this.#isClosed = true
    for (const broker of this.#brokers.values()) broker.close()
    this.#brokers.clear()
  }

  /** Null if there is no way to it. */
  #brokerOf(id: number): AskedBroker | null {
    const known = this.#brokers.get(id)
    if (known !== undefined) return known
    const { image, listenerName, links, idleMsMax = 0, wake } = this.#options
    const endPoint = image.brokers.endPoint(id, listenerName)
    if (endPoint === undefined || links === undefined || this.#isClosed) return null
    const broker = new AskedBroker(image.brokers.get(id)!.epoch, idleMsMax, wake)
    broker.connect(links, endPoint.host, endPoint.port)
    this.#brokers.set(id, broker)
    return broker
  }
}

class AskedBroker implements LinkUser {
  readonly reader = new Reader()
  /** That of the broker's registration: it gets another one with each start. */
  readonly epoch: number
  /** What has no answer yet, in order. The first `#sentCount` are sent. */
  readonly asked: Asked[] = []
  #sentCount = 0
  #link: BrokerLink | null = null
  /** When there was something to ask last. */
  #busyMs = 0
  readonly #idleMsMax: number
  readonly #wake: () => void

  constructor(epoch: number, idleMsMax: number, wake: () => void) {
    this.epoch = epoch
    this.#idleMsMax = idleMsMax
    this.#wake = wake
  }

  connect(links: BrokerLinks, host: string, port: number): void {
    this.#link = links.open(host, port, this)
  }

  get deadlineMs(): number {
    return this.asked[0]?.deadlineMs ?? this.#busyMs + this.#idleMsMax
  }

  /** False if there was nothing more to ask for a while, or no answer in time. */
  run(nowMs: number): boolean {
    const link = this.#link!
    while (link.isReady && this.#sentCount < this.asked.length) {
      const question = this.asked[this.#sentCount]!
      const { apiKey: key, apiVersion, apiVersionMin = apiVersion } = question
      const version = link.versionOf({ key, minVersion: apiVersionMin, maxVersion: apiVersion })
      if (version < 0) return false
      if (!link.send(key, version, (writer) => question.write(writer, version))) break
      question.version = version
      this.#sentCount++
    }
    if (this.asked.length > 0) this.#busyMs = nowMs
    return nowMs < this.deadlineMs
  }

  onReady(): void {
    this.#wake()
  }

  onAnswer(reader: Reader): void {
    const question = this.asked[0]!
    const answer = question.read(reader, question.version)
    this.asked.shift()
    this.#sentCount--
    question.onAnswer(answer)
    this.#wake()
  }

  /** What was sent is asked once more. */
  onLost(): void {
    this.#sentCount = 0
  }

  close(): void {
    this.#link?.close()
    for (const { onAnswer } of this.asked.splice(0)) onAnswer(null)
  }
}
