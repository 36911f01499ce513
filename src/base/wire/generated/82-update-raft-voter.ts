// Generated from schema/82-update-raft-voter.schema by scripts/generate-codecs.mjs: change that.
// UpdateRaftVoter: a voter tells the leader its addresses and the versions that it can work with.

import { ZERO_UUID } from '../../model/uuid.ts'
import { codecOf, type Unthrottled } from '../codec.ts'
import { type Reader, readItems } from '../reader.ts'
import type { Writer } from '../writer.ts'

export const updateRaftVoterApi = {
  key: 82, name: 'UpdateRaftVoter', minVersion: 0, maxVersion: 0, flexibleFrom: 0,
  write: writeUpdateRaftVoterRequest, read: readUpdateRaftVoterResponse,
} as const
export const updateRaftVoterCodec = /* @__PURE__ */ codecOf(
  updateRaftVoterApi,
  readUpdateRaftVoterRequest,
  writeUpdateRaftVoterResponse,
)

export interface UpdateRaftVoterRequest {
  clusterId: string | null
  currentLeaderEpoch: number
  voterId: number
  voterDirectoryId: string
  listeners: Listener[]
  kRaftVersionFeature: KRaftVersionFeature
}

export function readUpdateRaftVoterRequest(reader: Reader, version: number): UpdateRaftVoterRequest {
  const into: UpdateRaftVoterRequest = {
    clusterId: '',
    currentLeaderEpoch: 0,
    voterId: 0,
    voterDirectoryId: ZERO_UUID,
    listeners: [],
    kRaftVersionFeature: { minSupportedVersion: 0, maxSupportedVersion: 0 },
  }
  const { view } = reader
  into.clusterId = reader.readNullableString(true)
  const at = reader.take(8)
  into.currentLeaderEpoch = view.getInt32(at)
  into.voterId = view.getInt32(at + 4)
  into.voterDirectoryId = reader.readUuid()
  into.listeners = readItems(reader, version, reader.readArrayCount(true, 5, 64), readListener)
  into.kRaftVersionFeature = readKRaftVersionFeature(reader, version)
  reader.skipTaggedFields()
  return into
}

export function writeUpdateRaftVoterRequest(writer: Writer, version: number, value: UpdateRaftVoterRequest): void {
  writer.writeNullableString(value.clusterId, true)
  const at = writer.reserve(8)
  writer.view.setInt32(at, value.currentLeaderEpoch)
  writer.view.setInt32(at + 4, value.voterId)
  writer.writeUuid(value.voterDirectoryId)
  writer.writeArrayCount(value.listeners.length, true)
  for (const item of value.listeners) writeListener(writer, version, item)
  writeKRaftVersionFeature(writer, version, value.kRaftVersionFeature)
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

export interface KRaftVersionFeature {
  minSupportedVersion: number
  maxSupportedVersion: number
}

function readKRaftVersionFeature(reader: Reader, _version: number): KRaftVersionFeature {
  const into: KRaftVersionFeature = {
    minSupportedVersion: 0,
    maxSupportedVersion: 0,
  }
  const { view } = reader
  const at = reader.take(4)
  into.minSupportedVersion = view.getInt16(at)
  into.maxSupportedVersion = view.getInt16(at + 2)
  reader.skipTaggedFields()
  return into
}

function writeKRaftVersionFeature(writer: Writer, _version: number, value: KRaftVersionFeature): void {
  const at = writer.reserve(4)
  writer.view.setInt16(at, value.minSupportedVersion)
  writer.view.setInt16(at + 2, value.maxSupportedVersion)
  writer.writeUnsignedVarint(0)
}

export interface UpdateRaftVoterResponse {
  throttleTimeMs: number
  errorCode: number
  currentLeader: CurrentLeader
}

export function readUpdateRaftVoterResponse(reader: Reader, version: number): UpdateRaftVoterResponse {
  const into: UpdateRaftVoterResponse = {
    throttleTimeMs: 0,
    errorCode: 0,
    currentLeader: { leaderId: -1, leaderEpoch: -1, host: '', port: 0 },
  }
  const { view } = reader
  const at = reader.take(6)
  into.throttleTimeMs = view.getInt32(at)
  into.errorCode = view.getInt16(at + 4)
  for (let tags = reader.readTagCount(); tags > 0; tags--) {
    const tag = reader.readUnsignedVarint()
    const tagEnd = reader.readTagEnd()
    if (tag === 0) {
      into.currentLeader = readCurrentLeader(reader, version)
    } else reader.position = tagEnd
    reader.endTag(tagEnd)
  }
  return into
}

export function writeUpdateRaftVoterResponse(
  writer: Writer,
  version: number,
  value: Unthrottled<UpdateRaftVoterResponse> & Partial<UpdateRaftVoterResponse>,
): void {
  const at = writer.reserve(6)
  writer.view.setInt32(at, value.throttleTimeMs ?? 0)
  writer.view.setInt16(at + 4, value.errorCode)
  if (value.errorCode !== 0) writer.noteError(value.errorCode)
  const tagsMark = writer.beginTags()
  let tags = 0
  if (
    value.currentLeader.leaderId !== -1 ||
    value.currentLeader.leaderEpoch !== -1 ||
    value.currentLeader.host !== '' ||
    value.currentLeader.port !== 0
  ) {
    const mark = writer.beginTag(0)
    writeCurrentLeader(writer, version, value.currentLeader)
    writer.endTag(mark)
    tags++
  }
  writer.endTags(tagsMark, tags)
}

export interface CurrentLeader {
  leaderId: number
  leaderEpoch: number
  host: string
  port: number
}

function readCurrentLeader(reader: Reader, _version: number): CurrentLeader {
  const into: CurrentLeader = {
    leaderId: -1,
    leaderEpoch: -1,
    host: '',
    port: 0,
  }
  const { view } = reader
  const at = reader.take(8)
  into.leaderId = view.getInt32(at)
  into.leaderEpoch = view.getInt32(at + 4)
  into.host = reader.readString(true)
  into.port = reader.readInt32()
  reader.skipTaggedFields()
  return into
}

function writeCurrentLeader(writer: Writer, _version: number, value: CurrentLeader): void {
  const at = writer.reserve(8)
  writer.view.setInt32(at, value.leaderId)
  writer.view.setInt32(at + 4, value.leaderEpoch)
  writer.writeString(value.host, true)
  writer.writeInt32(value.port)
  writer.writeUnsignedVarint(0)
}
