// Turns a frame into a call: reads the header, passes the gate (server/api/gate.ts), decodes the body and starts the
// call.
//
// Owner: the shard's loop. Produce and Fetch are decoded into pooled calls. Every other request becomes an object and
// is handled by a promise, on this shard or, as bytes, on the control thread. A malformed request closes the
// connection.

import { LIMITS } from '../../base/config/limits.ts'
import { Operation } from '../../base/model/acl.ts'
import type { Caller } from '../../base/model/caller.ts'
import { ErrorCode } from '../../base/model/error-codes.ts'
import { FRAME_SIZE_BYTES } from '../../base/model/protocol-values.ts'
import { COUNTER } from '../../base/observe/counters.ts'
import type { LimitedLog } from '../../base/observe/limited-log.ts'
import { DecodeError } from '../../base/wire/errors.ts'
import { produceApi, readProduceRequest } from '../../base/wire/generated/00-produce.ts'
import { fetchApi, readFetchRequest } from '../../base/wire/generated/01-fetch.ts'
import { saslHandshakeApi } from '../../base/wire/generated/17-sasl-handshake.ts'
import { saslAuthenticateApi } from '../../base/wire/generated/36-sasl-authenticate.ts'
import { readShareFetchRequest, ShareFetchRequest, shareFetchApi } from '../../base/wire/generated/78-share-fetch.ts'
import {
  readShareAcknowledgeRequest,
  ShareAcknowledgeRequest,
  shareAcknowledgeApi,
} from '../../base/wire/generated/79-share-acknowledge.ts'
import { Reader } from '../../base/wire/reader.ts'
import { RequestHeader, readRequestHeader, shownClientId } from '../../base/wire/request-header.ts'
import type { Writer } from '../../base/wire/writer.ts'
import type { Quotas } from '../../cluster/quota/quotas.ts'
import { ProduceCall, ProduceMessages } from '../api/00-produce.ts'
import { FetchCall } from '../api/01-fetch.ts'
import type { Call } from '../api/call.ts'
import { CallPool } from '../api/call-pool.ts'
import { ColdCall } from '../api/cold-call.ts'
import type { Gate } from '../api/gate.ts'
import { interruptedLoginResponse } from '../api/interrupted-login.ts'
import { isClusterAllowed, silently } from '../api/permissions.ts'
import { ShareFetchCall } from '../api/share/78-share-fetch.ts'
import { ShareAcknowledgeCall } from '../api/share/79-share-acknowledge.ts'
import type { ShareCall } from '../api/share/share-call.ts'
import { brokerApis } from '../api/table.ts'
import type { Shard } from '../shard/shard.ts'
import type { Connection } from './connection.ts'
import { Introductions } from './introductions.ts'

/** Serves the requests other than Produce and Fetch. */
export interface ColdRequests {
  /**
   * Decodes and handles the request body that `reader` is at. The reader is reused as soon as this returns. Throws a
   * DecodeError; the promise may reject with a MalformedRequestError.
   */
  handle(request: ColdRequest, reader: Reader): Promise<WriteBody>
}

export interface ColdRequest {
  apiKey: number
  apiVersion: number
  caller: Caller
  connection: Connection
  call: ColdCall
}

export type WriteBody = (writer: Writer) => void

/**
 * A test holds back the response, or responds in place of the broker. `respond` returns null if the request expects no
 * response.
 */
export type RequestFault =
  { readonly delay: Promise<unknown> } | { respond(reader: Reader, apiVersion: number): WriteBody | null }

export interface RequestFaults {
  take(apiKey: number, caller: Caller): RequestFault | null
}

export interface RequestsOptions {
  faults?: RequestFaults | undefined
  shard: Shard
  cold: ColdRequests
  gate: Gate
  log: LimitedLog
}

const KEPT_CALLS = { callsMax: LIMITS.callsKeptMax, bytesMax: LIMITS.callBytesKeptMax }
/** The limit on a client id in a log line. */
const SHOWN_CHARACTERS_MAX = 100

/**
 * Brokers send these too: OffsetForLeaderEpoch, AddPartitionsToTxn and WriteTxnMarkers. By key, the first such version.
 */
const OF_BROKERS: ReadonlyMap<number, number> = new Map([
  [23, 0],
  [24, 4],
  [27, 0],
])

/** The control thread could not decode the request. */
export class MalformedRequestError extends Error {
  override name = 'MalformedRequestError'
}

export class Requests {
  readonly #shard: Shard
  readonly #cold: ColdRequests
  readonly #log: LimitedLog
  readonly #introductions: Introductions
  readonly #gate: Gate
  readonly #faults: RequestFaults | undefined
  readonly #reader: Reader
  readonly #header = new RequestHeader()
  readonly #produces: CallPool<ProduceCall>
  readonly #fetches: CallPool<FetchCall>
  readonly #shareFetch = new ShareFetchRequest()
  readonly #shareAcknowledge = new ShareAcknowledgeRequest()
  /** The frame size and the decode budget of the current request. */
  #frameBytes = 0
  #budgetBytes = 0
  /** The caller whose quotas apply to the request that has just begun; null if none do. */
  charged: Caller | null = null
  /** These see each Produce and Fetch before it starts. */
  readonly watchers = new Set<(connection: Connection, call: Call) => void>()

  constructor({ shard, cold, gate, log, faults }: RequestsOptions) {
    this.#faults = faults
    this.#shard = shard
    this.#cold = cold
    this.#gate = gate
    this.#log = log
    this.#introductions = new Introductions(log)
    const messages = new ProduceMessages()
    this.#produces = new CallPool(() => new ProduceCall(this.#produces, gate, messages), KEPT_CALLS)
    this.#fetches = new CallPool(() => new FetchCall(this.#fetches, gate), KEPT_CALLS)
    this.#reader = new Reader(shard.core.names, shard.core.topicIds)
  }

  get quotas(): Quotas {
    return this.#gate.quotas
  }

  /** The API key of the request that has just begun. */
  get apiKey(): number {
    return this.#header.requestApiKey
  }

  /**
   * Starts the frame's call. Returns false if the connection must be closed: the frame is malformed or not served, or
   * the shard has no room for another request.
   */
  begin(connection: Connection, offset: number, length: number, hasRoom: boolean): boolean {
    const { arena } = this.#shard.core
    const reader = this.#reader
    this.#frameBytes = length
    this.#budgetBytes = connection.isTrusted ? LIMITS.requestDecodeBytesMax : LIMITS.firstRequestDecodeBytesMax
    reader.reset(arena.bytes, arena.view, offset, offset + length, this.#budgetBytes)
    const header = this.#header
    this.charged = null
    if (connection.session.isEnded) return false
    if (connection.login?.expectsRawToken)
      return hasRoom && this.#beginRawToken(connection, reader.bytes.slice(offset, offset + length))
    try {
      readRequestHeader(reader, header)
      if (!hasRoom) return this.#reject(connection, 'millrace.shard.request.bytes.max are in flight')
      const caller = this.#gate.authenticate(connection.session, brokerApis, reader, header)
      if (caller === null && connection.login?.isInterrupted) return this.#beginInterruption(connection)
      // The audit log has the reason why a login has failed.
      if (caller === null) return !connection.login?.hasFailed && this.#rejectVersion(connection)
      this.#start(connection, caller, arena.blockOf(offset))
      const isOfFollower = header.requestApiKey === fetchApi.key && this.charged === null
      if (!isOfFollower) this.#shard.counters.add(COUNTER.clientReceivedBytes, FRAME_SIZE_BYTES + length)
      if (!connection.isIntroduced) this.#introduce(connection)
      return true
    } catch (error) {
      if (!(error instanceof DecodeError)) throw error
      return this.#reject(connection, error.message)
    }
  }

  #start(connection: Connection, caller: Caller, block: number): void {
    const { requestApiKey } = this.#header
    if (this.#faults !== undefined && this.#isFailed(connection, this.#faults.take(requestApiKey, caller))) return
    if (requestApiKey === produceApi.key) this.#beginProduce(connection, caller, block)
    else if (requestApiKey === fetchApi.key) this.#beginFetch(connection, caller)
    else {
      this.#shard.alert()
      const isShare = requestApiKey === shareFetchApi.key || requestApiKey === shareAcknowledgeApi.key
      if (isShare) this.#beginShare(connection, caller)
      else this.#beginCold(connection, caller)
    }
  }

  /** Responses leave in order, so a silent call ahead of the request delays its response. */
  #isFailed(connection: Connection, fault: RequestFault | null): boolean {
    if (fault === null) return false
    const { requestApiKey: apiKey, requestApiVersion: apiVersion, correlationId } = this.#header
    const write = 'delay' in fault ? null : fault.respond(this.#reader, apiVersion)
    const call = Object.assign(new ColdCall(), {
      apiKey,
      apiVersion,
      correlationId,
      isExempt: true,
      isSilent: write === null,
    })
    const ready = 'delay' in fault ? fault.delay : Promise.resolve()
    call.onGone = () => undefined
    connection.add(call)
    call.start(
      ready.then(() => write ?? (() => undefined)),
      () => undefined,
    )
    return !('delay' in fault)
  }

  #introduce(connection: Connection): void {
    const { requestApiKey, requestApiVersion } = this.#header
    const clientId = shownClientId(this.#reader, this.#header)
    this.#introductions.onRequest(connection, requestApiKey, requestApiVersion, clientId)
  }

  #beginProduce(connection: Connection, caller: Caller, block: number): void {
    const { requestApiVersion, correlationId } = this.#header
    const call = this.#produces.take()
    call.caller = caller
    call.apiKey = produceApi.key
    call.apiVersion = requestApiVersion
    call.correlationId = correlationId
    call.block = block
    call.bodyOffset = this.#reader.position
    try {
      readProduceRequest(this.#reader, requestApiVersion, call.request)
    } catch (error) {
      this.#charge(call)
      this.#produces.give(call)
      throw error
    }
    this.#charge(call)
    connection.add(call)
    if (this.watchers.size > 0) this.#show(connection, call)
    this.charged = caller
    call.start(this.#shard.produces)
  }

  #beginFetch(connection: Connection, caller: Caller): void {
    const { requestApiVersion, correlationId } = this.#header
    const call = this.#fetches.take()
    call.caller = caller
    call.apiKey = fetchApi.key
    call.apiVersion = requestApiVersion
    call.correlationId = correlationId
    try {
      readFetchRequest(this.#reader, requestApiVersion, call.request)
    } catch (error) {
      this.#charge(call)
      this.#fetches.give(call)
      throw error
    }
    this.#charge(call, call.partBytes(this.#shard.reading.fetches))
    connection.add(call)
    if (this.watchers.size > 0) this.#show(connection, call)
    const isExempt = call.start(this.#shard.reading.fetches)
    if (!isExempt) this.charged = caller
  }

  #show(connection: Connection, call: Call): void {
    for (const watcher of this.watchers) watcher(connection, call)
  }

  /** A call that rejects has found a broken invariant, which ends the shard like any unhandled rejection. */
  #beginShare(connection: Connection, caller: Caller): void {
    const { requestApiKey: apiKey, requestApiVersion: apiVersion, correlationId } = this.#header
    const reader = this.#reader
    const gate = this.#gate
    const { shares } = this.#shard.shareGroups.get()
    const call: ShareCall =
      apiKey === shareFetchApi.key
        ? new ShareFetchCall(shares, gate, readShareFetchRequest(reader, apiVersion, this.#shareFetch))
        : new ShareAcknowledgeCall(
            shares,
            gate,
            readShareAcknowledgeRequest(reader, apiVersion, this.#shareAcknowledge),
          )
    call.caller = caller
    call.apiKey = apiKey
    call.apiVersion = apiVersion
    call.correlationId = correlationId
    this.charged = caller
    this.#charge(call)
    connection.exclusive = call
    connection.add(call)
    void call.start(connection)
  }

  #beginCold(connection: Connection, caller: Caller): void {
    const { requestApiKey: apiKey, requestApiVersion: apiVersion, correlationId } = this.#header
    const call = new ColdCall()
    const request = { apiKey, apiVersion, caller, connection, call }
    const response = this.#cold.handle(request, this.#reader)
    call.apiKey = apiKey
    call.apiVersion = apiVersion
    call.correlationId = correlationId
    call.caller = caller
    call.isExempt = this.#isExempt(connection, request)
    if (!call.isExempt) this.charged = caller
    this.#charge(call)
    connection.exclusive = call
    connection.add(call)
    call.start(response, (error) => {
      const { peer } = connection
      const clientId = caller.clientId.slice(0, SHOWN_CHARACTERS_MAX)
      // A malformed request is the client's fault, so it is only a warning.
      const fields = { apiKey, apiVersion, clientId, peer }
      if (error instanceof MalformedRequestError) {
        this.#log.write('warn', () => fields, `${error.message}: the connection is closed`)
      } else this.#log.write('error', () => ({ err: error, ...fields }), 'a request could not be handled')
    })
  }

  /** No quota applies to a login, or to a broker's request. */
  #isExempt({ login }: Connection, { apiKey, apiVersion, caller }: ColdRequest): boolean {
    if (login?.isComplete === false || apiKey === saslHandshakeApi.key || apiKey === saslAuthenticateApi.key)
      return true
    const context = silently({ authorizer: this.#gate.authorizerOf(apiKey), caller })
    return (
      apiVersion >= (OF_BROKERS.get(apiKey) ?? Number.POSITIVE_INFINITY) &&
      isClusterAllowed(context, Operation.ClusterAction)
    )
  }

  /**
   * After SaslHandshake version 0 a token has no header, and neither has its response. A failure only closes the
   * connection.
   */
  #beginRawToken(connection: Connection, token: Uint8Array): boolean {
    const login = connection.login!
    if (!login.admits(saslAuthenticateApi.key, true, token.length)) return false
    const call = Object.assign(new ColdCall(), { apiKey: saslAuthenticateApi.key, hasHeader: false, isExempt: true })
    const response = login.authenticate(token).then(({ errorCode, authBytes }) => {
      call.mustClose = errorCode !== ErrorCode.None
      return (writer: Writer) => writer.writeRaw(authBytes)
    })
    return this.#startLoginStep(connection, call, response)
  }

  /** The connection closes after the response, since its login has failed. */
  #beginInterruption(connection: Connection): boolean {
    const { requestApiKey: apiKey, requestApiVersion: apiVersion, correlationId } = this.#header
    const write = brokerApis.serves(apiKey, apiVersion)
      ? interruptedLoginResponse(apiKey, apiVersion, this.#reader)
      : null
    if (write === null) return false
    const call = Object.assign(new ColdCall(), { apiKey, apiVersion, correlationId, isExempt: true })
    return this.#startLoginStep(connection, call, Promise.resolve(write))
  }

  #startLoginStep(connection: Connection, call: ColdCall, response: Promise<WriteBody>): true {
    this.#charge(call)
    connection.exclusive = call
    connection.add(call)
    call.start(response, (error) =>
      this.#log.write('error', () => ({ err: error }), 'a login step could not be handled'),
    )
    return true
  }

  /** This is logged as a warning: such a client does not work, and its own log seldom says why. */
  #rejectVersion(connection: Connection): false {
    const { requestApiKey: apiKey, requestApiVersion: apiVersion } = this.#header
    const reason = `API key ${apiKey} version ${apiVersion} is not served`
    const api = brokerApis.all.get(apiKey)
    if (api === undefined || apiVersion >= api.minVersion) return this.#reject(connection, reason)

    this.#shard.core.counters.add(COUNTER.tooOldRequests, 1)
    const fields = this.#fieldsOf(connection)
    const remedy =
      `The client is too old: it must send ${api.name} in version ${api.minVersion} or later. ` +
      'Upgrade it. With some clients it is enough to configure a later version of Kafka'
    const key = `${apiKey} ${connection.address} ${fields.clientId}`
    this.#log.writeOnce(key, 'warn', () => fields, `${reason}: the connection is closed. ${remedy}`)
    return false
  }

  #reject(connection: Connection, reason: string): false {
    this.#log.write('warn', () => this.#fieldsOf(connection), `${reason}: the connection is closed`)
    return false
  }

  #fieldsOf({ clientSoftware, peer }: Connection) {
    const { requestApiKey: apiKey, requestApiVersion: apiVersion } = this.#header
    return { apiKey, apiVersion, clientId: shownClientId(this.#reader, this.#header), clientSoftware, peer }
  }

  /** Sets the call's cost: its frame, what decoding allocated, and `moreBytes`. */
  #charge(call: Call, moreBytes = 0): void {
    call.frameBytes = this.#frameBytes
    call.costBytes =
      LIMITS.requestBytesMin + this.#frameBytes + this.#budgetBytes - this.#reader.budgetBytes + moreBytes
  }
}
