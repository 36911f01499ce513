// One connection to a broker. Responses arrive in the order of their requests.
//
// Nothing is retried. A request that times out closes the connection, because later responses could no longer be
// matched with their requests. A broker's responses are bounded and validated like a client's requests.
import { Socket } from 'node:net'
import type { Duplex } from 'node:stream'
import { realClock } from '../base/lib/real-env.ts'
import { produceApi } from '../base/wire/generated/00-produce.ts'
import type { Reader } from '../base/wire/reader.ts'
import { Frames, requestPieces, responseReader, type WriteBody } from './frames.ts'
import { type ClientSecurity, PLAINTEXT } from './security.ts'
import { startTimeout, Throttle } from './throttle.ts'
import { rejectionOf, startTls } from './tls-socket.ts'

/** The broker can't be reached, or the connection has ended. */
export class ConnectionError extends Error {
  /** The name of the class. */
  override name = 'ConnectionError'
  /** The host refused the connection (ECONNREFUSED): no process listens on the port. */
  readonly isRefused: boolean
  /**
   * @internal The request has waited behind a quota's pause, so the broker was serving. A session may expire meanwhile.
   */
  wasThrottled = false

  /** @internal */
  constructor(message: string, isRefused = false) {
    super(message)
    this.isRefused = isRefused
  }
}

/**
 * The broker has rejected the client's login or certificate, or the client has rejected the broker's. Another attempt
 * would fail too.
 */
export class AuthenticationError extends ConnectionError {
  /** The name of the class. */
  override name = 'AuthenticationError'
}

/** The address of a broker's listener. */
export interface Address {
  /** A name or an IP address. */
  readonly host: string
  /** Its TCP port. */
  readonly port: number
}

/** Resolves to a reader positioned at the body of the response. `writeBody` writes the body of the request. */
export type Send = (apiKey: number, apiVersion: number, writeBody: WriteBody) => Promise<Reader>

/** A TLS alert begins with these bytes. As the length of a frame they would exceed every limit. */
const TLS_ALERT = Buffer.of(0x15, 0x03)
const EXPECTS_TLS = 'TLS (security.protocol SSL or SASL_SSL)'

interface InFlight {
  readonly apiKey: number
  readonly apiVersion: number
  readonly correlationId: number
  readonly sentMs: number
  readonly cancelTimeout: () => void
  readonly resolve: (response: Reader) => void
  readonly reject: (error: Error) => void
}

/** Load balancers and NAT gateways forget a silent connection after one minute at the earliest. */
const KEEP_ALIVE_MS = 30_000
const READ_BYTES = 256 << 10
/** All plaintext sockets of a thread read into this, because Node would allocate for every 64 KiB. */
let readBuffer: Buffer | undefined

/** Makes a socket for `Connection.over`, which is not connecting yet. */
export function newSocket(signal: AbortSignal | undefined, { tls } = PLAINTEXT): Socket {
  readBuffer ??= Buffer.allocUnsafeSlow(READ_BYTES)
  const onread = {
    buffer: readBuffer,
    callback: (length: number) => socket.emit('data', readBuffer!.subarray(0, length)),
  }
  const socket: Socket = new Socket({ ...(signal && { signal }), ...(tls === null && { onread }) })
  return socket
}

export class Connection {
  /** Resolves when the connection has ended, for whatever reason. */
  readonly ended: Promise<void>
  readonly throttle = new Throttle()
  readonly #socket: Duplex
  readonly #clientId: string
  readonly #timeoutMs: number
  readonly #security: ClientSecurity
  readonly #inFlight: InFlight[] = []
  /** The requests that wait for the end of `exclusively`. It is null at other times. */
  #held: { readonly request: InFlight; readonly frame: Uint8Array[] }[] | null = null
  readonly #responses = new Frames()
  #responseCount = 0
  #correlationId = 0
  #failure: Error | null = null

  static async open(
    address: Address,
    clientId: string,
    timeoutMs: number,
    signal?: AbortSignal,
    security?: ClientSecurity,
  ): Promise<Connection> {
    const { host, port } = address
    const socket = newSocket(signal, security).setNoDelay().connect({ host, port })
    return Connection.over(socket, address, clientId, timeoutMs, security)
  }

  /** `socket` is connecting to the address. The timeout includes the TLS handshake. */
  static over(
    socket: Socket,
    { host, port }: Address,
    clientId: string,
    timeoutMs: number,
    security = PLAINTEXT,
  ): Promise<Connection> {
    return new Promise((resolve, reject) => {
      const failed = `cannot connect to ${host}:${port}`
      let stream = socket
      const fail = (error: ConnectionError) => {
        cancelTimeout()
        stream.destroy()
        reject(error)
      }
      const giveUp = () => {
        const step = stream === socket ? 'response' : 'TLS handshake'
        fail(new ConnectionError(`${failed}: no ${step} in ${timeoutMs} ms`))
      }
      const cancelTimeout = startTimeout(timeoutMs, () => undefined, giveUp)
      const onError = (error: Error) => {
        if (stream !== socket) return fail(handshakeFailure(failed, error))
        fail(new ConnectionError(`${failed}: ${reasonOf(error)}`, isConnectionRefused(error)))
      }
      const onReady = () => {
        cancelTimeout()
        stream.off('error', onError)
        resolve(new Connection(stream, clientId, timeoutMs, security))
      }
      socket.on('error', onError).once('connect', () => {
        socket.setKeepAlive(true, KEEP_ALIVE_MS)
        if (security.tls === null) return onReady()
        try {
          stream = startTls(socket, host, security.tls).on('error', onError).once('secureConnect', onReady)
        } catch (error) {
          fail(new AuthenticationError(`${failed}: the TLS settings cannot be used: ${(error as Error).message}`))
        }
      })
    })
  }

  /** The socket is connected. */
  constructor(socket: Duplex, clientId: string, timeoutMs: number, security = PLAINTEXT) {
    this.#socket = socket
    this.#clientId = clientId
    this.#timeoutMs = timeoutMs
    this.#security = security
    this.ended = new Promise((resolve) => socket.once('close', () => resolve()))
    socket.on('data', (bytes) => this.#onData(bytes))
    socket.on('error', (error) => this.#onError(error))
    socket.on('close', () => this.#end(new ConnectionError(`the broker closed the connection${this.#likelyCause()}`)))
  }

  /** @internal Calls `listener` when the other end closes the connection in order, which a reset does not. */
  onHangUp(listener: () => void): void {
    this.#socket.once('end', listener)
  }

  readonly request: Send = (apiKey, apiVersion, writeBody) => this.#send(apiKey, apiVersion, writeBody, true)

  /**
   * Until `steps` settles, only its own requests are sent. The others are held, and follow in their order. If `steps`
   * rejects, the connection ends with that error.
   */
  async exclusively(steps: (send: Send) => Promise<void>): Promise<void> {
    this.#held = []
    try {
      await steps((apiKey, apiVersion, writeBody) => this.#send(apiKey, apiVersion, writeBody, false))
    } catch (error) {
      this.#end(error as Error)
    }
    for (const { request, frame } of this.#held) this.#write(request, frame)
    this.#held = null
  }

  close(): void {
    this.#end(new ConnectionError('the connection was closed'))
  }

  #send(apiKey: number, apiVersion: number, writeBody: WriteBody, mayHold: boolean): Promise<Reader> {
    const correlationId = this.#correlationId++ | 0
    return new Promise((resolve, reject) => {
      if (this.#failure !== null) return reject(this.#failure)
      const frame = requestPieces(apiKey, apiVersion, correlationId, this.#clientId, writeBody)
      const giveUp = () => this.#end(new ConnectionError(`the broker did not respond in ${this.#timeoutMs} ms`))
      const cancelTimeout = startTimeout(this.#timeoutMs, () => this.throttle, giveUp)
      const request = { apiKey, apiVersion, correlationId, sentMs: realClock.nowMs(), cancelTimeout, resolve, reject }
      if (mayHold && this.#held !== null) this.#held.push({ request, frame })
      else this.#write(request, frame)
    })
  }

  #write(request: InFlight, frame: readonly Uint8Array[]): void {
    this.#inFlight.push(request)
    this.#socket.cork()
    for (const piece of frame) this.#socket.write(piece)
    this.#socket.uncork()
  }

  /**
   * In TLS 1.3 the client's handshake is over before the broker has judged its certificate, so a rejection arrives
   * here.
   */
  #onError(error: NodeJS.ErrnoException): void {
    const rejection = rejectionOf(error)
    const cause = error.code === 'ECONNRESET' || error.code === 'EPIPE' ? this.#likelyCause() : ''
    if (rejection !== null) this.#end(new AuthenticationError(rejection))
    else this.#end(new ConnectionError(`the connection broke: ${reasonOf(error)}${cause}`))
  }

  /**
   * A listener closes without a word when a client lacks TLS or a login. Only the moment tells which: ApiVersions needs
   * no login.
   */
  #likelyCause(): string {
    const { tls, login } = this.#security
    // A broker whose lease has ended hangs up on producers, so that they look for another leader.
    if (this.#inFlight[0]?.apiKey === produceApi.key) return '; it may have stopped, or have lost its controllers'
    if (this.#inFlight.length === 0 || this.#responseCount > 1) return ''
    if (this.#responseCount === 0) {
      return tls === null
        ? `; the listener may require ${EXPECTS_TLS}, or have reached a connection limit`
        : "; the listener may not accept the client's certificate"
    }
    const protocol = tls === null ? 'SASL_PLAINTEXT' : 'SASL_SSL'
    return login === null ? `; the listener may require a SASL login (security.protocol ${protocol})` : ''
  }

  #onData(bytes: Buffer): void {
    this.throttle.onBytes()
    const isAlert = this.#responseCount === 0 && TLS_ALERT.equals(bytes.subarray(0, TLS_ALERT.length))
    try {
      const onFrame = (frame: Buffer) => this.#onFrame(frame)
      if (bytes.buffer === readBuffer?.buffer) this.#responses.takeLent(bytes, onFrame)
      else this.#responses.take(bytes, onFrame)
    } catch (error) {
      if (isAlert) this.#end(new AuthenticationError(`the listener requires ${EXPECTS_TLS}`))
      else this.#end(new ConnectionError(`the broker's response cannot be read: ${reasonOf(error)}`))
    }
  }

  #onFrame(frame: Buffer): void {
    const inFlight = this.#inFlight[0]
    if (inFlight === undefined) throw new Error('no request is in flight')
    const reader = responseReader(frame, inFlight.apiKey, inFlight.apiVersion, inFlight.correlationId)
    this.#inFlight.shift()
    this.#responseCount++
    inFlight.cancelTimeout()
    inFlight.resolve(reader)
  }

  #end(failure: Error): void {
    const [oldest] = this.#inFlight
    if (failure instanceof ConnectionError && oldest !== undefined)
      failure.wasThrottled = oldest.sentMs < this.throttle.untilMs
    this.#failure ??= failure
    this.#socket.destroy()
    const held = this.#held?.splice(0).map(({ request }) => request) ?? []
    for (const { cancelTimeout, reject } of [...this.#inFlight.splice(0), ...held]) {
      cancelTimeout()
      reject(this.#failure)
    }
  }
}

function handshakeFailure(failed: string, error: NodeJS.ErrnoException): ConnectionError {
  const rejection = rejectionOf(error)
  if (rejection !== null) return new AuthenticationError(`${failed}: ${rejection}`)
  const cause =
    error.name === 'AbortError' ? '' : '; the listener may have no TLS (security.protocol PLAINTEXT or SASL_PLAINTEXT)'
  return new ConnectionError(`${failed}: the TLS handshake failed: ${reasonOf(error)}${cause}`)
}

/** A name may resolve to several addresses. Then all were tried, and each must have refused the connection. */
function isConnectionRefused(error: unknown): boolean {
  const { errors = [error] } = error as Partial<AggregateError>
  return errors.every(({ code }: NodeJS.ErrnoException) => code === 'ECONNREFUSED')
}

function reasonOf(error: unknown): string {
  const { code, message } = error as NodeJS.ErrnoException
  return isConnectionRefused(error) ? 'connection refused' : (code ?? message)
}
