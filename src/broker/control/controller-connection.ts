// One connection to the controller's listener. Requests are worked on side by side, and answered in the order in which they came.
//
// Whoever connects is a stranger: its first request is short, each has a limit, and it is not read from while it does not take its
// answers. Owner: the control thread.
import type { Socket } from 'node:net'
import { Frames } from '../../client/frames.ts'
import { LIMITS } from '../../config/limits.ts'
import { ANONYMOUS, type Caller } from '../../model/caller.ts'
import { ErrorCode } from '../../model/error-codes.ts'
import { servedQuorumApis } from '../../raft/messages/quorum-apis.ts'
import {
  type ApiVersionsResponse,
  apiVersionsApi,
  writeApiVersionsResponse,
} from '../../wire/generated/18-api-versions.ts'
import { responseHeaderVersion } from '../../wire/generated/apis.ts'
import { Reader } from '../../wire/reader.ts'
import { RequestHeader, ResponseHeader, readRequestHeader, writeResponseHeader } from '../../wire/request-header.ts'
import { Writer } from '../../wire/writer.ts'
import type { ControllerPort } from './controller-port.ts'

const SIZE_BYTES = 4
/** Requests of one connection that are not answered yet. */
const REQUESTS_MAX = 32
/** Answers that the other side has not taken yet. */
const UNSENT_BYTES_MAX = 16 << 20
/** Older clients cannot decode a lowest version of 0 (KAFKA-17011). */
const ZERO_MIN_VERSION = 4

/** A request in its place among the others. `answer`: null until it is there. */
interface Slot {
  answer: Uint8Array | null
  readonly byteLength: number
}

interface Request {
  readonly apiKey: number
  readonly apiVersion: number
  readonly correlationId: number
}

export class ControllerConnection {
  readonly #port: ControllerPort
  readonly #socket: Socket
  readonly #frames = new Frames(LIMITS.firstFrameBytesMax)
  readonly #slots: Slot[] = []
  readonly #clientHost: string
  /** Null before its first request. */
  #clientId: string | null = null
  #isClosed = false

  constructor(port: ControllerPort, socket: Socket) {
    this.#port = port
    this.#socket = socket
    this.#clientHost = `/${socket.remoteAddress ?? ''}`
    socket.setTimeout(port.options.idleMsMax, () => this.#idle())
    socket.on('data', (bytes) => this.#onData(bytes))
    socket.on('drain', () => this.resume())
    socket.on('error', () => undefined)
    socket.on('close', () => this.close())
  }

  close(): void {
    if (this.#isClosed) return
    this.#isClosed = true
    this.#socket.destroy()
    for (const { byteLength } of this.#slots.splice(0)) this.#port.countInFlight(-byteLength)
    this.#port.forget(this)
    if (this.#clientId !== null) this.#port.options.clients?.closed(this.#clientId)
  }

  /** Reads on, if there is room for more. */
  resume(): void {
    const isSlow = this.#socket.writableLength > UNSENT_BYTES_MAX
    if (this.#isClosed || isSlow || this.#slots.length >= REQUESTS_MAX) return
    if (this.#port.hasRoom(this)) this.#socket.resume()
  }

  #idle(): void {
    if (this.#slots.length === 0) this.close()
  }

  #onData(bytes: Buffer): void {
    try {
      this.#frames.take(bytes, (frame) => this.#onFrame(frame))
    } catch (error) {
      this.#refuse((error as Error).message)
    }
    this.#socket.pause()
    this.resume()
  }

  #onFrame(frame: Buffer): void {
    if (this.#isClosed) return
    const reader = new Reader()
    const view = new DataView(frame.buffer, frame.byteOffset, frame.length)
    reader.reset(frame, view, 0, frame.length, LIMITS.requestDecodeBytesMax)
    const header = new RequestHeader()
    readRequestHeader(reader, header)
    const { requestApiKey: apiKey, requestApiVersion: apiVersion, correlationId } = header
    if (this.#clientId === null) {
      this.#clientId = clientIdOf(reader, header)
      this.#port.options.clients?.opened(this.#clientId)
    }
    const slot: Slot = { answer: null, byteLength: Math.max(frame.length, LIMITS.requestBytesMin) }
    this.#slots.push(slot)
    this.#port.countInFlight(slot.byteLength)
    this.#answer(reader, header, { apiKey, apiVersion, correlationId }).then(
      (answer) => this.#onAnswer(slot, answer),
      (error: Error) => this.#refuse(error.message),
    )
    // It speaks the protocol.
    this.#frames.bytesMax = this.#port.options.requestBytesMax
  }

  /** Rejects if the connection must end. */
  async #answer(reader: Reader, header: RequestHeader, request: Request): Promise<Uint8Array> {
    const { apiKey, apiVersion } = request
    if (apiKey === apiVersionsApi.key) return this.#apiVersions(request)
    const served = this.#port.served.get(apiKey)
    if (served === undefined || apiVersion < served.minVersion || apiVersion > served.maxVersion) {
      throw new Error(`API ${apiKey} is not served here in version ${apiVersion}`)
    }
    const { cluster, quorum, handle } = this.#port.options
    const api = servedQuorumApis.get(apiKey)
    if (api !== undefined) {
      const asked = api.readRequest(reader, apiVersion, cluster)
      if (typeof asked === 'number')
        return answerFrame(request, (writer) => api.writeRefusal(writer, apiVersion, asked))
      const answer = await quorum.ask(asked)
      return answerFrame(request, (writer) => api.writeAnswer(writer, apiVersion, answer))
    }
    const caller = this.#callerOf(clientIdOf(reader, header))
    const answer = await handle({ apiKey, apiVersion, caller, body: reader.bytes.subarray(reader.position) })
    if (answer.body.length === 0) throw new Error(answer.refusal ?? 'a request could not be handled')
    return answerFrame(request, (writer) => writer.writeRaw(answer.body))
  }

  /** It may come in a version that is not known: the answer in version 0 says which are. */
  #apiVersions(request: Request): Uint8Array {
    const { served, options } = this.#port
    const isKnown = request.apiVersion >= 0 && request.apiVersion <= apiVersionsApi.maxVersion
    const version = isKnown ? request.apiVersion : 0
    const apis = [...served.values()].filter(({ key }) => isKnown || key === apiVersionsApi.key)
    const { supportedFeatures, ...features } = options.features()
    const response: ApiVersionsResponse = {
      errorCode: isKnown ? ErrorCode.None : ErrorCode.UnsupportedVersion,
      apiKeys: apis
        .toSorted((a, b) => a.key - b.key)
        .map(({ key: apiKey, minVersion, maxVersion }) => ({ apiKey, minVersion, maxVersion })),
      throttleTimeMs: 0,
      supportedFeatures: supportedFeatures.filter((each) => each.minVersion > 0 || version >= ZERO_MIN_VERSION),
      ...features,
      zkMigrationReady: false,
    }
    return answerFrame(request, (writer) => writeApiVersionsResponse(writer, version, response))
  }

  #callerOf(clientId: string): Caller {
    return {
      principal: ANONYMOUS,
      clientId,
      clientHost: this.#clientHost,
      listenerName: this.#port.options.cluster.listenerName,
    }
  }

  #onAnswer(slot: Slot, answer: Uint8Array): void {
    if (this.#isClosed) return
    slot.answer = answer
    const slots = this.#slots
    while (slots.length > 0 && slots[0]!.answer !== null) {
      const { answer: next, byteLength } = slots.shift()!
      this.#socket.write(next!)
      this.#port.countInFlight(-byteLength)
    }
    this.resume()
  }

  #refuse(why: string): void {
    if (this.#isClosed) return
    this.#port.options.onProblem(`the connection from ${this.#clientHost} to the controller was closed: ${why}`)
    this.close()
  }
}

function clientIdOf(reader: Reader, { clientIdOffset, clientIdLength }: RequestHeader): string {
  return clientIdLength > 0 ? reader.textAt(clientIdOffset, clientIdLength) : ''
}

/** A whole answer, its length included. */
function answerFrame({ apiKey, apiVersion, correlationId }: Request, writeBody: (writer: Writer) => void): Uint8Array {
  const writer = new Writer()
  const header = new ResponseHeader()
  header.correlationId = correlationId
  writer.writeInt32(0)
  writeResponseHeader(writer, responseHeaderVersion(apiKey, apiVersion), header)
  writeBody(writer)
  writer.patchInt32(0, writer.mark - SIZE_BYTES)
  return writer.written()
}
