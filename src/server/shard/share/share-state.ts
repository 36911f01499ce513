// Reaches the share coordinator of a share partition: on this shard as objects, on another shard by a message, and on
// another broker, which may be Apache Kafka's, over a connection.
//
// Owner: the shard. Each method resolves to the partition's result, and never rejects. It creates __share_group_state
// if that is missing, and retries while the coordinator moves or loads. A change that ends with an error may be stored
// all the same.

import { nextBackoffMs } from '../../../base/lib/backoff.ts'
import type { Clock } from '../../../base/lib/env.ts'
import { coordinatorPartition } from '../../../base/model/coordinator-partition.ts'
import { ErrorCode } from '../../../base/model/error-codes.ts'
import { NO_BROKER, SHARE_STATE_TOPIC } from '../../../base/model/ids.ts'
import type { PartitionData as ReadRow } from '../../../base/wire/generated/84-read-share-group-state.ts'
import type { ImageView } from '../../../cluster/metadata/image.ts'
import { partitionOf } from '../../../cluster/metadata/topics.ts'
import type { CoordinatorCalls } from '../../../groups/coordinator/coordinator-calls.ts'
import {
  coordinatorKey,
  deleteState,
  initializeState,
  type PartitionRow,
  readState,
  readStateSummary,
  type SharePartitionKey,
  type StateApi,
  type StateResult,
  writeState,
} from '../../../groups/coordinator/share/state-apis.ts'
import type { StateBatch, StateWrite } from '../../../groups/share/contract.ts'
import type { Brokers } from '../inter-broker/broker-requests.ts'
import { ShareStateRequests } from './share-state-requests.ts'

export type { SharePartitionKey }

/** The last attempt begins within this time, so that a client gets its response before its request times out. */
const RETRIES_MS_MAX = 15_000
const BACKOFF_MS_MIN = 5
const BACKOFF_MS_MAX = 500
const RETRIED: ReadonlySet<number> = new Set([
  ErrorCode.CoordinatorNotAvailable,
  ErrorCode.CoordinatorLoadInProgress,
  ErrorCode.NotCoordinator,
  ErrorCode.RequestTimedOut,
])

/** The members are those of ReadShareGroupState. */
export type StateQuery = Pick<ReadRow, 'leaderEpoch'> & Partial<Omit<ReadRow, 'partition'>>

export interface ShareStatesOptions {
  image: ImageView
  clock: Pick<Clock, 'nowMs' | 'sleep'>
  brokerRequests: Brokers
  /** Returns the calls to this broker's coordinators of an internal topic. */
  coordinators: (topic: string, apiVersion: number) => CoordinatorCalls
  /** Resolves once the topic is in the image, or could not be created. Never rejects. */
  createInternalTopic: (name: string) => Promise<unknown>
}

export class ShareStates {
  readonly #options: ShareStatesOptions
  readonly #remote: ShareStateRequests
  /** The calls to this broker's coordinators, by API version. */
  readonly #local: CoordinatorCalls[] = []
  #creation: Promise<unknown> | null = null
  #isClosed = false

  constructor(options: ShareStatesOptions) {
    this.#options = options
    this.#remote = new ShareStateRequests(options.brokerRequests)
  }

  initialize(key: SharePartitionKey, { stateEpoch, startOffset }: { stateEpoch: number; startOffset: number }) {
    return this.#call(initializeState, key, { partition: key.partition, stateEpoch, startOffset })
  }

  read(key: SharePartitionKey, query: StateQuery) {
    const { leaderEpoch, fromOffset = -1, logEpoch = -1, logEpochEnd = -1 } = query
    return this.#call(readState, key, { partition: key.partition, leaderEpoch, fromOffset, logEpoch, logEpochEnd })
  }

  write(key: SharePartitionKey, write: StateWrite & { stateEpoch: number; leaderEpoch: number; createdMs?: number }) {
    const { stateEpoch, leaderEpoch, startOffset, deliveryCompleteCount, createdMs = -1 } = write
    const stateBatches = write.stateBatches as StateBatch[]
    const row = {
      partition: key.partition,
      stateEpoch,
      leaderEpoch,
      startOffset,
      deliveryCompleteCount,
      stateBatches,
      createdMs,
    }
    return this.#call(writeState, key, row)
  }

  delete(key: SharePartitionKey) {
    return this.#call(deleteState, key, { partition: key.partition })
  }

  readSummary(key: SharePartitionKey, { leaderEpoch } = { leaderEpoch: -1 }) {
    return this.#call(readStateSummary, key, { partition: key.partition, leaderEpoch })
  }

  /**
   * Resolves to -1 if the share partition has no start offset, and to null if its coordinator does not tell at the
   * first attempt.
   */
  async startOffsetOf(key: SharePartitionKey): Promise<number | null> {
    if (this.#options.image.topics.byName(SHARE_STATE_TOPIC) === undefined) return -1
    const { errorCode, startOffset } = await this.#call(
      readStateSummary,
      key,
      { partition: key.partition, leaderEpoch: -1 },
      0,
    )
    return errorCode === ErrorCode.None ? startOffset : null
  }

  beginClose(): void {
    this.#isClosed = true
  }

  async #call<Row extends PartitionRow, Result extends StateResult>(
    api: StateApi<Row, Result>,
    key: SharePartitionKey,
    row: Row,
    retriesMsMax = RETRIES_MS_MAX,
  ): Promise<Result> {
    const { image, clock, brokerRequests, coordinators } = this.#options
    const { groupId, topicId, partition } = key
    const { codec } = api
    const id = coordinatorKey(groupId, topicId, partition)
    const endMs = clock.nowMs() + retriesMsMax
    for (let backoffMs = BACKOFF_MS_MIN; ; backoffMs = nextBackoffMs(backoffMs, BACKOFF_MS_MAX)) {
      const existing = image.topics.internalPartitions(SHARE_STATE_TOPIC)
      const partitions = existing.length > 0 ? existing : await this.#create()
      const leader = partitions[coordinatorPartition(id, partitions.length)]?.leader ?? NO_BROKER
      let result: Result | undefined
      if (brokerRequests.isLocal(leader)) {
        this.#local[codec.maxVersion] ??= coordinators(SHARE_STATE_TOPIC, codec.maxVersion)
        const request = { groupId, topics: [{ topicId, partitions: [row] }] }
        const { response } = await this.#local[codec.maxVersion]!.send(codec, id, request)
        result = response?.results[0]?.partitions[0]
      } else if (leader !== NO_BROKER) result = await this.#remote.send(leader, api, key, row)
      result ??= api.result(partition, ErrorCode.CoordinatorNotAvailable)
      if (!this.#isRetried(result.errorCode, key) || clock.nowMs() + backoffMs > endMs) return result
      await clock.sleep(backoffMs)
      if (this.#isClosed) return result
    }
  }

  /** A coordinator does not know a new topic until its metadata has caught up. */
  #isRetried(errorCode: number, { topicId, partition }: SharePartitionKey): boolean {
    if (errorCode !== ErrorCode.UnknownTopicOrPartition) return RETRIED.has(errorCode)
    return partitionOf(this.#options.image.topics.byId(topicId), partition) !== undefined
  }

  /** Resolves to the topic's partitions, which are none if it could not be created. */
  async #create() {
    const { image, createInternalTopic } = this.#options
    this.#creation ??= createInternalTopic(SHARE_STATE_TOPIC).finally(() => {
      this.#creation = null
    })
    await this.#creation
    return image.topics.internalPartitions(SHARE_STATE_TOPIC)
  }
}
