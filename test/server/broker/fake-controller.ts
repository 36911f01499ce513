// A controller whose responses the test supplies: a socket on loopback, and the protocol's real codecs.
import { once } from 'node:events'
import { type AddressInfo, createServer, type Server, type Socket } from 'node:net'
import { apiVersionsApi, writeApiVersionsResponse } from '../../../src/base/wire/generated/18-api-versions.ts'
import { apis, responseHeaderVersion } from '../../../src/base/wire/generated/apis.ts'
import { Reader } from '../../../src/base/wire/reader.ts'
import {
  RequestHeader,
  ResponseHeader,
  readRequestHeader,
  writeResponseHeader,
} from '../../../src/base/wire/request-header.ts'
import { Writer } from '../../../src/base/wire/writer.ts'
import { Frames } from '../../../src/client/frames.ts'

/** Writes the body of the response, or returns false to send no response. */
export type Respond = (apiKey: number, reader: Reader, writer: Writer, apiVersion: number) => boolean | undefined

export class FakeController {
  readonly #server: Server
  readonly #sockets = new Set<Socket>()

  static async start(respond: Respond): Promise<FakeController> {
    const controller = new FakeController(respond)
    controller.#server.listen(0, '127.0.0.1')
    await once(controller.#server, 'listening')
    return controller
  }

  private constructor(respond: Respond) {
    this.#server = createServer((socket) => {
      this.#sockets.add(socket)
      const frames = new Frames(1 << 20)
      socket.on('error', () => undefined)
      socket.on('data', (bytes: Buffer) => frames.take(bytes, (frame) => serve(socket, frame, respond)))
    })
  }

  /** This controller as the quorum driver would report it. */
  leader(epoch: number) {
    const { port } = this.#server.address() as AddressInfo
    return { epoch, leaderId: 1, endpoints: [{ name: 'CONTROLLER', host: '127.0.0.1', port }] }
  }

  close(): void {
    this.#server.close()
    for (const socket of this.#sockets) socket.destroy()
  }
}

function serve(socket: Socket, frame: Buffer, respond: Respond): void {
  const reader = new Reader()
  reader.reset(frame, new DataView(frame.buffer, frame.byteOffset, frame.length), 0, frame.length, 1 << 20)
  const request = new RequestHeader()
  readRequestHeader(reader, request)
  const { requestApiKey: apiKey, requestApiVersion: apiVersion, correlationId } = request
  const writer = new Writer()
  writer.writeInt32(0)
  const header = new ResponseHeader()
  header.correlationId = correlationId
  writeResponseHeader(writer, responseHeaderVersion(apiKey, apiVersion), header)
  if (apiKey === apiVersionsApi.key) {
    const apiKeys = apis.map(({ key, minVersion, maxVersion }) => ({ apiKey: key, minVersion, maxVersion }))
    writeApiVersionsResponse(writer, apiVersion, {
      errorCode: 0,
      apiKeys,
      throttleTimeMs: 0,
      supportedFeatures: [],
      finalizedFeaturesEpoch: -1,
      finalizedFeatures: [],
      zkMigrationReady: false,
      judgesConditions: false,
    })
  } else if (respond(apiKey, reader, writer, apiVersion) === false) return
  writer.patchInt32(0, writer.mark - 4)
  socket.write(writer.written())
}
