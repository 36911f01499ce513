// Sends the active controller the work that only it can do: forwarded admin requests (KIP-590), auto-created topics and
// producer ids.
//
// Owner: the control thread.

import type { Settings } from '../../../base/config/settings.ts'
import type { Clock } from '../../../base/lib/env.ts'
import { within } from '../../../base/lib/within.ts'
import type { Caller } from '../../../base/model/caller.ts'
import type { ControllerCall } from '../../../base/model/controller-calls.ts'
import {
  COMMIT_BARRIER,
  type ControllerOutcome,
  controllerCall,
  readOutcome,
} from '../../../base/model/controller-calls.ts'
import { ErrorCode, errorName } from '../../../base/model/error-codes.ts'
import { METADATA_PARTITION, METADATA_TOPIC } from '../../../base/model/ids.ts'
import { isInternalTopic } from '../../../base/model/internal-topics.ts'
import { BROKER_DEFAULT } from '../../../base/model/protocol-values.ts'
import { requestBody, responseOf } from '../../../base/wire/bodies.ts'
import {
  type CreateTopicsRequest,
  type CreateTopicsResponse,
  createTopicsApi,
  createTopicsCodec,
} from '../../../base/wire/generated/19-create-topics.ts'
import { incrementalAlterConfigsApi } from '../../../base/wire/generated/44-incremental-alter-configs.ts'
import { allocateProducerIdsApi } from '../../../base/wire/generated/67-allocate-producer-ids.ts'
import type { Reader } from '../../../base/wire/reader.ts'
import { describeQuorum } from '../../../client/apis.ts'
import type { Allocate } from '../../../cluster/controller/producer-id-pool.ts'
import type { InternalTopics } from '../../api/define-api.ts'
import type { BareRequest } from '../../api/envelope.ts'
import { type ControllerChannel, NoControllerError } from './controller-channel.ts'

const CREATION_MS_MAX = 10_000
const PRODUCER_IDS_MS_MAX = 2000

/** The channel retries a response whose error is NOT_CONTROLLER, and CreateTopics has its errors with the topics. */
const createTopicsAtController = {
  ...createTopicsApi,
  read(reader: Reader, version: number) {
    const { topics } = createTopicsApi.read(reader, version)
    return { topics, errorCode: topics[0]?.errorCode ?? ErrorCode.None }
  },
}

/** The caller repeats a call until it has had its effect, so the channel need not see its error. */
const callAtController = {
  ...incrementalAlterConfigsApi,
  read: (reader: Reader, version: number) => ({
    ...incrementalAlterConfigsApi.read(reader, version),
    errorCode: ErrorCode.None,
  }),
}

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

  /** Resolves to the body of the response. Rejects if no controller accepts the request. */
  forward(request: BareRequest): Promise<Uint8Array> {
    return this.#options.channel.forward(request)
  }

  /** Resolves to the high watermark of the metadata log, or to 0 if no controller responds. Never rejects. */
  committedEnd(): Promise<number> {
    const metadataLog = [{ topicName: METADATA_TOPIC, partitions: [{ partitionIndex: METADATA_PARTITION }] }]
    return this.#options.channel.request(describeQuorum, { topics: metadataLog }).then(
      ({ topics }) => topics[0]?.partitions[0]?.highWatermark ?? 0,
      () => 0,
    )
  }

  /**
   * Auto-creates topics, with this broker's defaults. Resolves to the errors of the topics that still do not exist. An
   * internal topic is created in this node's name, since a client that needs one has no right to create it. Any other
   * is created in the client's.
   */
  async createTopics(names: readonly string[], caller: Caller): Promise<Map<string, ErrorCode>> {
    const { channel } = this.#options
    const request = (isInternal: boolean) => {
      const topics = names.filter((name) => isInternalTopic(name) === isInternal).map((name) => this.#newTopic(name))
      return { topics, timeoutMs: CREATION_MS_MAX, validateOnly: false }
    }
    const internal = request(true)
    const others = request(false)
    const errors = new Map<string, ErrorCode>()
    try {
      const results = [
        ...(internal.topics.length === 0 ? [] : (await channel.request(createTopicsAtController, internal)).topics),
        ...(others.topics.length === 0 ? [] : (await this.#forwardCreation(others, caller)).topics),
      ]
      for (const { name, errorCode } of results) {
        if (errorCode !== ErrorCode.None && errorCode !== ErrorCode.TopicAlreadyExists)
          errors.set(name, errorCode as ErrorCode)
      }
    } catch (error) {
      if (!(error instanceof NoControllerError)) throw error
      // Clients retry after this error.
      for (const name of names) errors.set(name, ErrorCode.LeaderNotAvailable)
    }
    return errors
  }

  /** Creates a topic in this node's name. Resolves to the error, which is none if the topic exists. */
  async createOwnTopic(name: string, configs: { name: string; value: string }[]): Promise<number> {
    const request = { topics: [{ ...this.#newTopic(name), configs }], timeoutMs: CREATION_MS_MAX, validateOnly: false }
    try {
      const { errorCode } = await this.#options.channel.request(createTopicsAtController, request)
      return errorCode === ErrorCode.TopicAlreadyExists ? ErrorCode.None : errorCode
    } catch (error) {
      if (error instanceof NoControllerError) return ErrorCode.NotController
      throw error
    }
  }

  /** Rejects if no controller responds. */
  async call<Argument>(call: ControllerCall<Argument>, argument: NoInfer<Argument>): Promise<ControllerOutcome> {
    const { callResult } = await this.#options.channel.request(callAtController, controllerCall(call, argument))
    return readOutcome(callResult)
  }

  /**
   * Resolves to the offset behind a record that the controller has committed now, or rejects. A controller of Apache
   * Kafka does not know the call. It commits nothing that needs a barrier, so 0 will do.
   */
  async commitBarrier(): Promise<number> {
    const { error, endOffset = 0 } = await this.call(COMMIT_BARRIER, {})
    if (error !== undefined) throw new Error(error.message)
    return endOffset
  }

  async #forwardCreation(request: CreateTopicsRequest, caller: Caller): Promise<CreateTopicsResponse> {
    return responseOf(createTopicsCodec, await this.forward({ ...requestBody(createTopicsCodec, request), caller }))
  }

  /** A producer can use any broker, so a broker that cannot reach the controller fails fast. */
  allocateProducerIds: Allocate = async () => {
    const { clock, channel, settings, brokerEpoch } = this.#options
    const request = { brokerId: settings['node.id'], brokerEpoch: brokerEpoch() }
    const allocated = channel.request(allocateProducerIdsApi, request).catch((error) => {
      if (error instanceof NoControllerError) return null
      throw error
    })
    const response = await within(PRODUCER_IDS_MS_MAX, allocated, { clock, onOverdue: () => null })
    const error = (response === null ? ErrorCode.CoordinatorNotAvailable : response.errorCode) as ErrorCode
    if (response === null || error !== ErrorCode.None) return { error: { code: error, message: errorName(error) } }
    return { error: null, first: response.producerIdStart, count: response.producerIdLen }
  }

  #newTopic(name: string) {
    const { settings, internalTopics } = this.#options
    const internal = internalTopics.get(name)
    return {
      name,
      numPartitions: internal?.partitionCount ?? settings['num.partitions'],
      replicationFactor:
        internal?.replicationFactor ?? Number(settings.given['default.replication.factor'] ?? BROKER_DEFAULT),
      assignments: [],
      // Apache Kafka's controllers reject configs that they do not know.
      configs: (internal?.configs ?? []).filter((config) => !config.name.startsWith('millrace.')),
    }
  }
}
