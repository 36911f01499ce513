// One connection to the controller listener. Its requests are handled concurrently, and the responses leave in request
// order. Only the steps of a SASL login hold the requests behind them back.
//
// The client is untrusted: its frames must be short until it has logged in and sent a valid request, every request has
// a size limit, and the socket is not read while the client leaves its responses unread. Owner: the control thread.

import type { Socket } from 'node:net'
import { LIMITS } from '../../../base/config/limits.ts'
import { ErrorCode } from '../../../base/model/error-codes.ts'
import { FRAME_SIZE_BYTES } from '../../../base/model/protocol-values.ts'
import type { Login } from '../../../base/sasl/server/login.ts'
import { responseHeaderVersion } from '../../../base/wire/generated/apis.ts'
import { Reader } from '../../../base/wire/reader.ts'
import {
  RequestHeader,
  ResponseHeader,
  readRequestHeader,
  writeResponseHeader,
} from '../../../base/wire/request-header.ts'
import { Writer } from '../../../base/wire/writer.ts'
import { Frames } from '../../../client/frames.ts'
import { NodeStopsError } from '../../../cluster/raft/node-stops.ts'
import type { Session } from '../../../cluster/security/session.ts'
import { type ControllerServices, dispatch, isLoginStep, isNode, type WriteBody } from './controller-dispatch.ts'

/** The limit on one connection's requests in flight. */
const REQUESTS_MAX = 32
/** The limit on response bytes that the client has not read yet. */
const UNSENT_BYTES_MAX = 16 << 20

/** Hears when a node connects and disconnects. The client id is that of its first request. */
export interface ClientWatch {
  opened(clientId: string): void
  /** `hasHungUp` says that the node has closed the connection in order. */
  closed(clientId: string, hasHungUp: boolean): void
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
  /** The client has logged in, where it must, and has sent a valid request. */
  onTrusted(connection: ControllerConnection): void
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
  /** The frames that wait for a step of the login. It is null while no step is in flight. */
  #heldFrames: Buffer[] | null = null
  /** It is null until the client has shown to be a node. */
  #clientId: string | null = null
  #isTrusted = false
  #isClosed = false

  constructor(port: Port, socket: Socket, session: Session) {
    this.#port = port
    this.#socket = socket
    this.#session = session
    socket.setTimeout(port.options.idleMsMax, () => this.#idle())
    socket.on('data', (bytes: Buffer) => this.#onData(bytes))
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
    if (this.#clientId !== null) this.#port.options.clients?.closed(this.#clientId, this.#socket.readableEnded)
  }

  /** The requests in flight still get their responses, because one of them may be the logout itself. */
  closeIfEnded(hasEnded: (session: Session) => boolean): void {
    if (hasEnded(this.#session) && this.#slots.length === 0) this.close()
  }

  /** Resumes reading if there is room for more requests. */
  resume(): void {
    const isSlow = this.#socket.writableLength > UNSENT_BYTES_MAX
    if (this.#isClosed || isSlow || this.#heldFrames !== null || this.#slots.length >= REQUESTS_MAX) return
    if (this.#port.hasRoom(this)) this.#socket.resume()
  }

  #idle(): void {
    if (this.#slots.length === 0) this.close()
  }

  #onData(bytes: Buffer): void {
    this.#guarded(() => this.#frames.take(bytes, (frame) => this.#onFrame(frame)))
    this.#socket.pause()
    this.resume()
  }

  #onFrame(frame: Buffer): void {
    if (this.#isClosed) return
    const { login, isEnded } = this.#session
    if (isEnded) this.closeIfEnded(() => true)
    else if (this.#heldFrames !== null) this.#heldFrames.push(frame)
    else if (login?.expectsRawToken) this.#serve(frame, rawResponse(login, frame), true)
    else this.#onRequest(frame)
  }

  #onRequest(frame: Buffer): void {
    const reader = new Reader()
    const view = new DataView(frame.buffer, frame.byteOffset, frame.length)
    reader.reset(
      frame,
      view,
      0,
      frame.length,
      this.#isTrusted ? LIMITS.requestDecodeBytesMax : LIMITS.firstRequestDecodeBytesMax,
    )
    const header = new RequestHeader()
    readRequestHeader(reader, header)
    const { options } = this.#port
    const { login } = this.#session
    const caller = options.gate.authenticate(this.#session, options.apis, reader, header)
    // The audit log has the reason why a login has failed.
    if (caller === null && login?.hasFailed) {
      this.close()
      return
    }
    if (caller === null)
      throw new Error(`API ${header.requestApiKey} is not served here in version ${header.requestApiVersion}`)
    if (login === null || login.isComplete) {
      this.#trust()
      if (this.#clientId === null && isNode(options, caller)) {
        this.#clientId = caller.clientId
        options.clients?.opened(caller.clientId)
      }
    }
    const response = dispatch(options, caller, header, reader, login).then((writeBody) =>
      responseFrame(header, writeBody),
    )
    this.#serve(frame, response, login !== null && isLoginStep(header.requestApiKey))
  }

  #serve(frame: Buffer, response: Promise<Uint8Array>, isOfLogin: boolean): void {
    const slot: Slot = { response: null, byteLength: Math.max(frame.length, LIMITS.requestBytesMin) }
    this.#slots.push(slot)
    this.#port.countInFlight(slot.byteLength)
    if (isOfLogin) this.#heldFrames = []
    response.then(
      (bytes) => {
        this.#onResponse(slot, bytes)
        if (isOfLogin) this.#afterLoginStep()
        this.resume()
      },
      (error: Error) => (error instanceof NodeStopsError ? this.close() : this.#reject(error.message)),
    )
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
    if (this.#session.isEnded && slots.length === 0) this.#socket.destroySoon()
  }

  #afterLoginStep(): void {
    const login = this.#session.login!
    if (this.#isClosed) return
    if (login.hasFailed) {
      this.#socket.destroySoon()
      return
    }
    if (login.isComplete) this.#trust()
    const held = this.#heldFrames!
    this.#heldFrames = null
    this.#guarded(() => {
      for (const frame of held) this.#onFrame(frame)
    })
  }

  #trust(): void {
    if (this.#isTrusted) return
    this.#isTrusted = true
    this.#frames.bytesMax = this.#port.options.requestBytesMax
    this.#port.onTrusted(this)
  }

  #guarded(work: () => void): void {
    try {
      work()
    } catch (error) {
      this.#reject((error as Error).message)
    }
  }

  #reject(why: string): void {
    if (this.#isClosed) return
    this.#port.options.onProblem(`the connection from ${this.#session.clientHost} to the controller was closed: ${why}`)
    this.close()
  }
}

/** A failed login gets no bytes, because a token without a header cannot carry an error. */
async function rawResponse(login: Login, token: Buffer): Promise<Uint8Array> {
  const { errorCode, authBytes } = await login.authenticate(token)
  const writer = new Writer()
  if (errorCode === ErrorCode.None) writer.writeBytes(authBytes, false)
  return writer.written()
}

/** A whole response, including its size field. */
export function responseFrame(
  { requestApiKey: apiKey, requestApiVersion: apiVersion, correlationId }: RequestHeader,
  writeBody: WriteBody,
): Uint8Array {
  const writer = new Writer()
  const header = new ResponseHeader()
  header.correlationId = correlationId
  writer.writeInt32(0)
  writeResponseHeader(writer, responseHeaderVersion(apiKey, apiVersion), header)
  writeBody(writer)
  writer.patchInt32(0, writer.mark - FRAME_SIZE_BYTES)
  return writer.written()
}
