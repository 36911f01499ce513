// What clients ask of this broker, and only the active controller can do: it goes there and comes back as it is.
//
// Owner: the control thread.

import type { InternalTopics } from '../../api/define-api.ts'
import type { BareRequest } from '../../api/envelope.ts'
import { createTopics, describeQuorum } from '../../client/apis.ts'
import type { Settings } from '../../config/settings.ts'
import type { Allocate } from '../../controller/producer-id-pool.ts'
import type { Clock } from '../../lib/env.ts'
import type { Caller } from '../../model/caller.ts'
import { ErrorCode, errorName } from '../../model/error-codes.ts'
import { METADATA_PARTITION, METADATA_TOPIC } from '../../model/ids.ts'
import { allocateProducerIdsApi } from '../../wire/generated/67-allocate-producer-ids.ts'
import { Reader } from '../../wire/reader.ts'
import { Writer } from '../../wire/writer.ts'
import { type ControllerChannel, NoControllerError } from './controller-channel.ts'

const CREATION_MS_MAX = 10_000
const PRODUCER_IDS_MS_MAX = 2000
/** What a controller's answer about topics may decode to. */
const ANSWER_BYTES_MAX = 32 << 20

export interface ForwardingOptions {
  readonly clock: Clock
  readonly channel: ControllerChannel
  readonly settings: Settings
  readonly internalTopics: InternalTopics
  readonly brokerEpoch: () => number
}

export class Forwarding {
  readonly #options: ForwardingOptions

  constructor(options: ForwardingOptions) {
    this.#options = options
  }

  /** Resolves to the answer's body. Rejects if no controller takes the request. */
  answer(request: BareRequest): Promise<Uint8Array> {
    return this.#options.channel.forward(request)
  }

  /** Resolves to where the committed metadata ends now, or to 0 if no controller tells. Never rejects. */
  committedEnd(): Promise<number> {
    const asked = [{ topicName: METADATA_TOPIC, partitions: [{ partitionIndex: METADATA_PARTITION }] }]
    return this.#options.channel.request(describeQuorum, { topics: asked }).then(
      ({ topics }) => topics[0]?.partitions[0]?.highWatermark ?? 0,
      () => 0,
    )
  }

  /** Has topics made that a client asked for, with this broker's defaults. Returns the errors of those that are not there then. */
  async createTopics(names: readonly string[], caller: Caller): Promise<Map<string, ErrorCode>> {
    const apiVersion = createTopics.maxVersion
    const writer = new Writer()
    const topics = names.map((name) => this.#newTopic(name))
    createTopics.write(writer, apiVersion, { topics, timeoutMs: CREATION_MS_MAX, validateOnly: false })
    const errors = new Map<string, ErrorCode>()
    try {
      const answer = await this.answer({ apiKey: createTopics.key, apiVersion, caller, body: writer.written() })
      const reader = new Reader()
      const view = new DataView(answer.buffer, answer.byteOffset, answer.length)
      reader.reset(answer, view, 0, answer.length, ANSWER_BYTES_MAX)
      for (const { name, errorCode } of createTopics.read(reader, apiVersion).topics) {
        const isThere = errorCode === ErrorCode.None || errorCode === ErrorCode.TopicAlreadyExists
        if (name !== null && !isThere) errors.set(name, errorCode as ErrorCode)
      }
    } catch (error) {
      if (!(error instanceof NoControllerError)) throw error
      // Clients try again after this one.
      for (const name of names) errors.set(name, ErrorCode.LeaderNotAvailable)
    }
    return errors
  }

  /** A producer may ask any broker. So one that cannot reach the controller says so soon. */
  allocateProducerIds: Allocate = async () => {
    const { clock, channel, settings, brokerEpoch } = this.#options
    const request = { brokerId: settings['node.id'], brokerEpoch: brokerEpoch() }
    const allocated = channel.request(allocateProducerIdsApi, request).catch((error) => {
      if (error instanceof NoControllerError) return null
      throw error
    })
    const answer = await Promise.race([allocated, clock.sleep(PRODUCER_IDS_MS_MAX).then(() => null)])
    const error = (answer === null ? ErrorCode.CoordinatorNotAvailable : answer.errorCode) as ErrorCode
    if (answer === null || error !== ErrorCode.None) return { refusal: { error, message: errorName(error) } }
    return { refusal: null, first: answer.producerIdStart, count: answer.producerIdLen }
  }

  #newTopic(name: string) {
    const { settings, internalTopics } = this.#options
    const internal = internalTopics.get(name)
    return {
      name,
      numPartitions: internal?.partitionCount ?? settings['num.partitions'],
      replicationFactor: internal?.replicationFactor ?? settings['default.replication.factor'],
      assignments: [],
      // Apache Kafka's controllers refuse what they do not know.
      configs: (internal?.configs ?? []).filter((config) => !config.name.startsWith('millrace.')),
    }
  }
}
