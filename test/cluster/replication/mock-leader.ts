// A broker on loopback whose responses the test gives: `next` returns a fetch, and `respond` responds to it.
import { once } from 'node:events'
import { createServer, type Server, type Socket } from 'node:net'
import {
  FetchRequest,
  FetchResponse,
  fetchApi,
  readFetchRequest,
  writeFetchResponse,
} from '../../../src/base/wire/generated/01-fetch.ts'
import {
  listOffsetsApi,
  readListOffsetsRequest,
  writeListOffsetsResponse,
} from '../../../src/base/wire/generated/02-list-offsets.ts'
import { apiVersionsApi, writeApiVersionsResponse } from '../../../src/base/wire/generated/18-api-versions.ts'
import { responseHeaderVersion } from '../../../src/base/wire/generated/apis.ts'
import { Reader } from '../../../src/base/wire/reader.ts'
import { setBatchBaseOffset, setBatchLeaderEpoch } from '../../../src/base/wire/record-batch.ts'
import {
  RequestHeader,
  ResponseHeader,
  readRequestHeader,
  writeResponseHeader,
} from '../../../src/base/wire/request-header.ts'
import { Writer } from '../../../src/base/wire/writer.ts'
import { Frames } from '../../../src/client/frames.ts'
import { batchOf } from '../../kit/batches.ts'
import { rows } from '../../kit/client.ts'

const SIZE_BYTES = 4

export interface PartitionResponse {
  readonly errorCode?: number
  readonly highWatermark?: number
  readonly logStartOffset?: number
  readonly diverging?: { readonly epoch: number; readonly endOffset: number }
  readonly records?: Uint8Array
}

/** A fetch that waits for its response. */
export class ReceivedFetch {
  readonly request: FetchRequest
  readonly #send: (write: (writer: Writer) => void) => void
  readonly #version: number

  constructor(request: FetchRequest, version: number, send: (write: (writer: Writer) => void) => void) {
    this.request = request
    this.#version = version
    this.#send = send
  }

  get session(): [id: number, epoch: number] {
    return [this.request.sessionId, this.request.sessionEpoch]
  }

  /** The partitions that it lists. */
  get partitions() {
    return rows(this.request.topics).flatMap(({ topicId, partitions }) =>
      rows(partitions).map(({ partition, currentLeaderEpoch, fetchOffset, lastFetchedEpoch, logStartOffset }) => {
        return { topicId, partition, currentLeaderEpoch, fetchOffset, lastFetchedEpoch, logStartOffset }
      }),
    )
  }

  get forgotten(): string[] {
    return rows(this.request.forgottenTopicsData).map(({ topicId }) => topicId)
  }

  /** `topicId` is the topic of the one partition in the response. */
  respond(sessionId: number, topicId?: string, data: PartitionResponse = {}, errorCode = 0): void {
    const response = new FetchResponse()
    response.sessionId = sessionId
    response.errorCode = errorCode
    if (topicId !== undefined) {
      const topic = response.responses.add()
      topic.topicId = topicId
      const { diverging, records = new Uint8Array(0), ...fields } = data
      const partition = Object.assign(topic.partitions.add(), { highWatermark: 0, logStartOffset: 0, records }, fields)
      if (diverging !== undefined) Object.assign(partition.divergingEpoch, diverging)
    }
    this.#send((writer) => writeFetchResponse(writer, this.#version, response))
  }
}

export class MockLeader {
  readonly port: number
  readonly #server: Server
  readonly #sockets = new Set<Socket>()
  readonly #received: ReceivedFetch[] = []
  readonly #waiting: ((received: ReceivedFetch) => void)[] = []
  /** Where its logs begin and end, for ListOffsets. */
  range = { startOffset: 0, endOffset: 0 }
  /** The connections that have ever carried a fetch. A broker opens others at any time, to measure the round trip. */
  readonly fetchConnections = new Set<Socket>()

  static async start(): Promise<MockLeader> {
    const server = createServer().listen(0, '127.0.0.1')
    await once(server, 'listening')
    return new MockLeader(server)
  }

  private constructor(server: Server) {
    this.#server = server
    this.port = (server.address() as { port: number }).port
    server.on('connection', (socket) => this.#serve(socket))
  }

  /** The next fetch, which may have come already. */
  next(): Promise<ReceivedFetch> {
    const received = this.#received.shift()
    return received !== undefined ? Promise.resolve(received) : new Promise((resolve) => this.#waiting.push(resolve))
  }

  disconnect(): void {
    for (const socket of this.#sockets) socket.destroy()
  }

  async close(): Promise<void> {
    this.disconnect()
    this.#server.close()
    await once(this.#server, 'close')
  }

  #serve(socket: Socket): void {
    this.#sockets.add(socket)
    const frames = new Frames()
    socket.on('data', (bytes: Buffer) => frames.take(bytes, (frame) => this.#onFrame(socket, frame)))
    socket.on('error', () => undefined)
    socket.on('close', () => this.#sockets.delete(socket))
  }

  #onFrame(socket: Socket, frame: Buffer): void {
    const reader = new Reader()
    const view = new DataView(frame.buffer, frame.byteOffset, frame.length)
    reader.reset(frame, view, 0, frame.length, 1 << 24)
    const header = new RequestHeader()
    readRequestHeader(reader, header)
    const { requestApiKey: apiKey, requestApiVersion: version, correlationId } = header
    const send = (write: (writer: Writer) => void) => {
      const writer = new Writer()
      writer.writeInt32(0)
      writeResponseHeader(
        writer,
        responseHeaderVersion(apiKey, version),
        Object.assign(new ResponseHeader(), { correlationId }),
      )
      write(writer)
      writer.patchInt32(0, writer.mark - SIZE_BYTES)
      socket.write(writer.written())
    }
    if (apiKey === apiVersionsApi.key) {
      const apiKeys = [fetchApi, listOffsetsApi].map(({ key, minVersion }) => {
        return { apiKey: key, minVersion, maxVersion: key === fetchApi.key ? 18 : 9 }
      })
      const features = { supportedFeatures: [], finalizedFeaturesEpoch: -1, finalizedFeatures: [] }
      const response = {
        errorCode: 0,
        apiKeys,
        throttleTimeMs: 0,
        ...features,
        zkMigrationReady: false,
        judgesConditions: false,
      }
      send((writer) => writeApiVersionsResponse(writer, version, response))
    } else if (apiKey === listOffsetsApi.key) {
      const { topics } = readListOffsetsRequest(reader, version)
      const results = topics.map(({ name, partitions }) => ({
        name,
        partitions: partitions.map(({ partitionIndex, timestamp }) => {
          const offset = timestamp === -1 ? this.range.endOffset : this.range.startOffset
          return { partitionIndex, errorCode: 0, timestamp: -1, offset, leaderEpoch: 0 }
        }),
      }))
      send((writer) => writeListOffsetsResponse(writer, version, { throttleTimeMs: 0, topics: results }))
    } else {
      this.fetchConnections.add(socket)
      const received = new ReceivedFetch(readFetchRequest(reader, version, new FetchRequest()), version, send)
      const waiting = this.#waiting.shift()
      if (waiting === undefined) this.#received.push(received)
      else waiting(received)
    }
  }
}

/** A batch as a leader has it. */
export function leadersBatch(values: readonly string[], baseOffset: number, leaderEpoch = 0): Buffer {
  const batch = batchOf(values)
  const view = new DataView(batch.buffer, batch.byteOffset, batch.length)
  setBatchBaseOffset(view, 0, baseOffset)
  setBatchLeaderEpoch(view, 0, leaderEpoch)
  return batch
}
