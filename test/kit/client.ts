// A client on a raw socket and the broker's own codecs: many requests in flight, nothing retried behind one's back.
import { once } from 'node:events'
import { connect, type Socket } from 'node:net'
import { answerReader, Frames, requestFrame } from '../../src/client/frames.ts'
import { type FetchBounds, fetchRequest, produceRequest } from '../../src/client/record-requests.ts'
import { ZERO_UUID } from '../../src/model/uuid.ts'
import {
  type PartitionProduceResponse,
  ProduceResponse,
  produceApi,
  readProduceResponse,
  writeProduceRequest,
} from '../../src/wire/generated/00-produce.ts'
import { FetchResponse, fetchApi, readFetchResponse, writeFetchRequest } from '../../src/wire/generated/01-fetch.ts'
import {
  listOffsetsApi,
  readListOffsetsResponse,
  writeListOffsetsRequest,
} from '../../src/wire/generated/02-list-offsets.ts'
import { metadataApi, readMetadataResponse, writeMetadataRequest } from '../../src/wire/generated/03-metadata.ts'
import {
  createTopicsApi,
  readCreateTopicsResponse,
  writeCreateTopicsRequest,
} from '../../src/wire/generated/19-create-topics.ts'
import {
  deleteTopicsApi,
  readDeleteTopicsResponse,
  writeDeleteTopicsRequest,
} from '../../src/wire/generated/20-delete-topics.ts'
import {
  deleteRecordsApi,
  readDeleteRecordsResponse,
  writeDeleteRecordsRequest,
} from '../../src/wire/generated/21-delete-records.ts'
import {
  offsetForLeaderEpochApi,
  readOffsetForLeaderEpochResponse,
  writeOffsetForLeaderEpochRequest,
} from '../../src/wire/generated/23-offset-for-leader-epoch.ts'
import {
  incrementalAlterConfigsApi,
  readIncrementalAlterConfigsResponse,
  writeIncrementalAlterConfigsRequest,
} from '../../src/wire/generated/44-incremental-alter-configs.ts'
import type { Reader } from '../../src/wire/reader.ts'
import type { Writer } from '../../src/wire/writer.ts'
import { recordsIn } from './batches.ts'

/** The last ones with topics by name. */
const PRODUCE_BY_NAME = 12
const FETCH_BY_NAME = 12
const REPLICA_STATE_FROM = 15
const CLIENT_ID = 'test'

export class ConnectionEnded extends Error {
  override name = 'ConnectionEnded'
}

interface Waiting {
  apiKey: number
  version: number
  correlationId: number
  resolve: (reader: Reader) => void
  reject: (error: Error) => void
}

export class Client {
  readonly socket: Socket
  /** Resolves when the broker, or we, have closed the connection. */
  readonly closed: Promise<unknown>
  #correlationId = 1
  #waiting: Waiting[] = []
  readonly #answers = new Frames()
  #isEnded = false

  static async connect(port: number): Promise<Client> {
    const socket = connect({ host: '127.0.0.1', port, noDelay: true, allowHalfOpen: true })
    await once(socket, 'connect')
    return new Client(socket)
  }

  constructor(socket: Socket) {
    this.socket = socket
    socket.on('data', (bytes) => this.#answers.take(bytes, (frame) => this.#onFrame(frame)))
    socket.on('end', () => socket.destroy())
    socket.on('error', () => undefined)
    this.closed = new Promise((resolve) => socket.on('close', resolve))
    this.closed.then(() => this.#end())
  }

  close(): void {
    this.socket.destroy()
  }

  /** Resolves to a reader that stands at the answer's body. */
  request(apiKey: number, version: number, write: (writer: Writer) => void): Promise<Reader> {
    const correlationId = this.#correlationId++
    return new Promise((resolve, reject) => {
      if (this.#isEnded) reject(new ConnectionEnded('the connection has ended'))
      this.#waiting.push({ apiKey, version, correlationId, resolve, reject })
      this.socket.write(requestFrame(apiKey, version, correlationId, CLIENT_ID, write))
    })
  }

  /** Sends a request that is not answered. */
  send(apiKey: number, version: number, write: (writer: Writer) => void): void {
    this.socket.write(requestFrame(apiKey, version, this.#correlationId++, CLIENT_ID, write))
  }

  #onFrame(frame: Buffer): void {
    const { apiKey, version, correlationId, resolve, reject } = this.#waiting.shift()!
    try {
      resolve(answerReader(frame, apiKey, version, correlationId))
    } catch (error) {
      reject(error as Error)
    }
  }

  #end(): void {
    this.#isEnded = true
    for (const { reject } of this.#waiting) reject(new ConnectionEnded('the connection ended'))
    this.#waiting = []
  }
}

export function rows<Row>(of: { count: number; at(i: number): Row }): Row[] {
  return Array.from({ length: of.count }, (_, i) => of.at(i))
}

// --- topics -----------------------------------------------------------------------------------------------------------

export async function createTopic(
  client: Client,
  name: string,
  numPartitions: number,
  configs: Record<string, string | number> = {},
): Promise<{ errorCode: number; topicId: string }> {
  const version = createTopicsApi.maxVersion
  const topic = {
    name,
    numPartitions,
    replicationFactor: 1,
    assignments: [],
    configs: Object.entries(configs).map(([key, value]) => ({ name: key, value: `${value}` })),
  }
  const reader = await client.request(createTopicsApi.key, version, (writer) =>
    writeCreateTopicsRequest(writer, version, { topics: [topic], timeoutMs: 30_000, validateOnly: false }),
  )
  const { errorCode, topicId } = readCreateTopicsResponse(reader, version).topics[0]!
  return { errorCode, topicId }
}

export async function deleteTopic(client: Client, name: string): Promise<number> {
  const version = 5
  const reader = await client.request(deleteTopicsApi.key, version, (writer) =>
    writeDeleteTopicsRequest(writer, version, { topics: [], topicNames: [name], timeoutMs: 30_000 }),
  )
  return readDeleteTopicsResponse(reader, version).responses[0]!.errorCode
}

type Configs = Readonly<Record<string, string | number | null>>

/** Null: the default again. */
export function alterTopic(client: Client, topic: string, configs: Configs): Promise<number> {
  return alter(client, 2, topic, configs)
}

/** Those of all brokers. */
export function alterDefaults(client: Client, configs: Configs): Promise<number> {
  return alter(client, 4, '', configs)
}

async function alter(client: Client, resourceType: number, resourceName: string, configs: Configs): Promise<number> {
  const version = incrementalAlterConfigsApi.maxVersion
  const changes = Object.entries(configs).map(([name, value]) => ({
    name,
    configOperation: value === null ? 1 : 0,
    value: value === null ? null : `${value}`,
  }))
  const resources = [{ resourceType, resourceName, configs: changes }]
  const reader = await client.request(incrementalAlterConfigsApi.key, version, (writer) =>
    writeIncrementalAlterConfigsRequest(writer, version, { resources, validateOnly: false }),
  )
  return readIncrementalAlterConfigsResponse(reader, version).responses[0]!.errorCode
}

export async function metadata(client: Client, names: string[], allowAutoTopicCreation = false) {
  const version = 12
  const topics = names.map((name) => ({ topicId: ZERO_UUID, name }))
  const reader = await client.request(metadataApi.key, version, (writer) =>
    writeMetadataRequest(writer, version, {
      topics,
      allowAutoTopicCreation,
      includeClusterAuthorizedOperations: false,
      includeTopicAuthorizedOperations: false,
    }),
  )
  return readMetadataResponse(reader, version)
}

// --- produce ----------------------------------------------------------------------------------------------------------

export interface ProduceOptions {
  acks?: number
  timeoutMs?: number
  version?: number
  topicId?: string
  transactionalId?: string
}

function writeProduce(
  topic: string,
  batches: readonly (readonly [number, Uint8Array])[],
  { acks = -1, timeoutMs, version = PRODUCE_BY_NAME, topicId, transactionalId }: ProduceOptions,
): (writer: Writer) => void {
  const request = produceRequest(topic, batches, acks)
  request.timeoutMs = timeoutMs ?? request.timeoutMs
  request.transactionalId = transactionalId ?? null
  if (topicId !== undefined) request.topicData.at(0).topicId = topicId
  return (writer) => writeProduceRequest(writer, version, request)
}

export type Produced = Pick<
  PartitionProduceResponse,
  'index' | 'errorCode' | 'baseOffset' | 'logAppendTimeMs' | 'logStartOffset'
>

/** One request with a batch for each of the partitions; resolves to their answers in request order. */
export async function produceAll(
  client: Client,
  topic: string,
  batches: readonly (readonly [number, Uint8Array])[],
  options: ProduceOptions = {},
): Promise<Produced[]> {
  const version = options.version ?? PRODUCE_BY_NAME
  const reader = await client.request(produceApi.key, version, writeProduce(topic, batches, options))
  const { responses } = readProduceResponse(reader, version, new ProduceResponse())
  return rows(responses).flatMap(({ partitionResponses }) =>
    rows(partitionResponses).map(({ index, errorCode, baseOffset, logAppendTimeMs, logStartOffset }) => {
      return { index, errorCode, baseOffset, logAppendTimeMs, logStartOffset }
    }),
  )
}

export async function produce(
  client: Client,
  topic: string,
  partition: number,
  batch: Uint8Array,
  options: ProduceOptions = {},
): Promise<Produced> {
  return (await produceAll(client, topic, [[partition, batch]], options))[0]!
}

/** Why a batch is refused, and for which of its records. */
export async function produceErrors(client: Client, topic: string, partition: number, batch: Uint8Array) {
  const write = writeProduce(topic, [[partition, batch]], {})
  const reader = await client.request(produceApi.key, PRODUCE_BY_NAME, write)
  const { responses } = readProduceResponse(reader, PRODUCE_BY_NAME, new ProduceResponse())
  const { errorCode, errorMessage, recordErrors } = responses.at(0).partitionResponses.at(0)
  return { errorCode, errorMessage, recordErrors: rows(recordErrors) }
}

export function produceSilently(client: Client, topic: string, partition: number, batch: Uint8Array): void {
  client.send(produceApi.key, PRODUCE_BY_NAME, writeProduce(topic, [[partition, batch]], { acks: 0 }))
}

// --- fetch ------------------------------------------------------------------------------------------------------------

export interface FetchOptions extends FetchBounds {
  sessionId?: number
  sessionEpoch?: number
  version?: number
  topicId?: string
  currentLeaderEpoch?: number
  lastFetchedEpoch?: number
  isolationLevel?: number
  /** Not given: a consumer fetches. */
  replicaId?: number
  replicaEpoch?: number
  /** Of the replica. */
  logStartOffset?: number
  /** That the replica knows. */
  highWatermark?: number
  rackId?: string
}

export interface Fetched {
  partition: number
  errorCode: number
  highWatermark: number
  logStartOffset: number
  divergingEpoch: number
  divergingEndOffset: number
  /** -1: this one. */
  preferredReplica: number
  /** The batches as they came. */
  bytes: Buffer
}

export interface FetchAnswer {
  errorCode: number
  sessionId: number
  partitions: Fetched[]
}

/** `offsets`: [partition, offset] pairs. */
export async function fetchAll(
  client: Client,
  topic: string,
  offsets: readonly (readonly [number, number])[],
  options: FetchOptions = {},
): Promise<FetchAnswer> {
  const version = options.version ?? FETCH_BY_NAME
  const request = fetchRequest(topic, offsets, { maxBytes: 64 << 20, ...options })
  request.sessionId = options.sessionId ?? 0
  request.sessionEpoch = options.sessionEpoch ?? -1
  request.isolationLevel = options.isolationLevel ?? 0
  request.rackId = options.rackId ?? ''
  const replica = version < REPLICA_STATE_FROM ? request : request.replicaState
  replica.replicaId = options.replicaId ?? -1
  request.replicaState.replicaEpoch = options.replicaEpoch ?? -1
  for (const asked of rows(request.topics)) {
    if (options.topicId !== undefined) asked.topicId = options.topicId
    for (const row of rows(asked.partitions)) {
      row.currentLeaderEpoch = options.currentLeaderEpoch ?? -1
      row.lastFetchedEpoch = options.lastFetchedEpoch ?? -1
      row.logStartOffset = options.logStartOffset ?? -1
      row.highWatermark = options.highWatermark ?? row.highWatermark
    }
  }
  const reader = await client.request(fetchApi.key, version, (writer) => writeFetchRequest(writer, version, request))
  const response = readFetchResponse(reader, version, new FetchResponse())
  const partitions = rows(response.responses).flatMap((topic) =>
    rows(topic.partitions).map((data) => ({
      partition: data.partitionIndex,
      errorCode: data.errorCode,
      highWatermark: data.highWatermark,
      logStartOffset: data.logStartOffset,
      divergingEpoch: data.divergingEpoch.epoch,
      divergingEndOffset: data.divergingEpoch.endOffset,
      preferredReplica: data.preferredReadReplica,
      bytes: Buffer.from(
        reader.bytes.subarray(data.recordsOffset, data.recordsOffset + Math.max(0, data.recordsLength)),
      ),
    })),
  )
  return { errorCode: response.errorCode, sessionId: response.sessionId, partitions }
}

export async function fetch(
  client: Client,
  topic: string,
  partition: number,
  offset: number,
  options: FetchOptions = {},
): Promise<Fetched> {
  return (await fetchAll(client, topic, [[partition, offset]], options)).partitions[0]!
}

/** Reads a partition from an offset to its high watermark: the values, their offsets checked to have no gap. */
export async function readAll(
  client: Client,
  topic: string,
  partition: number,
  { from = 0, ...options }: FetchOptions & { from?: number } = {},
) {
  const values: string[] = []
  for (;;) {
    const next = from + values.length
    const { errorCode, highWatermark, bytes } = await fetch(client, topic, partition, next, options)
    if (errorCode !== 0) throw new Error(`fetch ${topic}-${partition} at ${next}: error ${errorCode}`)
    for (const { offset, value } of recordsIn(bytes)) {
      if (offset < next) continue
      if (offset > from + values.length) throw new Error(`offset ${from + values.length} is missing: ${offset} came`)
      values.push(value)
    }
    if (from + values.length >= highWatermark) return values
  }
}

// --- questions ----------------------------------------------------------------------------------------------------------

export async function offsetAt(
  client: Client,
  topic: string,
  partition: number,
  timestamp: number,
  { version = 8, replicaId = -1, currentLeaderEpoch = -1 } = {},
) {
  const reader = await client.request(listOffsetsApi.key, version, (writer) =>
    writeListOffsetsRequest(writer, version, {
      replicaId,
      isolationLevel: 0,
      topics: [{ name: topic, partitions: [{ partitionIndex: partition, currentLeaderEpoch, timestamp }] }],
      timeoutMs: 0,
    }),
  )
  const { errorCode, offset, timestamp: found } = readListOffsetsResponse(reader, version).topics[0]!.partitions[0]!
  return { errorCode, offset, timestamp: found }
}

/** `offsets`: [partition, offset] pairs; resolves to [error, low watermark] of each. */
export async function deleteRecords(
  client: Client,
  topic: string,
  offsets: readonly (readonly [number, number])[],
  timeoutMs = 30_000,
): Promise<[errorCode: number, lowWatermark: number][]> {
  const version = deleteRecordsApi.maxVersion
  const partitions = offsets.map(([partitionIndex, offset]) => ({ partitionIndex, offset }))
  const reader = await client.request(deleteRecordsApi.key, version, (writer) =>
    writeDeleteRecordsRequest(writer, version, { topics: [{ name: topic, partitions }], timeoutMs }),
  )
  const [answer] = readDeleteRecordsResponse(reader, version).topics
  return answer!.partitions.map(({ errorCode, lowWatermark }) => [errorCode, lowWatermark])
}

export async function epochEnd(
  client: Client,
  topic: string,
  partition: number,
  leaderEpoch: number,
  currentLeaderEpoch = -1,
) {
  const version = 4
  const reader = await client.request(offsetForLeaderEpochApi.key, version, (writer) =>
    writeOffsetForLeaderEpochRequest(writer, version, {
      replicaId: -1,
      topics: [{ topic, partitions: [{ partition, currentLeaderEpoch, leaderEpoch }] }],
    }),
  )
  return readOffsetForLeaderEpochResponse(reader, version).topics[0]!.partitions[0]!
}
