// A connection that this shard opens to another broker, and reopens whenever it ends. After its TLS handshake it sends
// ApiVersions and logs in. Then its user's requests go out, and their responses come back in order.
//
// Owner: the shard's loop, through BrokerConnections. Its user hears from it only within a tick.

import { isIP } from 'node:net'
import { LIMITS } from '../../base/config/limits.ts'
import type { LoginSettings } from '../../base/config/security/security-settings.ts'
import { nextBackoffMs } from '../../base/lib/backoff.ts'
import type { Arena } from '../../base/memory/arena.ts'
import { ErrorCode, errorName } from '../../base/model/error-codes.ts'
import { SOFTWARE } from '../../base/model/protocol-values.ts'
import type { ResolveName } from '../../base/native/contract.ts'
import { DecodeError } from '../../base/wire/errors.ts'
import { saslHandshakeApi } from '../../base/wire/generated/17-sasl-handshake.ts'
import {
  apiVersionsApi,
  readApiVersionsResponse,
  writeApiVersionsRequest,
} from '../../base/wire/generated/18-api-versions.ts'
import { saslAuthenticateApi } from '../../base/wire/generated/36-sasl-authenticate.ts'
import { requestHeaderVersion, responseHeaderVersion } from '../../base/wire/generated/apis.ts'
import type { Reader } from '../../base/wire/reader.ts'
import {
  RequestHeader,
  ResponseHeader,
  readResponseHeader,
  writeRequestHeader,
} from '../../base/wire/request-header.ts'
import type { Writer } from '../../base/wire/writer.ts'
import type { ClientApi } from '../../client/apis.ts'
import { AuthenticationError } from '../../client/connection.ts'
import { SaslSession } from '../../client/login.ts'
import type { ApiVersionRange, BrokerLink, LinkUser } from '../shard/inter-broker/broker-links.ts'
import { AddressWatch } from './address-watch.ts'
import type { OutboundTls } from './outbound-tls.ts'
import { NoMemoryError, type Output } from './output.ts'

/** Every broker that can be followed supports this version. */
const API_VERSIONS_VERSION = 3
/** The timeout for a new connection's first response. */
const OPEN_MS_MAX = 5000
/** The reconnect backoff. It doubles each time, until a response arrives. */
const BACKOFF_MS_MIN = 20
const BACKOFF_MS_MAX = 500
const NO_TOKEN = -1
const NO_SOCKET = -1
/** This stands for the API key of an interruption among the requests in flight. */
const INTERRUPTION = -1

/** Owns the sockets, and the memory for what they receive. */
export interface ConnectionHost {
  readonly arena: Arena
  readonly output: Output
  readonly clientId: string
  /** The request timeout. */
  readonly requestTimeoutMs: number
  readonly resolveName: ResolveName
  readonly security: { readonly tls: OutboundTls | null; readonly login: LoginSettings | null }
  nowMs(): number
  /** Returns the socket's number. Throws if no socket is available. */
  connect(address: string, port: number, connection: BrokerConnection): number
  /** Works like `connect`, for a socket that has completed its TLS handshake. */
  adopt(descriptor: number, connection: BrokerConnection): number
  /** Closes the socket and ignores its remaining events. */
  drop(socket: number): void
  forget(connection: BrokerConnection): void
  /**
   * `where` is the broker's address. `isRejected` means that a certificate or a login has failed, which no retry mends.
   */
  onFailed(where: string, why: string, isRejected: boolean): void
  /** Schedules a tick. */
  wake(): void
}

/** `closed` is final. */
type State = 'backoff' | 'opening' | 'ready' | 'closed'

export class BrokerConnection implements BrokerLink {
  readonly #connections: ConnectionHost
  readonly #host: string
  readonly #port: number
  readonly #user: LinkUser
  readonly #requestHeader = new RequestHeader()
  readonly #responseHeader = new ResponseHeader()
  #state: State = 'backoff'
  #socket = NO_SOCKET
  /** When the backoff ends, or the oldest request times out. */
  deadlineMs = 0
  #backoffMs = BACKOFF_MS_MIN
  /** Counts the connections that never became ready, so that a host's addresses are tried one after the other. */
  #failedCount = 0
  /** Null while there is no socket, and for a host that is an IP address. */
  #addressWatch: AddressWatch | null = null
  /** The API key and version of each request in flight, oldest first. */
  readonly #inFlight: number[] = []
  /** Counts the sockets, so that a handshake or a login that ends late finds out that its socket is gone. */
  #attempt = 0
  /** Takes the response to the login's request in flight. */
  #onLoginResponse: ((reader: Reader) => void) | null = null
  /** The end of a login, which the next tick acts on: null, or its error. */
  #loginEnd: { readonly error: Error | null } | null = null
  #isLoggingIn = false
  /** The SASL session of the socket. It is null on a listener without SASL. */
  #session: SaslSession | null = null
  #nextRequest = 0
  #nextResponse = 0
  /** The length of a response that is longer than a block, until it has its memory. */
  #longBytes = 0
  #versions: ReadonlyMap<number, { readonly minVersion: number; readonly maxVersion: number }> = new Map()

  constructor(connections: ConnectionHost, host: string, port: number, user: LinkUser) {
    this.#connections = connections
    this.#host = host
    this.#port = port
    this.#user = user
    this.#requestHeader.clientId = connections.clientId
  }

  get isReady(): boolean {
    return this.#state === 'ready'
  }

  versionOf({ key, minVersion, maxVersion }: ApiVersionRange): number {
    const served = this.#versions.get(key)
    if (served === undefined) return -1
    const version = Math.min(maxVersion, served.maxVersion)
    return version < Math.max(minVersion, served.minVersion) ? -1 : version
  }

  send(apiKey: number, apiVersion: number, writeBody: (writer: Writer) => void): boolean {
    if (!this.#isLoggingIn && this.#session?.isDue()) this.#logIn(this.#session)
    return !this.#isLoggingIn && this.#write(apiKey, apiVersion, writeBody)
  }

  /** Every broker responds to ApiVersions, whoever asks and without touching a disk. */
  interrupt(): boolean {
    if (!this.send(apiVersionsApi.key, API_VERSIONS_VERSION, writeApiVersions)) return false
    this.#inFlight[this.#inFlight.length - 2] = INTERRUPTION
    return true
  }

  #write(apiKey: number, apiVersion: number, writeBody: (writer: Writer) => void): boolean {
    const { output, requestTimeoutMs } = this.#connections
    if (!output.hasRoom) return false
    const firstRow = output.rowCount
    const header = this.#requestHeader
    header.requestApiKey = apiKey
    header.requestApiVersion = apiVersion
    header.correlationId = this.#nextRequest
    try {
      output.begin(this.#socket, apiKey)
      writeRequestHeader(output, requestHeaderVersion(apiKey, apiVersion), header)
      writeBody(output)
      output.finish(NO_TOKEN)
    } catch (error) {
      if (!(error instanceof NoMemoryError)) throw error
      output.abandon(firstRow)
      return false
    }
    this.#nextRequest = (this.#nextRequest + 1) | 0
    if (this.#inFlight.length === 0) this.deadlineMs = this.#connections.nowMs() + requestTimeoutMs
    this.#inFlight.push(apiKey, apiVersion)
    return true
  }

  close(): void {
    if (this.#state === 'closed') return
    this.#dropSocket()
    this.#state = 'closed'
    this.#connections.forget(this)
  }

  /** Called once a tick. Returns false while there is no memory for a response. */
  run(nowMs: number): boolean {
    if (this.#loginEnd !== null) this.#endLogin(this.#loginEnd.error)
    if (nowMs >= this.deadlineMs) {
      if (this.#state === 'backoff') this.#open(nowMs)
      else this.#fail('the request timed out')
    } else if (this.#addressWatch?.hasMoved(nowMs)) this.#fail('its host name resolves to another address now')
    return this.#longBytes === 0 || this.#takeLong()
  }

  /** A response has arrived in the arena. The caller holds its block. */
  onFrame(offset: number, length: number): void {
    const { arena, requestTimeoutMs } = this.#connections
    const apiKey = this.#inFlight[0]
    const apiVersion = this.#inFlight[1]
    if (apiKey === undefined) {
      this.#fail('it sent a response without a request')
      return
    }
    const { reader } = this.#user
    reader.reset(arena.bytes, arena.view, offset, offset + length, LIMITS.requestDecodeBytesMax)
    try {
      const sentKey = apiKey === INTERRUPTION ? apiVersionsApi.key : apiKey
      readResponseHeader(reader, responseHeaderVersion(sentKey, apiVersion!), this.#responseHeader)
      if (this.#responseHeader.correlationId !== this.#nextResponse) {
        this.#fail('it sent a response with the wrong correlation id')
        return
      }
      this.#nextResponse = (this.#nextResponse + 1) | 0
      this.#inFlight.shift()
      this.#inFlight.shift()
      this.deadlineMs =
        this.#inFlight.length === 0 ? Number.POSITIVE_INFINITY : this.#connections.nowMs() + requestTimeoutMs
      if (apiKey === saslHandshakeApi.key || apiKey === saslAuthenticateApi.key) this.#onLoginResponse!(reader)
      else if (this.#state === 'opening') this.#onVersions(reader)
      else if (apiKey !== INTERRUPTION) {
        this.#backoffMs = BACKOFF_MS_MIN
        this.#user.onResponse(reader, arena.blockOf(offset))
      }
    } catch (error) {
      if (!(error instanceof DecodeError)) throw error
      this.#fail(`its response is malformed: ${error.message}`)
    }
  }

  /** A response that is longer than a block has begun to arrive. */
  onLong(length: number): void {
    this.#longBytes = length
    this.#takeLong()
  }

  /** The socket has closed, and its number will be reused. */
  onClosed(why: string): void {
    this.#socket = NO_SOCKET
    // A broker hangs up right after it has rejected a login, possibly before that response is decoded.
    this.#fail(this.#isLoggingIn ? `the login has failed: ${why}` : why)
  }

  #takeLong(): boolean {
    const { arena, output } = this.#connections
    const offset = arena.allocateKept(this.#longBytes)
    if (offset < 0) return false
    this.#longBytes = 0
    output.assign(this.#socket, offset)
    return true
  }

  #open(nowMs: number): void {
    const address = isIP(this.#host) === 0 ? this.#resolve(nowMs) : this.#host
    if (address === null) return
    const { tls } = this.#connections.security
    const attempt = this.#attempt
    this.#state = 'opening'
    // The handshake has a timeout of its own.
    this.deadlineMs = Number.POSITIVE_INFINITY
    this.#withSocket(() => {
      if (tls === null) this.#greet(this.#connections.connect(address, this.#port, this))
      else
        tls.open(
          address,
          this.#port,
          this.#host,
          (...result) => attempt === this.#attempt && this.#onHandshake(...result),
        )
    })
  }

  #onHandshake(descriptor: number, error: string): true {
    if (descriptor >= 0) this.#withSocket(() => this.#greet(this.#connections.adopt(descriptor, this)))
    else
      this.#fail(
        `the TLS handshake has failed: ${error || 'the broker closed the connection'}`,
        /certificate|alert|TLS/.test(error),
      )
    this.#connections.wake()
    return true
  }

  #withSocket(open: () => void): void {
    try {
      open()
    } catch (error) {
      this.#fail((error as Error).message)
    }
  }

  #greet(socket: number): void {
    this.#socket = socket
    const isSent = this.#write(apiVersionsApi.key, API_VERSIONS_VERSION, writeApiVersions)
    if (isSent) this.deadlineMs = this.#connections.nowMs() + OPEN_MS_MAX
    else this.#fail('there is no memory for the ApiVersions request')
  }

  /** Returns the host's address to try now. Without one the connection backs off. */
  #resolve(nowMs: number): string | null {
    const { resolveName } = this.#connections
    const { addresses, error } = resolveName(this.#host)
    if (addresses.length === 0) {
      if (error === null) this.#backOff()
      else this.#fail(`its host name does not resolve: ${error}`)
      return null
    }
    const address = addresses[this.#failedCount % addresses.length]!
    this.#addressWatch = new AddressWatch(resolveName, this.#host, address, nowMs)
    return address
  }

  #onVersions(reader: Reader): void {
    // An error response has a different version than the request, so the error code is read first.
    const error = reader.view.getInt16(reader.take(2))
    if (error !== ErrorCode.None) {
      this.#fail(`ApiVersions failed: ${errorName(error)}`)
      return
    }
    reader.position -= 2
    const { apiKeys } = readApiVersionsResponse(reader, API_VERSIONS_VERSION)
    this.#versions = new Map(apiKeys.map((api) => [api.apiKey, api]))
    const { login } = this.#connections.security
    this.#session = login && new SaslSession(login, `${this.#host}:${this.#port}`)
    if (this.#session === null) this.#becomeReady()
    else this.#logIn(this.#session)
  }

  #becomeReady(): void {
    this.#state = 'ready'
    this.#user.onReady()
  }

  /** Logs in, or re-authenticates behind the requests in flight. The user's next requests wait for that. */
  #logIn(session: SaslSession): void {
    const { wake } = this.#connections
    const attempt = this.#attempt
    const end = (error: Error | null) => {
      if (attempt !== this.#attempt) return
      this.#loginEnd = { error }
      wake()
    }
    this.#isLoggingIn = true
    const request = <Request, Response>(api: ClientApi<Request, Response>, body: Request) =>
      new Promise<Response>((resolve, reject) => {
        const version = this.versionOf(api)
        if (
          attempt !== this.#attempt ||
          version < 0 ||
          !this.#write(api.key, version, (writer) => api.write(writer, version, body))
        ) {
          reject(new Error(`${api.name} cannot be sent`))
          return
        }
        this.#onLoginResponse = (reader) => resolve(api.read(reader, version))
        wake()
      })
    session.logIn(request).then(() => end(null), end)
  }

  #endLogin(error: Error | null): void {
    this.#loginEnd = null
    this.#isLoggingIn = false
    if (error !== null) this.#fail(error.message, error instanceof AuthenticationError)
    else if (this.#state === 'opening') this.#becomeReady()
  }

  #fail(why: string, isRejected = false): void {
    if (this.#state === 'closed') return
    const { isReady } = this
    if (!isReady) this.#failedCount++
    this.#dropSocket()
    this.#backOff()
    this.#connections.onFailed(`${this.#host}:${this.#port}`, why, isRejected)
    this.#connections.wake()
    this.#user.onFailed(why)
    if (isReady) this.#user.onLost()
  }

  #backOff(): void {
    this.#state = 'backoff'
    this.deadlineMs = this.#connections.nowMs() + this.#backoffMs
    this.#backoffMs = nextBackoffMs(this.#backoffMs, BACKOFF_MS_MAX)
  }

  #dropSocket(): void {
    this.#attempt++
    this.#isLoggingIn = false
    this.#loginEnd = null
    this.#session = null
    this.#addressWatch = null
    if (this.#socket !== NO_SOCKET) this.#connections.drop(this.#socket)
    this.#socket = NO_SOCKET
    this.#inFlight.length = 0
    this.#nextResponse = this.#nextRequest
    this.#longBytes = 0
  }
}

function writeApiVersions(writer: Writer): void {
  writeApiVersionsRequest(writer, API_VERSIONS_VERSION, SOFTWARE)
}
