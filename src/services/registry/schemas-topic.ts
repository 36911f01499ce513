// Reads and writes `_schemas` as a client of the brokers. It creates the topic, and refuses one that could lose
// schemas. Nothing is retried.

import { compressedBatch } from '../../base/compression/record-batches.ts'
import { crc32c } from '../../base/lib/crc32c.ts'
import { REGISTRY_CLIENT_ID } from '../../base/model/caller.ts'
import { Codec } from '../../base/model/codec.ts'
import { ErrorCode } from '../../base/model/error-codes.ts'
import { SCHEMAS_TOPIC } from '../../base/model/internal-topics.ts'
import { EARLIEST, LATEST } from '../../base/model/offset-marks.ts'
import type { MetadataResponse } from '../../base/wire/generated/03-metadata.ts'
import { configsOf } from '../../client/admin/configs.ts'
import { createTopic, type NewTopic } from '../../client/admin/topics.ts'
import { type Client, type RefusedError, throwIfError } from '../../client/client.ts'
import { offsetsAt } from '../../client/offset-requests.ts'
import { batchOf, fetchOnce, produceBatch } from '../../client/records.ts'
import { metadataOf } from '../../client/routing/metadata.ts'
import { NodeLink, type NodeRoute, PartitionLeader } from '../../client/routing/node-link.ts'
import { Code, refuse } from './state/errors.ts'
import type { StoredRecord } from './state/records.ts'

export const TOPIC = SCHEMAS_TOPIC
const PARTITION = { topic: TOPIC, partition: 0 }
const TIMEOUT_MS = 5000
const FETCH_BYTES = 1 << 20
const UNCOMPRESSED_BYTES_MAX = 256 << 10
/** No controller gives out producer ids this high. */
const FIRST_PRODUCER_ID = 2 ** 52

export class SchemasTopic {
  readonly #newTopic: () => Promise<NewTopic>
  readonly #leader: PartitionLeader
  #link: NodeLink
  #topicId: string | null = null

  constructor(nodeId: number, broker: NodeRoute, newTopic: () => Promise<NewTopic>) {
    this.#newTopic = newTopic
    this.#leader = new PartitionLeader(PARTITION, nodeId, (local) => this.#describe(local))
    this.#link = new NodeLink(broker, { clientId: REGISTRY_CLIENT_ID })
  }

  renew(broker: NodeRoute): void {
    this.#link = this.#link.renewed(broker)
  }

  /** Unlike a fetch, ListOffsets fails while a new leader's high watermark may lack acknowledged records (KIP-207). */
  offset(of: 'start' | 'end'): Promise<number> {
    const mark = of === 'end' ? LATEST : EARLIEST
    return this.#atLeader('read', async (leader) => {
      const { errorCode, offset } = (await offsetsAt(leader, [PARTITION], mark, { timeoutMs: TIMEOUT_MS }))[0]!
      throwIfError(errorCode)
      return offset
    })
  }

  fetch(offset: number) {
    return this.#atLeader('read', (leader) => fetchOnce(leader, TOPIC, 0, offset, { maxBytes: FETCH_BYTES }))
  }

  /**
   * The producer id stands for `end`, so the leader appends only the first batch that was decided there. It takes the
   * others for retries:
   * they may even be acknowledged, and only reading back tells which has won. `expectedOffset` cannot take its place,
   * because the leader, or another writer, may be Apache Kafka's.
   */
  async appendAt(end: number, records: readonly StoredRecord[]): Promise<void> {
    const plain = batchOf(records, { producerId: FIRST_PRODUCER_ID + end, producerEpoch: 0, baseSequence: 0 })
    const batch = plain.length > UNCOMPRESSED_BYTES_MAX ? compressedBatch(plain, Codec.Gzip, crc32c) : plain
    try {
      await this.#atLeader('write', (leader) => produceBatch(leader, TOPIC, 0, batch))
    } catch (error) {
      const { code } = error as RefusedError
      if (code === ErrorCode.MessageTooLarge)
        refuse(Code.SchemaTooLarge, `The change exceeds max.message.bytes of ${TOPIC}.`)
      if (code === ErrorCode.PolicyViolation)
        refuse(Code.NotPermitted, `The registry is read-only while ${TOPIC} is a mirror, or fenced.`)
      if (code !== ErrorCode.OutOfOrderSequenceNumber) throw error
    }
  }

  #atLeader<Result>(lane: string, send: (leader: Client) => Promise<Result>): Promise<Result> {
    return this.#leader.call(this.#link, send, TIMEOUT_MS, lane)
  }

  async #describe(local: Client, mayCreate = this.#topicId === null): Promise<MetadataResponse> {
    const response = await metadataOf(local, [TOPIC])
    const { errorCode, topicId, partitions } = response.topics[0]!
    if (errorCode === ErrorCode.TopicAuthorizationFailed)
      unusable("is denied to this node's own principal: add that to super.users")
    if (errorCode === ErrorCode.UnknownTopicOrPartition && mayCreate)
      return this.#create(local).then(() => this.#describe(local, false))
    if ((this.#topicId ?? topicId) !== topicId)
      unusable('has been deleted, so new ids could repeat old ones: restore it, and restart the node')
    throwIfError(errorCode)
    if (partitions.length !== 1) unusable(`has ${partitions.length} partitions, and must have one`)
    const described = (await configsOf(local, [{ topic: TOPIC }], ['cleanup.policy']))[0]!
    throwIfError(described.errorCode, described.errorMessage)
    if (described.configs[0]?.value !== 'compact')
      unusable(
        `is not only compacted, so retention would delete schemas: millrace config set --topic ${TOPIC} cleanup.policy=compact`,
      )
    this.#topicId = topicId
    return response
  }

  async #create(local: Client): Promise<void> {
    const { errorCode = ErrorCode.None, errors } = await createTopic(local, TOPIC, await this.#newTopic())
    if (errorCode !== ErrorCode.TopicAlreadyExists) throwIfError(errorCode, errors[0])
  }
}

function unusable(problem: string): never {
  return refuse(Code.Store, `The topic ${TOPIC} ${problem}`)
}
