// Reads and writes `_schemas` as a client of the brokers. It creates the topic, and refuses one that could lose schemas. Nothing is retried.
import { configsOf } from '../client/admin/configs.ts'
import { createTopic, type NewTopic } from '../client/admin/topics.ts'
import { listOffsets } from '../client/apis.ts'
import { type Client, RefusedError, throwIfError } from '../client/client.ts'
import type { Address } from '../client/connection.ts'
import { batchOf, fetchOnce, produceBatch } from '../client/records.ts'
import { Connections } from '../client/routing/connections.ts'
import { metadataOf } from '../client/routing/metadata.ts'
import { compressedBatch } from '../compression/record-batches.ts'
import { realClock } from '../lib/real-env.ts'
import { Codec } from '../model/codec.ts'
import { ErrorCode } from '../model/error-codes.ts'
import { EARLIEST, LATEST } from '../model/offset-marks.ts'
import { crc32c } from '../native/stand-in/crc32c.ts'
import type { RegistryLinks } from './contract.ts'
import { Code, refuse } from './state/errors.ts'
import type { StoredRecord } from './state/records.ts'

export const TOPIC = '_schemas'
const TIMEOUT_MS = 5000
/** The topic's leader and its configs are checked again after this long. */
const CHECK_MS = 5000
const FETCH_BYTES = 1 << 20
const UNCOMPRESSED_BYTES_MAX = 256 << 10
/** No controller gives out producer ids this high. */
const FIRST_PRODUCER_ID = 2 ** 52

export class SchemasTopic {
  readonly #nodeId: number
  readonly #newTopic: () => Promise<NewTopic>
  readonly #local: Address
  #connections: Connections
  #leader: { readonly address: Address; readonly untilMs: number } | null = null
  #topicId: string | null = null

  constructor(nodeId: number, broker: RegistryLinks['broker'], newTopic: () => Promise<NewTopic>) {
    this.#nodeId = nodeId
    this.#newTopic = newTopic
    this.#local = broker.address
    this.#connections = connectionsAs(broker)
  }

  renew(broker: RegistryLinks['broker']): void {
    this.#connections.close()
    this.#connections = connectionsAs(broker)
  }

  /** Unlike a fetch, ListOffsets fails while a new leader's high watermark may lack acknowledged records (KIP-207). */
  offset(of: 'start' | 'end'): Promise<number> {
    const partitions = [{ partitionIndex: 0, currentLeaderEpoch: -1, timestamp: of === 'end' ? LATEST : EARLIEST }]
    const request = { replicaId: -1, isolationLevel: 0, topics: [{ name: TOPIC, partitions }], timeoutMs: TIMEOUT_MS }
    return this.#atLeader('read', async (leader) => {
      const { errorCode, offset } = (await leader.request(listOffsets, request)).topics[0]!.partitions[0]!
      throwIfError(errorCode)
      return offset
    })
  }

  fetch(offset: number) {
    return this.#atLeader('read', (leader) => fetchOnce(leader, TOPIC, 0, offset, { maxBytes: FETCH_BYTES }))
  }

  /**
   * The producer id stands for `end`, so the leader appends only the first batch that was decided there. It takes the others for retries:
   * they may even be acknowledged, and only reading back tells which has won.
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
      if (code !== ErrorCode.OutOfOrderSequenceNumber) throw error
    }
  }

  async #atLeader<Result>(lane: string, send: (leader: Client) => Promise<Result>): Promise<Result> {
    try {
      if (this.#leader === null || this.#leader.untilMs < realClock.nowMs()) {
        const address = await this.#connections.call(this.#local, (local) => this.#findLeader(local), TIMEOUT_MS, lane)
        this.#leader = { address, untilMs: realClock.nowMs() + CHECK_MS }
      }
      return await this.#connections.call(this.#leader.address, send, TIMEOUT_MS, lane)
    } catch (error) {
      this.#leader = null
      throw error
    }
  }

  async #findLeader(local: Client, mayCreate = this.#topicId === null): Promise<Address> {
    const { topics, brokers } = await metadataOf(local, [TOPIC])
    const { errorCode, topicId, partitions } = topics[0]!
    if (errorCode === ErrorCode.TopicAuthorizationFailed)
      unusable("is denied to this node's own principal: add that to super.users")
    if (errorCode === ErrorCode.UnknownTopicOrPartition && mayCreate)
      return this.#create(local).then(() => this.#findLeader(local, false))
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
    const { leaderId } = partitions[0]!
    const leader = leaderId === this.#nodeId ? this.#local : brokers.find(({ nodeId }) => nodeId === leaderId)
    if (leader === undefined) throw new RefusedError(ErrorCode.LeaderNotAvailable, 'it has no leader')
    return leader
  }

  async #create(local: Client): Promise<void> {
    const { errorCode = ErrorCode.None, errors } = await createTopic(local, TOPIC, await this.#newTopic())
    if (errorCode !== ErrorCode.TopicAlreadyExists) throwIfError(errorCode, errors[0])
  }
}

function connectionsAs({ tls, login }: RegistryLinks['broker']): Connections {
  return new Connections({ clientId: 'millrace-schema-registry', security: { tls, login } })
}

function unusable(problem: string): never {
  return refuse(Code.Store, `The topic ${TOPIC} ${problem}`)
}
