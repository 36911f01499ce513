// How a broker forwards a client's request to the active controller (KIP-590): whole, with header and body, and with
// the client's principal and address. Pure.
import { addressFromBytes, addressToBytes } from '../../base/lib/ip-address.ts'
import type { Caller, Proof } from '../../base/model/caller.ts'
import type { EnvelopeRequest } from '../../base/wire/generated/58-envelope.ts'
import { requestHeaderVersion, responseHeaderVersion } from '../../base/wire/generated/apis.ts'
import { Reader } from '../../base/wire/reader.ts'
import {
  RequestHeader,
  ResponseHeader,
  readRequestHeader,
  readResponseHeader,
  writeRequestHeader,
  writeResponseHeader,
} from '../../base/wire/request-header.ts'
import { Writer } from '../../base/wire/writer.ts'

/**
 * The requests that any broker accepts and only the active controller serves: CreateTopics, DeleteTopics, CreateAcls,
 * DeleteAcls, AlterConfigs, CreatePartitions, Create-, Renew- and ExpireDelegationToken, ElectLeaders,
 * IncrementalAlterConfigs, Alter- and ListPartitionReassignments, AlterClientQuotas, AlterUserScramCredentials,
 * DescribeQuorum, UpdateFeatures, UnregisterBroker, AddRaftVoter, RemoveRaftVoter, UnregisterController.
 */
const FORWARDED: ReadonlySet<number> = new Set([
  19, 20, 30, 31, 33, 37, 38, 39, 40, 43, 44, 45, 46, 49, 51, 55, 57, 64, 80, 81, 94,
])

export function isForwarded(apiKey: number): boolean {
  return FORWARDED.has(apiKey)
}

/** A request without its header. */
export interface BareRequest {
  readonly apiKey: number
  readonly apiVersion: number
  readonly caller: Caller
  readonly body: Uint8Array
}

/** A response without its header. */
export interface BareResponse {
  /** Empty if the request failed, which closes the connection. */
  readonly body: Uint8Array
  /** The reason, if the request failed because it was malformed. */
  readonly decodeError: string | null
}

/** An envelope holds one request, so any correlation id will do. */
const CORRELATION_ID = 0

export function wrapRequest({ apiKey, apiVersion, caller, body }: BareRequest): EnvelopeRequest {
  const writer = new Writer()
  const header = new RequestHeader()
  header.requestApiKey = apiKey
  header.requestApiVersion = apiVersion
  header.correlationId = CORRELATION_ID
  header.clientId = caller.clientId
  writeRequestHeader(writer, requestHeaderVersion(apiKey, apiVersion), header)
  writer.writeRaw(body)
  return {
    requestData: writer.written(),
    requestPrincipal: writePrincipal(caller),
    clientHostAddress: addressToBytes(caller.clientHost.slice(1)) ?? new Uint8Array(4),
  }
}

/** Returns the response body. Throws a DecodeError. */
export function unwrapResponse(response: Uint8Array, apiKey: number, apiVersion: number): Uint8Array {
  const reader = readerOf(response)
  readResponseHeader(reader, responseHeaderVersion(apiKey, apiVersion), new ResponseHeader())
  return reader.bytes.subarray(reader.position, reader.end)
}

/** The request in an envelope, with the correlation id for its response header. */
export interface WrappedRequest extends BareRequest {
  readonly correlationId: number
}

/** Returns null for an unknown API key. Throws a DecodeError. */
export function unwrapRequest(requestData: Uint8Array, caller: Omit<Caller, 'clientId'>): WrappedRequest | null {
  const reader = readerOf(requestData)
  const header = new RequestHeader()
  if (readRequestHeader(reader, header) < 0) return null
  const { requestApiKey: apiKey, requestApiVersion: apiVersion, correlationId } = header
  const clientId = header.clientIdLength > 0 ? reader.textAt(header.clientIdOffset, header.clientIdLength) : ''
  const body = requestData.subarray(reader.position, reader.end)
  return { apiKey, apiVersion, correlationId, caller: { ...caller, clientId }, body }
}

export function wrapResponse({ apiKey, apiVersion, correlationId }: WrappedRequest, body: Uint8Array): Uint8Array {
  const writer = new Writer()
  const header = new ResponseHeader()
  header.correlationId = correlationId
  writeResponseHeader(writer, responseHeaderVersion(apiKey, apiVersion), header)
  writer.writeRaw(body)
  return writer.written()
}

/** Returns the host in the form of `Caller.clientHost`, or null if the bytes are not an IP address. */
export function readClientHost(bytes: Uint8Array): string | null {
  const address = addressFromBytes(bytes)
  return address === null ? null : `/${address}`
}

// Kafka's DefaultPrincipalData, version 0: type, name, and whether a delegation token has authenticated it.
// millrace adds a tag with the client's proof, by which the controller judges a request for a token.

const PRINCIPAL_VERSION = 0
const PROOF_TAG = 10_000

function writePrincipal({ principal, isByToken = false, proof }: Caller): Uint8Array {
  const colon = principal.indexOf(':')
  const writer = new Writer()
  writer.writeInt16(PRINCIPAL_VERSION)
  writer.writeString(principal.slice(0, colon), true)
  writer.writeString(principal.slice(colon + 1), true)
  writer.writeBool(isByToken)
  writer.writeUnsignedVarint(proof === undefined ? 0 : 1)
  if (proof !== undefined) writeProof(writer, proof)
  return writer.written()
}

function writeProof(writer: Writer, { logouts, credential }: Proof): void {
  const field = new Writer()
  field.writeInt32(logouts)
  field.writeString(credential?.type === 'password' ? credential.id : '', true)
  const bytes = field.written()
  writer.writeUnsignedVarint(PROOF_TAG)
  writer.writeUnsignedVarint(bytes.length)
  writer.writeRaw(bytes)
}

/** A broker of Apache Kafka sends no tag. */
function readProof(reader: Reader): Pick<Caller, 'proof'> {
  if (reader.remaining === 0 || reader.readTagCount() === 0 || reader.readUnsignedVarint() !== PROOF_TAG) return {}
  reader.readTagEnd()
  const logouts = reader.readInt32()
  const id = reader.readString(true)
  return { proof: { logouts, ...(id !== '' && { credential: { type: 'password', id } }) } }
}

/** Returns null for an unknown version. Throws a DecodeError. */
export function readPrincipal(bytes: Uint8Array): Pick<Caller, 'principal' | 'isByToken' | 'proof'> | null {
  const reader = readerOf(bytes)
  if (reader.readInt16() !== PRINCIPAL_VERSION) return null
  const principal = `${reader.readString(true)}:${reader.readString(true)}`
  return { principal, ...(reader.readBool() && { isByToken: true }), ...readProof(reader) }
}

function readerOf(bytes: Uint8Array): Reader {
  const reader = new Reader()
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length)
  // Headers and principals decode to little more than their bytes.
  reader.reset(bytes, view, 0, bytes.length, 1024 + 4 * bytes.length)
  return reader
}
