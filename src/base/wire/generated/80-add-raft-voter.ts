// Generated from schema/80-add-raft-voter.schema by scripts/generate-codecs.mjs: change that.
// AddRaftVoter: adds a voter to the quorum.
//
// v1 the response need not wait for the commit

import { ZERO_UUID } from '../../model/uuid.ts'
import { codecOf, type Unthrottled } from '../codec.ts'
import { type Reader, readItems } from '../reader.ts'
import type { Writer } from '../writer.ts'

export const addRaftVoterApi = {
  key: 80, name: 'AddRaftVoter', minVersion: 0, maxVersion: 1, flexibleFrom: 0,
  write: writeAddRaftVoterRequest, read: readAddRaftVoterResponse,
} as const
export const addRaftVoterCodec = /* @__PURE__ */ codecOf(
  addRaftVoterApi,
  readAddRaftVoterRequest,
  writeAddRaftVoterResponse,
)

export interface AddRaftVoterRequest {
  clusterId: string | null
  timeoutMs: number
  voterId: number
  voterDirectoryId: string
  listeners: Listener[]
  ackWhenCommitted: boolean
}

export function readAddRaftVoterRequest(reader: Reader, version: number): AddRaftVoterRequest {
  const into: AddRaftVoterRequest = {
    clusterId: '',
    timeoutMs: 0,
    voterId: 0,
    voterDirectoryId: ZERO_UUID,
    listeners: [],
    ackWhenCommitted: true,
  }
  const { view } = reader
  into.clusterId = reader.readNullableString(true)
  const at = reader.take(8)
  into.timeoutMs = view.getInt32(at)
  into.voterId = view.getInt32(at + 4)
  into.voterDirectoryId = reader.readUuid()
  into.listeners = readItems(reader, version, reader.readArrayCount(true, 5, 64), readListener)
  if (version >= 1) into.ackWhenCommitted = reader.readBool()
  reader.skipTaggedFields()
  return into
}

export function writeAddRaftVoterRequest(writer: Writer, version: number, value: AddRaftVoterRequest): void {
  writer.writeNullableString(value.clusterId, true)
  const at = writer.reserve(8)
  writer.view.setInt32(at, value.timeoutMs)
  writer.view.setInt32(at + 4, value.voterId)
  writer.writeUuid(value.voterDirectoryId)
  writer.writeArrayCount(value.listeners.length, true)
  for (const item of value.listeners) writeListener(writer, version, item)
  if (version >= 1) writer.writeBool(value.ackWhenCommitted)
  writer.writeUnsignedVarint(0)
}

export interface Listener {
  name: string
  host: string
  port: number
}

function readListener(reader: Reader, _version: number): Listener {
  const into: Listener = {
    name: '',
    host: '',
    port: 0,
  }
  into.name = reader.readString(true)
  into.host = reader.readString(true)
  into.port = reader.readUint16()
  reader.skipTaggedFields()
  return into
}

function writeListener(writer: Writer, _version: number, value: Listener): void {
  writer.writeString(value.name, true)
  writer.writeString(value.host, true)
  writer.writeUint16(value.port)
  writer.writeUnsignedVarint(0)
}

export interface AddRaftVoterResponse {
  throttleTimeMs: number
  errorCode: number
  errorMessage: string | null
}

export function readAddRaftVoterResponse(reader: Reader, _version: number): AddRaftVoterResponse {
  const into: AddRaftVoterResponse = {
    throttleTimeMs: 0,
    errorCode: 0,
    errorMessage: '',
  }
  const { view } = reader
  const at = reader.take(6)
  into.throttleTimeMs = view.getInt32(at)
  into.errorCode = view.getInt16(at + 4)
  into.errorMessage = reader.readNullableString(true)
  reader.skipTaggedFields()
  return into
}

export function writeAddRaftVoterResponse(
  writer: Writer,
  _version: number,
  value: Unthrottled<AddRaftVoterResponse> & Partial<AddRaftVoterResponse>,
): void {
  const at = writer.reserve(6)
  writer.view.setInt32(at, value.throttleTimeMs ?? 0)
  writer.view.setInt16(at + 4, value.errorCode)
  writer.writeNullableString(value.errorMessage, true)
  if (value.errorCode !== 0) writer.noteError(value.errorCode)
  writer.writeUnsignedVarint(0)
}
