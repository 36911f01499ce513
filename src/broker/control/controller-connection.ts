// One connection to the controller listener. Its requests are handled concurrently, and the responses leave in request order.
//
// The client is untrusted: its first request must be short, every request has a size limit, and the socket is not read while the client
// leaves its responses unread. Owner: the control thread.
import type { Socket } from 'node:net'
import { Frames } from '../../client/frames.ts'
import { LIMITS } from '../../config/limits.ts'
import { Session } from '../../security/session.ts'
import { responseHeaderVersion } from '../../wire/generated/apis.ts'
import { Reader } from '../../wire/reader.ts'
import { RequestHeader, ResponseHeader, readRequestHeader, writeResponseHeader } from '../../wire/request-header.ts'
import { Writer } from '../../wire/writer.ts'
import { type ControllerServices, dispatch, type WriteBody } from './controller-dispatch.ts'

const SIZE_BYTES = 4
/** The limit on one connection's requests in flight. */
const REQUESTS_MAX = 32
/** The limit on response bytes that the client has not read yet. */
const UNSENT_BYTES_MAX = 16 << 20

/** Hears when a client connects and disconnects. The client id is that of the connection's first request. */
export interface ClientWatch {
  opened(clientId: string): void
  closed(clientId: string): void
}

export interface ControllerConnectionOptions extends ControllerServices {
  readonly clients?: ClientWatch
  /** Receives a line for the node's log. It may be called often. */
  onProblem(what: string): void
  readonly requestBytesMax: number
  /** A connection that is idle for this long is closed. */
  readonly idleMsMax: number
}

/** The listener (controller-port.ts), as a connection uses it. */
interface Port {
  readonly options: ControllerConnectionOptions
  countInFlight(bytes: number): void
  hasRoom(connection: ControllerConnection): boolean
  forget(connection: ControllerConnection): void
}

/** A request's place in the order of responses. `response` is null until it is ready. */
interface Slot {
  response: Uint8Array | null
  readonly byteLength: number
}

export class ControllerConnection {
  readonly #port: Port
  readonly #socket: Socket
  readonly #frames = new Frames(LIMITS.firstFrameBytesMax)
  readonly #slots: Slot[] = []
  readonly #session: Session
  /** Null before the first request. */
  #clientId: string | null = null
  #isClosed = false

  constructor(port: Port, socket: Socket) {
    this.#port = port
    this.#socket = socket
    this.#session = new Session(port.options.cluster.listenerName, socket.remoteAddress ?? '')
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

  /** Resumes reading if there is room for more requests. */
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
      this.#reject((error as Error).message)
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
    const { options } = this.#port
    const caller = options.gate.authenticate(this.#session, options.apis, reader, header)
    if (caller === null)
      throw new Error(`API ${header.requestApiKey} is not served here in version ${header.requestApiVersion}`)
    if (this.#clientId === null) {
      this.#clientId = caller.clientId
      options.clients?.opened(caller.clientId)
    }
    const slot: Slot = { response: null, byteLength: Math.max(frame.length, LIMITS.requestBytesMin) }
    this.#slots.push(slot)
    this.#port.countInFlight(slot.byteLength)
    dispatch(options, caller, header, reader)
      .then((writeBody) => responseFrame(header, writeBody))
      .then(
        (response) => this.#onResponse(slot, response),
        (error: Error) => this.#reject(error.message),
      )
    // The client speaks the protocol, so the limit on first requests is lifted.
    this.#frames.bytesMax = options.requestBytesMax
  }

  #onResponse(slot: Slot, response: Uint8Array): void {
    if (this.#isClosed) return
    slot.response = response
    const slots = this.#slots
    while (slots.length > 0 && slots[0]!.response !== null) {
      const { response: next, byteLength } = slots.shift()!
      this.#socket.write(next!)
      this.#port.countInFlight(-byteLength)
    }
    this.resume()
  }

  #reject(why: string): void {
    if (this.#isClosed) return
    this.#port.options.onProblem(`the connection from ${this.#session.clientHost} to the controller was closed: ${why}`)
    this.close()
  }
}

/** A whole response, including its size field. */
function responseFrame(
  { requestApiKey: apiKey, requestApiVersion: apiVersion, correlationId }: RequestHeader,
  writeBody: WriteBody,
): Uint8Array {
  const writer = new Writer()
  const header = new ResponseHeader()
  header.correlationId = correlationId
  writer.writeInt32(0)
  writeResponseHeader(writer, responseHeaderVersion(apiKey, apiVersion), header)
  writeBody(writer)
  writer.patchInt32(0, writer.mark - SIZE_BYTES)
  return writer.written()
}
