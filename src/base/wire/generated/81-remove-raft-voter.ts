// Generated from schema/81-remove-raft-voter.schema by scripts/generate-codecs.mjs: change that.
// RemoveRaftVoter: removes a voter from the quorum.

import { ZERO_UUID } from '../../model/uuid.ts'
import { codecOf, type Unthrottled } from '../codec.ts'
import type { Reader } from '../reader.ts'
import type { Writer } from '../writer.ts'

export const removeRaftVoterApi = {
  key: 81, name: 'RemoveRaftVoter', minVersion: 0, maxVersion: 0, flexibleFrom: 0,
  write: writeRemoveRaftVoterRequest, read: readRemoveRaftVoterResponse,
} as const
export const removeRaftVoterCodec = /* @__PURE__ */ codecOf(
  removeRaftVoterApi,
  readRemoveRaftVoterRequest,
  writeRemoveRaftVoterResponse,
)

export interface RemoveRaftVoterRequest {
  clusterId: string | null
  voterId: number
  voterDirectoryId: string
}

export function readRemoveRaftVoterRequest(reader: Reader, _version: number): RemoveRaftVoterRequest {
  const into: RemoveRaftVoterRequest = {
    clusterId: '',
    voterId: 0,
    voterDirectoryId: ZERO_UUID,
  }
  into.clusterId = reader.readNullableString(true)
  into.voterId = reader.readInt32()
  into.voterDirectoryId = reader.readUuid()
  reader.skipTaggedFields()
  return into
}

export function writeRemoveRaftVoterRequest(writer: Writer, _version: number, value: RemoveRaftVoterRequest): void {
  writer.writeNullableString(value.clusterId, true)
  writer.writeInt32(value.voterId)
  writer.writeUuid(value.voterDirectoryId)
  writer.writeUnsignedVarint(0)
}

export interface RemoveRaftVoterResponse {
  throttleTimeMs: number
  errorCode: number
  errorMessage: string | null
}

export function readRemoveRaftVoterResponse(reader: Reader, _version: number): RemoveRaftVoterResponse {
  const into: RemoveRaftVoterResponse = {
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

export function writeRemoveRaftVoterResponse(
  writer: Writer,
  _version: number,
  value: Unthrottled<RemoveRaftVoterResponse> & Partial<RemoveRaftVoterResponse>,
): void {
  const at = writer.reserve(6)
  writer.view.setInt32(at, value.throttleTimeMs ?? 0)
  writer.view.setInt16(at + 4, value.errorCode)
  writer.writeNullableString(value.errorMessage, true)
  if (value.errorCode !== 0) writer.noteError(value.errorCode)
  writer.writeUnsignedVarint(0)
}
