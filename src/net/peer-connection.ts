// A connection to another broker, which this shard opens, and opens anew whenever it ends. First it asks which versions the other side
// speaks. Then its user's requests go out, and their answers come in, in order.
//
// Owner: the shard's loop, by way of PeerConnections. All of it happens within a tick.
import { isIP } from 'node:net'
import { LIMITS } from '../config/limits.ts'
import type { Arena } from '../memory/arena.ts'
import { ErrorCode, errorName } from '../model/error-codes.ts'
import type { ResolveName } from '../native/contract.ts'
import type { BrokerLink, LinkUser, SpokenApi } from '../shard/inter-broker/broker-links.ts'
import { DecodeError } from '../wire/errors.ts'
import { apiVersionsApi, readApiVersionsResponse, writeApiVersionsRequest } from '../wire/generated/18-api-versions.ts'
import { requestHeaderVersion, responseHeaderVersion } from '../wire/generated/apis.ts'
import type { Reader } from '../wire/reader.ts'
import { RequestHeader, ResponseHeader, readResponseHeader, writeRequestHeader } from '../wire/request-header.ts'
import type { Writer } from '../wire/writer.ts'
import { MoveWatch } from './move-watch.ts'
import { NoMemoryError, type Output } from './output.ts'

/** Every broker that can be followed speaks it. */
const API_VERSIONS_VERSION = 3
const SOFTWARE = { clientSoftwareName: 'millrace', clientSoftwareVersion: '1' }
/** What a new connection has for its first answer. */
const OPEN_MS_MAX = 5000
/** The pause before a connection is opened anew. It doubles each time, until an answer comes. */
const PAUSE_MS_MIN = 20
const PAUSE_MS_MAX = 500
const NO_TOKEN = -1
const NO_SOCKET = -1

/** Has the sockets, and the memory for what comes by them. */
export interface PeerHost {
  readonly arena: Arena
  readonly output: Output
  readonly clientId: string
  /** How long an answer may take. */
  readonly answerMsMax: number
  readonly resolveName: ResolveName
  nowMs(): number
  /** Returns the socket's number. Throws if there is none to be had. */
  connect(address: string, port: number, connection: PeerConnection): number
  /** Nothing more of the socket is of interest. */
  drop(socket: number): void
  forget(connection: PeerConnection): void
  /** `where`: the broker's address. */
  onFailed(where: string, why: string): void
  /** Has a tick run soon. */
  wake(): void
}

/** `closed`: for good. */
type State = 'resting' | 'opening' | 'ready' | 'closed'

export class PeerConnection implements BrokerLink {
  readonly #peers: PeerHost
  readonly #host: string
  readonly #port: number
  readonly #user: LinkUser
  readonly #requestHeader = new RequestHeader()
  readonly #responseHeader = new ResponseHeader()
  #state: State = 'resting'
  #socket = NO_SOCKET
  /** When a pause ends, or an answer is too late. */
  deadlineMs = 0
  #pauseMs = PAUSE_MS_MIN
  /** Counts the connections that never became ready, so that a host's addresses are tried one after the other. */
  #failedCount = 0
  /** Null while there is no socket, and for a host that is given by its address. */
  #moveWatch: MoveWatch | null = null
  /** API key and version of each request that has no answer, oldest first. */
  readonly #asked: number[] = []
  #nextRequest = 0
  #nextAnswer = 0
  /** The length of an answer that no block can hold, until there is room for it. */
  #longBytes = 0
  #versions: ReadonlyMap<number, { readonly minVersion: number; readonly maxVersion: number }> = new Map()

  constructor(peers: PeerHost, host: string, port: number, user: LinkUser) {
    this.#peers = peers
    this.#host = host
    this.#port = port
    this.#user = user
    this.#requestHeader.clientId = peers.clientId
  }

  get isReady(): boolean {
    return this.#state === 'ready'
  }

  versionOf({ key, minVersion, maxVersion }: SpokenApi): number {
    const served = this.#versions.get(key)
    if (served === undefined) return -1
    const version = Math.min(maxVersion, served.maxVersion)
    return version < Math.max(minVersion, served.minVersion) ? -1 : version
  }

  send(apiKey: number, apiVersion: number, writeBody: (writer: Writer) => void): boolean {
    const { output, answerMsMax } = this.#peers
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
    if (this.#asked.length === 0) this.deadlineMs = this.#peers.nowMs() + answerMsMax
    this.#asked.push(apiKey, apiVersion)
    return true
  }

  close(): void {
    if (this.#state === 'closed') return
    this.#letGo()
    this.#state = 'closed'
    this.#peers.forget(this)
  }

  /** Once a tick. False while there is no memory for an answer. */
  run(nowMs: number): boolean {
    if (nowMs >= this.deadlineMs) {
      if (this.#state === 'resting') this.#open(nowMs)
      else this.#fail('it does not answer in time')
    } else if (this.#moveWatch?.hasMoved(nowMs)) this.#fail('its name has another address now')
    return this.#longBytes === 0 || this.#takeLong()
  }

  /** An answer came, and lies in the arena. Its block is held by the caller. */
  onFrame(offset: number, length: number): void {
    const { arena, answerMsMax } = this.#peers
    const apiKey = this.#asked[0]
    const apiVersion = this.#asked[1]
    if (apiKey === undefined) {
      this.#fail('it sent an answer that nobody asked for')
      return
    }
    const { reader } = this.#user
    reader.reset(arena.bytes, arena.view, offset, offset + length, LIMITS.requestDecodeBytesMax)
    try {
      readResponseHeader(reader, responseHeaderVersion(apiKey, apiVersion!), this.#responseHeader)
      if (this.#responseHeader.correlationId !== this.#nextAnswer) {
        this.#fail('it sent the answer to another request')
        return
      }
      this.#nextAnswer = (this.#nextAnswer + 1) | 0
      this.#asked.shift()
      this.#asked.shift()
      this.deadlineMs = this.#asked.length === 0 ? Number.POSITIVE_INFINITY : this.#peers.nowMs() + answerMsMax
      if (this.#state === 'opening') this.#onVersions(reader)
      else {
        this.#pauseMs = PAUSE_MS_MIN
        this.#user.onAnswer(reader, arena.blockOf(offset))
      }
    } catch (error) {
      if (!(error instanceof DecodeError)) throw error
      this.#fail(`its answer cannot be read: ${error.message}`)
    }
  }

  /** An answer of so many bytes has begun, for which no block is long enough. */
  onLong(length: number): void {
    this.#longBytes = length
    this.#takeLong()
  }

  /** The socket has closed, and its number is another's soon. */
  onClosed(why: string): void {
    this.#socket = NO_SOCKET
    this.#fail(why)
  }

  #takeLong(): boolean {
    const { arena, output } = this.#peers
    const offset = arena.allocateKept(this.#longBytes)
    if (offset < 0) return false
    this.#longBytes = 0
    output.assign(this.#socket, offset)
    return true
  }

  #open(nowMs: number): void {
    const address = isIP(this.#host) === 0 ? this.#resolve(nowMs) : this.#host
    if (address === null) return
    try {
      this.#socket = this.#peers.connect(address, this.#port, this)
    } catch (error) {
      this.#fail((error as Error).message)
      return
    }
    this.#state = 'opening'
    const isAsked = this.send(apiVersionsApi.key, API_VERSIONS_VERSION, (writer) =>
      writeApiVersionsRequest(writer, API_VERSIONS_VERSION, SOFTWARE),
    )
    if (isAsked) this.deadlineMs = this.#peers.nowMs() + OPEN_MS_MAX
    else this.#fail('there is no memory to ask it')
  }

  /** Returns the host's address to try now. Without one the connection backs off. */
  #resolve(nowMs: number): string | null {
    const { resolveName } = this.#peers
    const { addresses, error } = resolveName(this.#host)
    if (addresses.length === 0) {
      if (error === null) this.#backOff()
      else this.#fail(`its name does not resolve: ${error}`)
      return null
    }
    const address = addresses[this.#failedCount % addresses.length]!
    this.#moveWatch = new MoveWatch(resolveName, this.#host, address, nowMs)
    return address
  }

  #onVersions(reader: Reader): void {
    // A refusal is in another version than the one that was asked for.
    const error = reader.view.getInt16(reader.take(2))
    if (error !== ErrorCode.None) {
      this.#fail(`it does not say which versions it speaks: ${errorName(error)}`)
      return
    }
    reader.position -= 2
    const { apiKeys } = readApiVersionsResponse(reader, API_VERSIONS_VERSION)
    this.#versions = new Map(apiKeys.map((api) => [api.apiKey, api]))
    this.#state = 'ready'
    this.#user.onReady()
  }

  #fail(why: string): void {
    if (this.#state === 'closed') return
    const { isReady } = this
    if (!isReady) this.#failedCount++
    this.#letGo()
    this.#backOff()
    this.#peers.onFailed(`${this.#host}:${this.#port}`, why)
    this.#peers.wake()
    if (isReady) this.#user.onLost()
  }

  #backOff(): void {
    this.#state = 'resting'
    this.deadlineMs = this.#peers.nowMs() + this.#pauseMs
    this.#pauseMs = Math.min(this.#pauseMs * 2, PAUSE_MS_MAX)
  }

  #letGo(): void {
    this.#moveWatch = null
    if (this.#socket !== NO_SOCKET) this.#peers.drop(this.#socket)
    this.#socket = NO_SOCKET
    this.#asked.length = 0
    this.#nextAnswer = this.#nextRequest
    this.#longBytes = 0
  }
}
