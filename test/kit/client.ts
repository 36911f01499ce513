// A client on a raw socket, with the broker's own codecs. The caller chooses versions, may have many requests in
// flight, and sees every error: nothing is negotiated or retried.
import { once } from 'node:events'
import { connect, type Socket } from 'node:net'
import { type ConnectionOptions, connect as connectTls } from 'node:tls'
import { ZERO_UUID } from '../../src/base/model/uuid.ts'
import {
  type PartitionProduceResponse,
  ProduceResponse,
  produceApi,
  readProduceResponse,
  writeProduceRequest,
} from '../../src/base/wire/generated/00-produce.ts'
import {
  FetchResponse,
  fetchApi,
  readFetchResponse,
  writeFetchRequest,
} from '../../src/base/wire/generated/01-fetch.ts'
import { listOffsetsApi } from '../../src/base/wire/generated/02-list-offsets.ts'
import { metadataApi } from '../../src/base/wire/generated/03-metadata.ts'
import { createTopicsApi } from '../../src/base/wire/generated/19-create-topics.ts'
import { deleteTopicsApi } from '../../src/base/wire/generated/20-delete-topics.ts'
import { deleteRecordsApi } from '../../src/base/wire/generated/21-delete-records.ts'
import { offsetForLeaderEpochApi } from '../../src/base/wire/generated/23-offset-for-leader-epoch.ts'
import { incrementalAlterConfigsApi } from '../../src/base/wire/generated/44-incremental-alter-configs.ts'
import type { Reader } from '../../src/base/wire/reader.ts'
import type { ClientApi } from '../../src/client/apis.ts'
import { Frames, requestFrame, responseReader, type WriteBody } from '../../src/client/frames.ts'
import { type FetchBounds, fetchRequest, produceRequest } from '../../src/client/record-requests.ts'
import { recordsIn } from './batches.ts'

/** The last versions that address topics by name (KIP-516). */
export const PRODUCE_BY_NAME = 12
export const FETCH_BY_NAME = 12
const REPLICA_STATE_FROM = 15

export class ConnectionEnded extends Error {
  override name = 'ConnectionEnded'
}

interface InFlight {
  apiKey: number
  version: number
  correlationId: number
  resolve: (reader: Reader) => void
  reject: (error: Error) => void
}

export class Client {
  readonly socket: Socket
  /** Resolves when either side has closed the connection. */
  readonly closed: Promise<unknown>
  /** The next requests have it in their headers. */
  clientId = 'test'
  #correlationId = 1
  /** Responses arrive in the order of the requests. */
  readonly #inFlight: InFlight[] = []
  readonly #responses = new Frames()
  #isEnded = false

  static async connect(port: number, host = '127.0.0.1'): Promise<Client> {
    const socket = connect({ host, port, noDelay: true, allowHalfOpen: true })
    await once(socket, 'connect')
    return new Client(socket)
  }

  static async connectTls(port: number, options: ConnectionOptions): Promise<Client> {
    const socket = connectTls({ host: '127.0.0.1', port, ...options }).setNoDelay()
    await once(socket, 'secureConnect')
    return new Client(socket)
  }

  constructor(socket: Socket) {
    this.socket = socket
    socket.on('data', (bytes: Buffer) => this.#responses.take(bytes, (frame) => this.#onFrame(frame)))
    socket.on('end', () => socket.destroy())
    socket.on('error', () => undefined)
    this.closed = new Promise((resolve) => socket.on('close', resolve))
    this.closed.then(() => this.#end())
  }

  get isEnded(): boolean {
    return this.#isEnded
  }

  close(): void {
    this.socket.destroy()
  }

  /** Sends a request, and resolves to the decoded response. */
  async call<Request, Response>(
    api: ClientApi<Request, Response>,
    request: Request,
    version: number = api.maxVersion,
  ): Promise<Response> {
    return api.read(await this.request(api.key, version, (writer) => api.write(writer, version, request)), version)
  }

  /** Sends any body, and resolves to a reader at the body of the response. */
  request(apiKey: number, version: number, write: WriteBody): Promise<Reader> {
    if (this.#isEnded) return Promise.reject(new ConnectionEnded('the connection has ended'))
    return new Promise((resolve, reject) => {
      const correlationId = this.#correlationId
      this.#inFlight.push({ apiKey, version, correlationId, resolve, reject })
      this.send(apiKey, version, write)
    })
  }

  /** Sends a request and expects no response. */
  send(apiKey: number, version: number, write: WriteBody): void {
    this.socket.write(requestFrame(apiKey, version, this.#correlationId++, this.clientId, write))
  }

  #onFrame(frame: Buffer): void {
    const { apiKey, version, correlationId, resolve, reject } = this.#inFlight.shift()!
    try {
      resolve(responseReader(frame, apiKey, version, correlationId))
    } catch (error) {
      reject(error as Error)
    }
  }

  #end(): void {
    this.#isEnded = true
    for (const { reject } of this.#inFlight.splice(0)) reject(new ConnectionEnded('the connection ended'))
  }
}

export function rows<Row>(of: { count: number; at(i: number): Row }): Row[] {
  return Array.from({ length: of.count }, (_, i) => of.at(i))
}

// --- topics
// -----------------------------------------------------------------------------------------------------------

export async function createTopic(
  client: Client,
  name: string,
  numPartitions: number,
  configs: Record<string, string | number> = {},
): Promise<{ errorCode: number; topicId: string }> {
  const topic = {
    name,
    numPartitions,
    replicationFactor: 1,
    assignments: [],
    configs: Object.entries(configs).map(([key, value]) => ({ name: key, value: `${value}` })),
  }
  const response = await client.call(createTopicsApi, { topics: [topic], timeoutMs: 30_000, validateOnly: false })
  const { errorCode, topicId } = response.topics[0]!
  return { errorCode, topicId }
}

export async function deleteTopic(client: Client, name: string): Promise<number> {
  const version = 5
  const response = await client.call(deleteTopicsApi, { topics: [], topicNames: [name], timeoutMs: 30_000 }, version)
  return response.responses[0]!.errorCode
}

type Configs = Readonly<Record<string, string | number | null>>

/** Null restores the default. */
export function alterTopic(client: Client, topic: string, configs: Configs): Promise<number> {
  return alter(client, 2, topic, configs)
}

export function alterGroup(client: Client, groupId: string, configs: Configs): Promise<number> {
  return alter(client, 32, groupId, configs)
}

/** Alters the cluster-wide defaults of brokers. */
export function alterDefaults(client: Client, configs: Configs): Promise<number> {
  return alter(client, 4, '', configs)
}

async function alter(client: Client, resourceType: number, resourceName: string, configs: Configs): Promise<number> {
  const changes = Object.entries(configs).map(([name, value]) => ({
    name,
    configOperation: value === null ? 1 : 0,
    value: value === null ? null : `${value}`,
  }))
  const resources = [{ resourceType, resourceName, configs: changes }]
  const response = await client.call(incrementalAlterConfigsApi, { resources, validateOnly: false })
  return response.responses[0]!.errorCode
}

export async function metadata(client: Client, names: string[], allowAutoTopicCreation = false) {
  const version = 12
  const topics = names.map((name) => ({ topicId: ZERO_UUID, name }))
  return client.call(
    metadataApi,
    {
      topics,
      allowAutoTopicCreation,
      includeClusterAuthorizedOperations: false,
      includeTopicAuthorizedOperations: false,
    },
    version,
  )
}

// --- produce
// ----------------------------------------------------------------------------------------------------------

export interface ProduceOptions {
  acks?: number
  timeoutMs?: number
  version?: number
  topicId?: string
  transactionalId?: string
  /** The first batch has this condition. */
  condition?: Uint8Array
}

/** Returns the writer of a request's body, for a caller that frames or decodes by itself. */
export function writeProduce(
  topic: string,
  batches: readonly (readonly [number, Uint8Array])[],
  { acks = -1, timeoutMs, version = PRODUCE_BY_NAME, topicId, transactionalId, condition }: ProduceOptions = {},
): WriteBody {
  const request = produceRequest(topic, batches, acks)
  request.timeoutMs = timeoutMs ?? request.timeoutMs
  request.transactionalId = transactionalId ?? null
  if (topicId !== undefined) request.topicData.at(0).topicId = topicId
  if (condition !== undefined) request.topicData.at(0).partitionData.at(0).condition = condition
  return (writer) => writeProduceRequest(writer, version, request)
}

export type Produced = Pick<
  PartitionProduceResponse,
  'index' | 'errorCode' | 'baseOffset' | 'logAppendTimeMs' | 'logStartOffset'
>

/** Sends one request with a batch for each partition. Resolves to their responses in the same order. */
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

/** Resolves to the reason why a batch is rejected, and to the records at fault (KIP-467). */
export async function produceErrors(client: Client, topic: string, partition: number, batch: Uint8Array) {
  const write = writeProduce(topic, [[partition, batch]])
  const reader = await client.request(produceApi.key, PRODUCE_BY_NAME, write)
  const { responses } = readProduceResponse(reader, PRODUCE_BY_NAME, new ProduceResponse())
  const { errorCode, errorMessage, recordErrors } = responses.at(0).partitionResponses.at(0)
  return { errorCode, errorMessage, recordErrors: rows(recordErrors) }
}

/** Sends with acks=0. */
export function produceSilently(client: Client, topic: string, partition: number, batch: Uint8Array): void {
  client.send(produceApi.key, PRODUCE_BY_NAME, writeProduce(topic, [[partition, batch]], { acks: 0 }))
}

// --- fetch
// ------------------------------------------------------------------------------------------------------------

export interface FetchOptions extends FetchBounds {
  sessionId?: number
  sessionEpoch?: number
  version?: number
  topicId?: string
  currentLeaderEpoch?: number
  lastFetchedEpoch?: number
  isolationLevel?: number
  /** Without it the fetch is a consumer's. */
  replicaId?: number
  replicaEpoch?: number
  /** The log start offset of the fetching replica. */
  logStartOffset?: number
  /** The high watermark that the fetching replica knows. */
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
  /** The replica to read from (KIP-392), or -1 for this one. */
  preferredReplica: number
  /** The batches as they were received. */
  bytes: Buffer
}

export interface FetchResult {
  errorCode: number
  sessionId: number
  partitions: Fetched[]
}

/** Returns the writer of a request's body. `offsets` has [partition, offset] pairs. */
export function writeFetch(
  topic: string,
  offsets: readonly (readonly [number, number])[],
  options: FetchOptions = {},
): WriteBody {
  const version = options.version ?? FETCH_BY_NAME
  const request = fetchRequest(topic, offsets, { maxBytes: 64 << 20, ...options })
  request.sessionId = options.sessionId ?? 0
  request.sessionEpoch = options.sessionEpoch ?? -1
  request.isolationLevel = options.isolationLevel ?? 0
  request.rackId = options.rackId ?? ''
  const replica = version < REPLICA_STATE_FROM ? request : request.replicaState
  replica.replicaId = options.replicaId ?? -1
  request.replicaState.replicaEpoch = options.replicaEpoch ?? -1
  for (const requested of rows(request.topics)) {
    if (options.topicId !== undefined) requested.topicId = options.topicId
    for (const row of rows(requested.partitions)) {
      row.currentLeaderEpoch = options.currentLeaderEpoch ?? -1
      row.lastFetchedEpoch = options.lastFetchedEpoch ?? -1
      row.logStartOffset = options.logStartOffset ?? -1
      row.highWatermark = options.highWatermark ?? row.highWatermark
    }
  }
  return (writer) => writeFetchRequest(writer, version, request)
}

export async function fetchAll(
  client: Client,
  topic: string,
  offsets: readonly (readonly [number, number])[],
  options: FetchOptions = {},
): Promise<FetchResult> {
  const version = options.version ?? FETCH_BY_NAME
  const reader = await client.request(fetchApi.key, version, writeFetch(topic, offsets, options))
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

/** Resolves to a partition's values from an offset to the high watermark. Rejects if an offset is missing. */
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

// --- offsets
// -----------------------------------------------------------------------------------------------------------

export async function offsetAt(
  client: Client,
  topic: string,
  partition: number,
  timestamp: number,
  { version = 8, replicaId = -1, currentLeaderEpoch = -1 } = {},
) {
  const response = await client.call(
    listOffsetsApi,
    {
      replicaId,
      isolationLevel: 0,
      topics: [{ name: topic, partitions: [{ partitionIndex: partition, currentLeaderEpoch, timestamp }] }],
      timeoutMs: 0,
    },
    version,
  )
  const { errorCode, offset, timestamp: found } = response.topics[0]!.partitions[0]!
  return { errorCode, offset, timestamp: found }
}

/** `offsets` has [partition, offset] pairs. */
export async function deleteRecords(
  client: Client,
  topic: string,
  offsets: readonly (readonly [number, number])[],
  timeoutMs = 30_000,
): Promise<[errorCode: number, lowWatermark: number][]> {
  const partitions = offsets.map(([partitionIndex, offset]) => ({ partitionIndex, offset }))
  const response = await client.call(deleteRecordsApi, { topics: [{ name: topic, partitions }], timeoutMs })
  const [result] = response.topics
  return result!.partitions.map(({ errorCode, lowWatermark }) => [errorCode, lowWatermark])
}

export async function epochEnd(
  client: Client,
  topic: string,
  partition: number,
  leaderEpoch: number,
  currentLeaderEpoch = -1,
) {
  const version = 4
  const response = await client.call(
    offsetForLeaderEpochApi,
    {
      replicaId: -1,
      topics: [{ topic, partitions: [{ partition, currentLeaderEpoch, leaderEpoch }] }],
    },
    version,
  )
  return response.topics[0]!.partitions[0]!
}
